// Package disk writes files atomically, and adds advice for the user to file system errors.
package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// WriteFile replaces the content of a file, as Replace does.
func WriteFile(path string, content []byte) error {
	return Replace(path, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// Replace atomically replaces a file with the output of write.
func Replace(path string, write func(io.Writer) error) error {
	dir, name := filepath.Split(path)
	temp, err := os.CreateTemp(dir, name+"-*.tmp")
	if err != nil {
		return WrapError("write", path, err)
	}
	err = cmp.Or(write(temp), temp.Chmod(0o644), temp.Sync(), temp.Close())
	if err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temp.Name())
		return WrapError("write", path, err)
	}
	return WrapError("write", path, syncDir(filepath.Dir(path)))
}

// syncDir fsyncs a directory, which makes a rename in it durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(d.Sync(), d.Close())
}

// probeBytes is the free space that the disk must have before a measurement begins.
const probeBytes = 64 << 10

// CreateExclusive creates an empty file and verifies that the disk accepts data. It fails
// if the file exists, so only one of two concurrent commands succeeds.
func CreateExclusive(path string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return WrapError("create", path, err)
	}
	_, err = file.Write(make([]byte, probeBytes))
	if err = cmp.Or(err, file.Truncate(0), file.Close()); err != nil {
		_ = os.Remove(path)
	}
	return WrapError("write to", path, err)
}

// pathError is a one-line error with a hint for the user.
type pathError struct {
	message string
	cause   error
}

func (e *pathError) Error() string { return e.message }
func (e *pathError) Unwrap() error { return e.cause }

// WrapError annotates err with the operation, the path and a hint. It returns nil for nil.
func WrapError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &pathError{fmt.Sprintf("cannot %s %s: %s", op, path, hint(err)), err}
}

func hint(err error) string {
	for _, known := range []struct {
		err     error
		message string
	}{
		{syscall.ENOSPC, "disk full: free up space or use another disk"},
		{syscall.EDQUOT, "disk quota exceeded: free up space or use another disk"},
		{syscall.EROFS, "the file system is read-only: choose another directory"},
		{syscall.ENOTDIR, "part of the path is a file: choose another directory"},
		{fs.ErrPermission, "permission denied: choose a writable directory"},
		{fs.ErrExist, "it already exists: choose another directory"},
		{fs.ErrNotExist, "it does not exist"},
	} {
		if errors.Is(err, known.err) {
			return known.message
		}
	}
	return err.Error()
}
