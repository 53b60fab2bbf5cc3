package assembly

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func TestPrune_OnlyOrphanedDirs(t *testing.T) {
	dir := t.TempDir()
	live, err := NewDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	dead, err := NewDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := dead.lock.Close(); err != nil {
		t.Fatal(err)
	}
	recent := filepath.Join(dir, dirPrefix+"young"+newSuffix)
	abandoned := filepath.Join(dir, dirPrefix+"old")
	unrelated := filepath.Join(dir, "another-stack-1")
	for _, d := range []string{recent, abandoned, unrelated} {
		if err := os.Mkdir(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if n := Prune(dir, func(string) error { return nil }); n != 2 {
		t.Errorf("Prune() = %d, want 2", n)
	}
	for path, wantExists := range map[string]bool{
		live.Path: true, dead.Path: false, recent: true, abandoned: false, unrelated: true,
	} {
		if _, err := os.Stat(path); (err == nil) != wantExists {
			t.Errorf("Stat(%s) = %v, want exists = %v", path, err, wantExists)
		}
	}
	if err := live.Remove(); err != nil {
		t.Error(err)
	}
}

func TestNewDir_ConcurrentPrune(t *testing.T) {
	dir := t.TempDir()
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for t.Context().Err() == nil {
			Prune(dir, func(string) error { return nil })
		}
	})
	for range 200 {
		d, err := NewDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.Mkdir(filepath.Join(d.Path, "primary"), 0o700), d.Remove()); err != nil {
			t.Fatal(err)
		}
	}
}
