package store

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestStore_RoundTrip(t *testing.T) {
	t.Run("run", func(t *testing.T) {
		testRoundTrip(t, Runs, resultstest.Reference[results.Record](t, "charge/run.json"))
	})
	t.Run("sweep", func(t *testing.T) {
		testRoundTrip(t, Sweeps, resultstest.Reference[results.Capacity](t, "capacity/capacity.json"))
	})
	t.Run("failovers", func(t *testing.T) {
		testRoundTrip(t, Failovers, resultstest.Reference[results.Failover](t, "failover/matrix/failover.json"))
	})
	t.Run("claims", func(t *testing.T) {
		testRoundTrip(t, Claims, resultstest.Reference[results.Claims](t, "claims/claims.json"))
	})
}

func testRoundTrip[R any](t *testing.T, kind Kind[R], want *R) {
	if kind.finalize != nil {
		if err := kind.finalize("", want); err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(t.TempDir(), "a", "b[1]") // must not be treated as a glob
	out, err := kind.Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kind.Load(dir); err == nil || !strings.Contains(err.Error(), "before it measured anything") {
		t.Errorf("Load before Save: got %v, want an empty-record error", err)
	}
	for range 2 { // the second replaces the first
		if err := out.Save(want); err != nil {
			t.Fatal(err)
		}
	}
	got, err := kind.Load(dir)
	if err != nil || !kind.ExistsIn(dir) {
		t.Fatal(err)
	}
	if mustMarshal(t, got) != mustMarshal(t, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
	for name, create := range map[string]func(string) error{
		"run": createFunc(Runs), "sweep": createFunc(Sweeps), "failovers": createFunc(Failovers),
		"claims": createFunc(Claims),
	} {
		if err := create(dir); err == nil || !strings.Contains(err.Error(), dir+" already holds "+kind.noun) {
			t.Errorf("%s in the same directory: %v", name, err)
		}
	}
	if err := out.Discard(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("directory exists after Discard: %v", err)
	}
}

func createFunc[R any](kind Kind[R]) func(string) error {
	return func(dir string) error { _, err := kind.Create(dir); return err }
}

func mustMarshal(t testing.TB, record any) string {
	t.Helper()
	content, err := json.Marshal(record)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func TestCreate_Concurrent(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "out")
	won := make(chan bool, 16)
	var group sync.WaitGroup
	for range 16 {
		group.Go(func() {
			if _, err := Runs.Create(dir); err == nil {
				won <- true
			}
		})
	}
	group.Wait()
	if len(won) != 1 {
		t.Errorf("%d of 16 calls succeeded, want 1", len(won))
	}
}

func TestCreate_InvalidDir(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	log := filepath.Join(t.TempDir(), "setnx.hlog")
	for _, name := range []string{file, log} {
		if err := os.WriteFile(name, []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, dir := range []string{file, filepath.Join(file, "in"), filepath.Dir(log)} {
		if _, err := Runs.Create(dir); err == nil || !strings.Contains(err.Error(), "choose another directory") ||
			strings.Contains(err.Error(), "\n") {
			t.Errorf("Create(%s): got %v, want a one-line hint", dir, err)
		}
	}
}

func TestLoad_Errors(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "run.json")
	for content, want := range map[string]string{
		`{"schema": "lockcost/run/v4", `:            "incomplete or corrupt",
		`{"schema": "lockcost/run/v1"}`:             "measure again with this version, or use the older lockcost",
		`{"schema": "lockcost/run/v9"}`:             `"lockcost/run/v9", and this lockcost reads "lockcost/run/v4"`,
		`{"schema": "lockcost/claims/v2"}`:          "lockcost/claims/v2",
		`{"a": 1}`:                                  `has the schema ""`,
		`{"schema": "lockcost/run/v4", "paths": 3}`: "does not match its schema",
	} {
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := Runs.Load(dir); err == nil || !strings.Contains(err.Error(), want) ||
			!strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v, want %q", content, err, want)
		}
	}
	if _, err := Sweeps.Load(dir); err == nil ||
		!strings.Contains(err.Error(), "does not hold a sweep: it has no capacity.json") {
		t.Errorf("loading a run as a sweep: got %v, want a wrong-kind error", err)
	}
	if _, err := Runs.Load(filepath.Join(dir, "none")); err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("got %v, want a not-exist error", err)
	}
}

func TestResume(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "sweep")
	f, err := Sweeps.Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := Sweeps.Resume(dir, false); err == nil || !strings.Contains(err.Error(), "another lockcost") {
		t.Errorf("got %v, want a lock error", err)
	}
	for _, interrupted := range []bool{true, false} {
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		var saved *results.Capacity
		if f, saved, err = Sweeps.Resume(dir, false); err != nil || (saved == nil) != interrupted {
			t.Fatalf("got %+v, %v; want no error, and a record only if one was saved", saved, err)
		}
		sweep := &results.Capacity{Schema: results.CapacitySchema}
		sweep.Interrupted = interrupted
		if err := f.Save(sweep); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Sweeps.Resume(dir, false); err == nil || !strings.Contains(err.Error(), "finished") {
		t.Errorf("got %v, want an already-finished error", err)
	}
}
