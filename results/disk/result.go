package disk

import (
	"fmt"
	"io"
	"os"
)

// MaxResultSize is the limit of a result file, in bytes. That of make plots LONG=1 has about 4 MiB.
const MaxResultSize = 256 << 20

// ReadResult is like os.ReadFile, but refuses a file of more than MaxResultSize.
func ReadResult(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	tooLarge := fmt.Errorf("it is larger than the limit of %d MiB", MaxResultSize>>20)
	if info, err := file.Stat(); err == nil && info.Size() > MaxResultSize {
		return nil, tooLarge
	}
	content, err := io.ReadAll(io.LimitReader(file, MaxResultSize+1)) // a pipe has no size
	if len(content) > MaxResultSize {
		return nil, tooLarge
	}
	return content, err
}

// WriteResult is like WriteFile, but leaves the file as it is if ReadResult would refuse the new content.
func WriteResult(path string, content []byte) error {
	if len(content) > MaxResultSize {
		return fmt.Errorf("cannot write %s: it would exceed the limit of %d MiB, so it stays as it was last saved",
			path, MaxResultSize>>20)
	}
	return WriteFile(path, content)
}
