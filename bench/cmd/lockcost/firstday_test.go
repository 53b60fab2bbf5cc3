package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// briefRun is the arguments of a run that takes a few seconds.
var briefRun = []string{
	"run", "--paths=setnx", "--ledger-engine=none", "--replicas=0", "--nodes=sentinel=0", "--rate=100", "--rounds=4",
	"--duration=500ms",
}

func TestRun_SurvivesHangupUnderNohup(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	dir := filepath.Join(t.TempDir(), "run")
	c, stderr := startUntil(t, t.TempDir(), func() bool { return savedRuns(dir) > 0 },
		append([]string{"nohup", build(t), "--out", dir}, briefRun...)...)
	_ = syscall.Kill(-c.Process.Pid, syscall.SIGHUP) // as a shell does when its terminal closes
	_ = c.Wait()
	if status := c.ProcessState.ExitCode(); status != exitOK && status != exitInconclusive {
		t.Errorf("got status %d, want a run that has finished: %s", status, stderr)
	}
}

func TestRun_RootWithoutCapabilities(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	if _, err := exec.LookPath("setpriv"); err != nil || os.Geteuid() != 0 {
		t.Skip("only root can give up capabilities, with setpriv")
	}
	for _, capabilities := range []string{"-all", "-setuid,-setgid"} {
		arguments := []string{"--bounding-set=" + capabilities, "--inh-caps=-all", build(t), "--out", t.TempDir()}
		c := exec.Command("setpriv", append(arguments, briefRun...)...)
		c.Env = append(os.Environ(), "TMPDIR="+processtest.PublicDir(t))
		out, _ := c.CombinedOutput()
		if !strings.Contains(string(out), "run lockcost as an ordinary user") || strings.Contains(string(out), "TMPDIR") {
			t.Errorf("with the capabilities %s: got %s, want only the advice to run as an ordinary user", capabilities, out)
		}
	}
}

func TestRun_SuggestionCanBePasted(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	dir := filepath.Join(t.TempDir(), "Ann's run")
	out, _ := exec.Command(build(t), append(briefRun, "--out", dir)...).CombinedOutput()
	_, suggestion, _ := strings.Cut(string(out), "Plot them with: ")
	suggestion, _, _ = strings.Cut(suggestion, "\n")
	plotted, err := exec.Command("sh", "-c", suggestion).CombinedOutput()
	if err != nil || !strings.Contains(string(plotted), "wrote") {
		t.Errorf("%q from\n%s\ngot %v and %s, want figures", suggestion, out, err, plotted)
	}
}

func TestAsInvoked(t *testing.T) {
	root := newRoot()
	for message, want := range map[string]string{
		"remove them with `lockcost clean 1f`":  "remove them with `" + root.CommandPath() + " clean 1f`",
		"resume it with: lockcost review --out": "resume it with: " + root.CommandPath() + " review --out",
		"a is not from lockcost run --driver":   "a is not from lockcost run --driver",
	} {
		if got := asInvoked(root, message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// dryMake returns the commands and the variables of make build, with a shell script in place of a program.
func dryMake(t *testing.T, program, script string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("make"); err != nil {
		envtest.Missing(t, "make is missing: sudo apt-get install make")
	}
	bin := t.TempDir()
	must(0, os.WriteFile(filepath.Join(bin, program), []byte("#!/bin/sh\n"+script+"\n"), 0o755))(t)
	c := exec.Command("make", "-C", "../../..", "--no-print-directory", "--dry-run", "--print-data-base", "build")
	c.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "GOFLAGS=-tags=mine", "MAKEFLAGS=")
	out, err := c.CombinedOutput()
	return string(out), err
}

func TestMakefile_OldGo(t *testing.T) {
	const advice = "*** lockcost needs Go 1."
	for version, tooOld := range map[string]bool{"go1.19.8": true, "go1.100.0": false, "devel go1.99-abc": false} {
		if out, err := dryMake(t, "go", "echo "+version); strings.Contains(out, advice) != tooOld || (err != nil) != tooOld {
			t.Errorf("with %s: got the error %v, want the advice to install Go: %t", version, err, tooOld)
		}
	}
}

func TestMakefile_CheckoutOfAnotherUser(t *testing.T) {
	out, err := dryMake(t, "git", "echo fatal: detected dubious ownership >&2; exit 128")
	if err != nil || !strings.Contains(out, "GOFLAGS := -tags=mine -buildvcs=false") ||
		strings.Contains(out, "-buildvcs=auto") {
		t.Errorf("got the error %v, want a build with the user's flags and without a revision", err)
	}
}
