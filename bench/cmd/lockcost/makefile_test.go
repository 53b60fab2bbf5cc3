package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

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
