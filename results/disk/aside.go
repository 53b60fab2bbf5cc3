package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// MoveAside gives a file a free name in its directory, and returns that: notes.md becomes notes-kept-1.md.
func MoveAside(path string) (string, error) {
	extension := filepath.Ext(path)
	for n := 1; ; n++ {
		free := fmt.Sprintf("%s-kept-%d%s", strings.TrimSuffix(path, extension), n, extension)
		// A rename replaces whatever has the new name, so that name is claimed first.
		claim, err := os.OpenFile(free, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return "", WrapError("move aside", path, err)
		}
		_ = claim.Close() // nothing was written
		if err := os.Rename(path, free); err != nil {
			_ = os.Remove(free)
			return "", WrapError("move aside", path, err)
		}
		return free, nil
	}
}
