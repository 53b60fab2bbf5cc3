// Package disk writes files so that a crash cannot leave them half written. It also
// explains to the user what to do about a full or read-only disk.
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

// Replace replaces a file with the output of write. Even after a crash, the file
// has either its old content or all of the new one.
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
		os.Remove(temp.Name())
		return WrapError("write", path, err)
	}
	return WrapError("write", path, syncDir(filepath.Dir(path)))
}

// syncDir makes sure that a rename in the folder survives a crash.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(d.Sync(), d.Close())
}

// probeBytes is the free space that the disk must have before a measurement begins.
const probeBytes = 64 << 10

// CreateExclusive creates an empty file, and fails if the file exists. So only one of two
// commands gets the folder. It also checks that the disk accepts data.
func CreateExclusive(path string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return WrapError("create", path, err)
	}
	_, err = file.Write(make([]byte, probeBytes))
	if err = cmp.Or(err, file.Truncate(0), file.Close()); err != nil {
		os.Remove(path)
	}
	return WrapError("write to", path, err)
}

// Remove removes a file. It is no error if the file does not exist.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return WrapError("remove", path, err)
	}
	return nil
}

// pathError is a one-line error that says what failed, for which file, and what the
// user can do. errors.Is still finds the system's error.
type pathError struct {
	message string
	cause   error
}

func (e *pathError) Error() string { return e.message }
func (e *pathError) Unwrap() error { return e.cause }

// WrapError adds to a system error what failed, for which file, and what the user can
// do. It returns nil for nil.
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
		{syscall.ENOSPC, "disk full: free some space, or name a folder on another disk"},
		{syscall.EDQUOT, "disk quota used up: free some space, or name a folder on another disk"},
		{syscall.EROFS, "the file system is read-only: name another folder"},
		{syscall.ENOTDIR, "part of the path is a file: name another folder"},
		{fs.ErrPermission, "permission denied: name a folder that you may write to"},
		{fs.ErrExist, "it exists already: name another folder"},
		{fs.ErrNotExist, "it does not exist"},
	} {
		if errors.Is(err, known.err) {
			return known.message
		}
	}
	return err.Error()
}
