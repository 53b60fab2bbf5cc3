// Package userfile reads the small files that a user names, such as settings, certificates and passwords. It limits
// their size, so that a wrong name such as /dev/zero cannot use up the memory.
package userfile

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"os"
)

// maxSize is the limit in bytes. Real files have a few thousand, and a bundle of all public CAs about 200,000.
const maxSize = 1 << 20

// ErrTooLarge is the cause of the *os.PathError for a file above the limit.
var ErrTooLarge = errors.New("it is larger than the limit of 1 MiB")

// Read is like os.ReadFile, but refuses a file that is too large.
func Read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxSize+1)) // a pipe or a device has no size
	if len(content) > maxSize {
		return nil, &os.PathError{Op: "read", Path: path, Err: ErrTooLarge}
	}
	return content, err
}

// KeyPair is like tls.LoadX509KeyPair, but refuses a file that is too large.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, certErr := Read(certFile)
	key, keyErr := Read(keyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
