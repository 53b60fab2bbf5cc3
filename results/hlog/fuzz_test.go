package hlog

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/results/latency"
)

func FuzzRead(f *testing.F) {
	e := latency.Entry{Path: "setnx-wait"}
	dir := writeTestLog(f)
	file := filepath.Join(dir, e.FileName())
	seed, err := os.ReadFile(file)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Add(seed[:len(seed)/2])
	f.Fuzz(func(t *testing.T, content []byte) {
		if err := os.WriteFile(file, content, 0o644); err != nil {
			t.Fatal(err)
		}
		intervals, err := Read(e, dir)
		if err != nil && !strings.Contains(err.Error(), file+", line ") {
			t.Errorf("got %q, want an error that names the file and line", err)
		}
		Pool(intervals, all) // must not panic
	})
}
