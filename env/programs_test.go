package env

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestFindProgram(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	dir := t.TempDir()
	_, err := FindProgram("mysteryd", "mystery-server", dir)
	if _, ok := errors.AsType[*MissingError](err); !ok || !strings.Contains(err.Error(), "install mystery-server") {
		t.Errorf("got %v, want a MissingError with the package", err)
	}
	if err := os.WriteFile(dir+"/mysteryd", nil, 0o755); err != nil {
		t.Fatal(err)
	}
	if path, err := FindProgram("mysteryd", "mystery-server", dir); path != dir+"/mysteryd" {
		t.Errorf("got %q, %v; want %s/mysteryd", path, err, dir)
	}
}
