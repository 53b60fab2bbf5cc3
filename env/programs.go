package env

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// MissingError means that a server's program is not installed.
type MissingError struct {
	Program string // redis-server, mariadbd, etcd, java, zookeeper.jar
	Package string // the Debian package that has it
}

func (e *MissingError) Error() string {
	return fmt.Sprintf("%s is not installed: install it (on Debian: apt-get install %s), or use --env container",
		e.Program, e.Package)
}

// serverDirs are where distributions install servers. Often only root has
// them on the PATH.
var serverDirs = []string{"/usr/sbin", "/usr/local/sbin", "/usr/libexec", "/opt/homebrew/bin", "/usr/local/bin"}

// FindProgram returns the path of an installed program. It looks on the PATH
// first, then in the given directories, then in serverDirs. The error is a
// *MissingError.
func FindProgram(program, pkg string, dirs ...string) (string, error) {
	candidates := []string{program}
	for _, f := range append(dirs, serverDirs...) {
		candidates = append(candidates, filepath.Join(f, program))
	}
	for _, c := range candidates {
		if path, err := exec.LookPath(c); err == nil {
			return filepath.Abs(path)
		}
	}
	return "", &MissingError{Program: program, Package: pkg}
}

// CacheDir returns the user's cache directory, under which make deps and make test-deps keep what they built. It
// reports false if the directory is unknown.
func CacheDir() (string, bool) {
	if dir := os.Getenv("XDG_CACHE_HOME"); dir != "" {
		return dir, true
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".cache"), err == nil
}
