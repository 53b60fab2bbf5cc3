package env

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestFindProgram_Missing(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	_, err := FindProgram("mysteryd", "mystery-server")
	var missing *MissingError
	if !errors.As(err, &missing) || missing.Program != "mysteryd" {
		t.Fatalf("got %v, want a MissingError for mysteryd", err)
	}
	if got := err.Error(); strings.Contains(got, "apt-get") || !strings.Contains(got, "mystery-server") {
		t.Errorf("without apt-get: got %q, want the package and no apt-get", got)
	}
	if err := os.WriteFile(dir+"/apt-get", nil, 0o755); err != nil {
		t.Fatal(err)
	}
	if want := "mysteryd is not installed: apt-get install mystery-server"; err.Error() != want {
		t.Errorf("%q, want %q", err, want)
	}
}

func TestFindProgram_OutsidePATH(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/mysteryd", nil, 0o755); err != nil {
		t.Fatal(err)
	}
	if path, err := FindProgram("mysteryd", "mystery-server", dir); path != dir+"/mysteryd" {
		t.Errorf("got %q, %v; want %s/mysteryd", path, err, dir)
	}
}
