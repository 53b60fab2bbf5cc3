package disk

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestWriteResult_KeepsWhatCanBeRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.json")
	if err := WriteResult(path, []byte("{}")); err != nil {
		t.Fatal(err)
	}
	if err := WriteResult(path, make([]byte, MaxResultSize+1)); err == nil || !strings.Contains(err.Error(), "256 MiB") {
		t.Errorf("got %v, want an error that names the limit", err)
	}
	if content, err := ReadResult(path); string(content) != "{}" {
		t.Errorf("got %q and %v, want the earlier content", content, err)
	}
}
