package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/results"
)

// The commands run next to --config, and the variables that name the user's own servers have no effect.
func TestCheck_Accept(t *testing.T) {
	needServers(t)
	dir := t.TempDir()
	shop := exec.Command("go", "build", "-buildvcs=false", "-o", dir, "../../safety/check/testdata/shop")
	if output, err := shop.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	config := filepath.Join(dir, "lockcost.yaml")
	const settings = "start: ./shop\ncreate: ./shop ask /create\npay: ./shop ask /pay/$ORDER/visa\nonly: lost-reply\n"
	if err := os.WriteFile(config, []byte(settings), 0o666); err != nil {
		t.Fatal(err)
	}
	t.Setenv("LOCKCOST_LEDGER", "postgres://127.0.0.1:1/own")
	t.Setenv("LOCKCOST_SENTINEL", "127.0.0.1:1")
	t.Chdir(t.TempDir())
	check := func(want int, element string, args ...string) (stdout string) {
		t.Helper()
		status, stdout, stderr := call(t, append([]string{"check", "--config", config, "--junit", "out.xml"}, args...)...)
		if status != want {
			t.Fatalf("%q: got status %d, want %d: %s%s", args, status, want, stdout, stderr)
		}
		if junit := string(must(os.ReadFile("out.xml"))(t)); !strings.Contains(junit, element) {
			t.Errorf("%q: got %s, want %s", args, junit, element)
		}
		return stdout
	}

	if stdout := check(exitViolation, "<failure ", "--logs", "logs"); !strings.Contains(stdout, "FAIL  lost-reply") {
		t.Errorf("got %s, want a failure", stdout)
	}
	must(os.Stat("logs/B.log"))(t)

	var report results.CheckReport
	err := json.Unmarshal([]byte(check(exitOK, "<skipped ", "--accept", "lost-reply", "--format", "json")), &report)
	if err != nil || len(report.Checks) != 1 || !report.Checks[0].Accepted || report.Checks[0].Payments != 2 {
		t.Errorf("got %+v and %v, want one accepted check with two payments", report, err)
	}

	check(exitFailed, "--create must print only the ID", "--create", `echo '{"id":7}'`, "--start-timeout", "1ms")
}

func TestCheckOutcome(t *testing.T) {
	failed, unclear := results.Check{Verdict: results.CheckFailed}, results.Check{Verdict: results.CheckInconclusive}
	aborted := errors.New("aborted")
	for _, test := range []struct {
		checks []results.Check
		err    error
		want   int
	}{
		{[]results.Check{{Verdict: results.CheckWarning}, {Verdict: results.CheckNotTested}}, nil, exitOK},
		{[]results.Check{{Verdict: results.CheckInconclusive, Accepted: true}}, nil, exitOK},
		{[]results.Check{unclear}, nil, exitInconclusive},
		{[]results.Check{unclear}, aborted, exitFailed},
		{[]results.Check{unclear, failed}, aborted, exitViolation},
	} {
		got := exitOK
		err := checkOutcome(&results.CheckReport{Checks: test.checks}, test.err)
		if status, ok := errors.AsType[*statusError](err); ok {
			got = status.status
		} else if err != nil {
			got = exitFailed
		}
		if got != test.want {
			t.Errorf("%+v: got status %d", test, got)
		}
	}
}

// Not even a process that is stopped, and has a session of its own, survives SIGKILL.
func TestCheck_Killed(t *testing.T) {
	program, temp := build(t), t.TempDir()
	ready := filepath.Join(temp, "ready")
	c, _ := startUntil(t, temp, func() bool { _, err := os.Stat(ready); return err == nil },
		program, "check", "--create", "false", "--pay", "false",
		"--start", "setsid sh -c 'touch "+ready+"; kill -STOP $$' & wait")
	_ = c.Process.Kill()
	_ = c.Wait()
	checkNoProcesses(t, temp)
}
