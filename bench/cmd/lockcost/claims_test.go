package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/bench/claims"
	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/results/text"
)

func TestClaims_SavedResults(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "claims")
	status, printed, stderr := call(t, "claims", "--only", "idempotent-odku,fencing-once", "--out", dir)
	if status != exitOK {
		t.Fatalf("status %d: %s", status, stderr)
	}
	for _, want := range []string{"2 of 2 claims done", dir} {
		if !strings.Contains(stderr, want) {
			t.Errorf("stderr lacks %q: %s", want, stderr)
		}
	}
	record, err := store.Claims.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if len(record.Claims) != 2 || record.Interrupted || record.NotRun() != 0 {
		t.Errorf("%d claims, %d not run, interrupted %v", len(record.Claims), record.NotRun(), record.Interrupted)
	}
	var again, page strings.Builder
	if err := text.WriteClaims(&again, record); err != nil {
		t.Fatal(err)
	}
	if again.String() != printed {
		t.Errorf("the table made from the folder differs:\n%s\n%s", printed, again.String())
	}
	if err := text.WriteClaimsPage(&page, record); err != nil {
		t.Fatal(err)
	}
	if kept, err := os.ReadFile(filepath.Join(dir, store.ClaimsPage)); err != nil || string(kept) != page.String() {
		t.Errorf("the page that is kept differs from the record's: %v", err)
	}
	if status, _, stderr := call(t, "plot", dir); status != exitUsage || !strings.Contains(stderr, store.ClaimsPage) {
		t.Errorf("drawing claims: status %d: %s", status, stderr)
	}
	if status, _, stderr := call(t, "claims", "--out", dir); status != exitUsage || !strings.Contains(stderr, dir) {
		t.Errorf("a folder that is in use: status %d: %s", status, stderr)
	}
}

func TestClaimsAreListed(t *testing.T) {
	t.Chdir(t.TempDir())
	status, text, stderr := call(t, "claims", "--list")
	if status != exitOK {
		t.Fatalf("status %d: %s", status, stderr)
	}
	var all []claimInfo
	if status, stdout, stderr := call(t, "claims", "--list", "--format", "json"); status != exitOK || json.Unmarshal([]byte(stdout), &all) != nil {
		t.Fatalf("status %d: %s%s", status, stdout, stderr)
	}
	if len(all) != len(claims.Catalog()) {
		t.Errorf("%d of %d claims are listed", len(all), len(claims.Catalog()))
	}
	for _, c := range all {
		if !strings.Contains(text, c.ID+" ") || !strings.Contains(text, c.Statement) {
			t.Errorf("the text does not list %s", c.ID)
		}
	}
	if left, _ := os.ReadDir("."); len(left) > 0 {
		t.Errorf("listing left %v", left)
	}
	if _, one, _ := call(t, "claims", "--list", "--only", "redlock"); strings.Contains(one, "async-loss") {
		t.Errorf("--only is not heeded: %s", one)
	}
}

// A variable of a script's that is empty is not taken for all claims.
func TestClaimsOfNoneAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	if status, _, stderr := call(t, "claims", "--only", ""); status != exitUsage || !strings.Contains(stderr, "--only names no claim") {
		t.Errorf("status %d: %s", status, stderr)
	}
}

// A claim that could not be tested has a status of its own, and is kept.
func TestClaims_NotRun(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "claims")
	program := filepath.Join(t.TempDir(), "redis-server")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho no luck today\nexit 1\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	status, _, stderr := call(t, "claims", "--quiet", "--only", "wait-short", "--redis-server", program, "--out", dir)
	if status != exitInconclusive || !strings.Contains(stderr, "1 of 1 claims") {
		t.Errorf("status %d: %s", status, stderr)
	}
	record, err := store.Claims.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if c := record.Claims[0]; c.Verdict != results.NotRun || !strings.Contains(c.Reason, "no luck today") {
		t.Errorf("%s: %s", c.Verdict, c.Reason)
	}
}
