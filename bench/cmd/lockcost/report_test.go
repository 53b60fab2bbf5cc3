package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/plots/report"
)

const (
	referenceRun   = "../../../results/reference/charge"
	referenceSweep = "../../../results/reference/capacity"
)

func TestReport_Formats(t *testing.T) {
	out := filepath.Join(t.TempDir(), "review.html")
	status, stdout, stderr := call(t, "report", referenceRun, referenceSweep, "--out", out, "--title", "Orders & locks")
	if status != exitOK || !strings.Contains(stdout, "lockcost failover --paths") ||
		!strings.Contains(stdout, "baseline: ") {
		t.Errorf("status %d: %s%s", status, stdout, stderr)
	}
	for line := range strings.Lines(stdout) {
		if len([]rune(line)) > 101 && !strings.Contains(line, "lockcost ") {
			t.Errorf("wider than a terminal: %s", line)
		}
	}
	for _, name := range []string{"review.html", "review.md"} {
		if info, err := os.Stat(filepath.Join(filepath.Dir(out), name)); err != nil || info.Size() < 1000 {
			t.Errorf("%s: %v", name, err)
		}
	}

	if status, _, stderr := call(t, "report", referenceSweep, "--out", out); status != exitUsage ||
		!strings.Contains(stderr, "review.html exists already") {
		t.Errorf("status %d over a report that is there: %s", status, stderr)
	}
	status, stdout, stderr = call(t, "report", referenceSweep, "--out", out, "--force", "--quiet", "--format", "json",
		"--rate", "500")
	var summary report.Report
	if err := json.Unmarshal([]byte(stdout), &summary); err != nil || status != exitOK || stderr != "" {
		t.Fatalf("status %d, %v: %s", status, err, stderr)
	}
	if summary.Schema != report.Schema || summary.RatePerS != 500 || len(summary.Limits) == 0 {
		t.Errorf("the summary is %+v", summary)
	}
}

func TestReportRefuses(t *testing.T) {
	empty, damaged, other, half := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	for name, text := range map[string]string{
		filepath.Join(damaged, "run.json"):    `{"schema": "lockcost/run/v2", "pa`,
		filepath.Join(other, "capacity.json"): `{"schema": "lockcost/capacity/v9"}`,
		filepath.Join(half, "failover.json"):  "",
	} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(t.TempDir(), "report.html")
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "at least one folder"},
		{[]string{empty}, empty + " holds nothing that was measured"},
		{[]string{filepath.Join(empty, "absent")}, "absent: no such file"},
		{[]string{referenceRun, damaged}, damaged + "/run.json is incomplete or damaged"},
		{[]string{referenceRun, half}, half + "/failover.json is incomplete or damaged"},
		{[]string{other}, `schema "lockcost/capacity/v9"`},
		{[]string{referenceRun, referenceRun + "/"}, "named twice"},
		{[]string{referenceRun, "--rate", "-1"}, "--rate -1"},
		{[]string{referenceRun, "--hold", "0s"}, "--hold 0s"},
		{[]string{referenceRun, "--format", "html"}, "--format"},
		{[]string{referenceRun, "--out", "report.pdf"}, "ends in .html"},
	} {
		args := append([]string{"report", "--out", out}, c.args...)
		if status, stdout, stderr := call(t, args...); status != exitUsage || !strings.Contains(stderr, c.want) ||
			stdout != "" {
			t.Errorf("%v: status %d: %s", c.args, status, stderr)
		}
	}
	if _, err := os.Stat(out); err == nil {
		t.Error("a report was written all the same")
	}
}

func TestMakeReport_NewestFirst(t *testing.T) {
	makefile, err := filepath.Abs("../../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"20260101T000000Z/run.json": "{}", "20260102T000000Z/failover.json": "{}", "20260103T000000Z/run.json": "",
		"20260104T000000Z/null.hlog": "", "reference/run.json": "{}",
	} {
		file := filepath.Join(dir, "results", name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ given, want string }{
		{"OUT=", "report results/20260102T000000Z results/20260101T000000Z --force"},
		{"OUT=", "for dir in results/20260103T000000Z results/20260104T000000Z;"},
		{"DIRS=results/a", "for dir in ;"},
	} {
		out, err := exec.CommandContext(t.Context(), "make", "-n", "-C", dir, "-f", makefile, "report",
			c.given).CombinedOutput()
		if err != nil || !strings.Contains(string(out), c.want) {
			t.Errorf("make report %s, want %q (%v): %s", c.given, c.want, err, out)
		}
	}
}
