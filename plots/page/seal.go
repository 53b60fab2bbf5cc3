package page

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"lockcost/results/disk"
)

// People edit a page before they hand it over, and its name is common enough to be that of another document. So each
// page ends with its own checksum, which tells in any directory and after any upgrade whether it may be replaced.

// A Kept is a file that had the name of a page, but was not as lockcost had written it.
type Kept struct{ From, To string }

// seal returns the last line for a page. It is a comment in both HTML and Markdown.
func seal(body []byte) []byte {
	return fmt.Appendf(nil, "\n<!-- lockcost sha256:%x -->\n", sha256.Sum256(body))
}

// sealed reports whether content ends with the seal of all that comes before it.
func sealed(content []byte) bool {
	end := len(content) - len(seal(nil))
	return end >= 0 && bytes.Equal(content[end:], seal(content[:end]))
}

// replaceable reports whether nothing is lost if a page with this body takes the name path.
func replaceable(path string, body []byte) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() { // lockcost makes no links
		return errors.Is(err, fs.ErrNotExist)
	}
	content, err := disk.ReadResult(path)
	return err == nil && (sealed(content) || bytes.Equal(content, body))
}

// writePage writes a page with its seal. It first moves a file that is not replaceable, and then returns that.
func writePage(path string, body []byte) (kept []Kept, err error) {
	if !replaceable(path, body) {
		to, err := disk.MoveAside(path)
		if err != nil {
			return nil, err
		}
		kept = []Kept{{path, to}}
	}
	return kept, disk.WriteFile(path, append(body, seal(body)...))
}

// figureName returns the name under which a figure replaces none that a kept page in dir shows.
func figureName(dir string, figure []byte) string {
	var kept []byte
	names, _ := fs.Glob(os.DirFS(dir), "*.md") // the pattern is valid
	for _, name := range names {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if content, _ := disk.ReadResult(path); name != MarkdownFile || !sealed(content) {
			kept = append(kept, content...)
		}
	}
	for n, name := 2, FigureFile; ; n, name = n+1, fmt.Sprintf("review-%d.svg", n) {
		old, err := disk.ReadResult(filepath.Join(dir, name))
		if err != nil || bytes.Equal(old, figure) || !bytes.Contains(kept, []byte("("+name+")")) {
			return name
		}
	}
}
