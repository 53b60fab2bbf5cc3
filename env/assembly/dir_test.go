package assembly

import (
	"os"
	"path/filepath"
	"testing"
	"time"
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
	recent := filepath.Join(dir, dirPrefix+"young")
	abandoned := filepath.Join(dir, dirPrefix+"old")
	unrelated := filepath.Join(dir, "another-stack-1")
	for _, d := range []string{recent, abandoned, unrelated} {
		if err := os.Mkdir(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	long := time.Now().Add(-2 * lockGracePeriod)
	for _, d := range []string{abandoned, unrelated} {
		if err := os.Chtimes(d, long, long); err != nil {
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
