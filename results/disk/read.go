package disk

import (
	"fmt"
	"io"
	"os"
)

// MaxResultSize is the limit of a result file, in bytes. That of make plots LONG=1 has about 4 MiB.
const MaxResultSize = 256 << 20

// ReadFile is like os.ReadFile, but refuses a file of more than limit bytes, which must be whole MiB.
func ReadFile(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	tooLarge := &os.PathError{Op: "read", Path: path, Err: fmt.Errorf("it is larger than the limit of %d MiB", limit>>20)}
	if info, err := file.Stat(); err == nil && info.Size() > limit {
		return nil, tooLarge
	}
	content, err := io.ReadAll(io.LimitReader(file, limit+1)) // a pipe has no size
	if int64(len(content)) > limit {
		return nil, tooLarge
	}
	return content, err
}
