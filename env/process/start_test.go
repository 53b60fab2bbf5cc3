package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/env"
)

func TestStart_InaccessibleDir(t *testing.T) {
	requirePrograms(t, env.Spec{Ledger: true})
	if os.Geteuid() != 0 {
		t.Skip("MariaDB drops privileges only under root")
	}
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s, err := Provider{Dir: dir}.Start(t.Context(), env.Spec{Ledger: true})
	if err == nil {
		t.Fatalf("Start succeeded, want an error (Close: %v)", s.Close())
	}
	want := dir + " is not accessible to other users: set TMPDIR to a directory outside it"
	if !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %q, want the suffix %q", err, want)
	}
}

func TestStart_MissingDir(t *testing.T) {
	_, err := Provider{Dir: filepath.Join(t.TempDir(), "missing")}.Start(t.Context(), env.Spec{Replicas: 1})
	if err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("got %v, want a hint about TMPDIR", err)
	}
}
