package service

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestShared_LimitOfSize(t *testing.T) {
	var failure error
	s := &Deployment{private: t.TempDir(), fail: func(err error) { failure = err }}
	if err := os.WriteFile(filepath.Join(s.private, sharedFile), make([]byte, 1<<20+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if s.shared(); !strings.Contains(fmt.Sprint(failure), "limit of 1 MiB") {
		t.Errorf("got %v, want an error about the size", failure)
	}
}
