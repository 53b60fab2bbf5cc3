// Package programs finds the executables of servers and their clients, and fetches those that are not installed.
//
// Fetching works on Debian and Ubuntu. It unpacks the system's own packages into the user's cache directory, needs no
// privileges, and changes nothing else. An installed program always takes precedence over a fetched one.
package programs

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// serverDirs are where distributions install servers. Often only root has them on the PATH.
var serverDirs = []string{"/usr/sbin", "/usr/local/sbin", "/usr/libexec", "/opt/homebrew/bin", "/usr/local/bin"}

// Find returns the absolute path of the program. It looks on the PATH, then in the directories in which the program
// may be installed, and last in the cache. It fetches nothing. The error is a *MissingError.
func (p Program) Find() (string, error) {
	dirs := []string{""} // the PATH
	for _, pattern := range slices.Concat(p.Dirs, serverDirs) {
		matches, _ := filepath.Glob(pattern) // the patterns are valid
		slices.Reverse(matches)              // the newest version first
		dirs = append(dirs, matches...)
	}
	if dir, err := p.Package.dir(); err == nil {
		dirs = append(dirs, filepath.Join(dir, "bin"))
	}
	for _, dir := range dirs {
		for _, name := range p.Names {
			if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
				return filepath.Abs(path)
			}
		}
	}
	return "", &MissingError{Programs: []Program{p}}
}

// CacheDir returns the directory in which lockcost keeps what it has fetched or built. The directory may not exist.
func CacheDir() (string, error) {
	if dir := os.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "lockcost"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("there is no cache directory: %w", err)
	}
	return filepath.Abs(filepath.Join(home, ".cache", "lockcost"))
}

// dir returns the directory into which the package is fetched. Its name includes the system's release, because the
// programs use the system's C library, and a home directory may be shared or may outlive an upgrade.
func (p Package) dir() (string, error) {
	if p.Name == "" {
		return "", errors.ErrUnsupported
	}
	cache, err := CacheDir()
	return filepath.Join(cache, "servers", p.Name+"-"+systemName()), err
}

// Tool returns the client or tool with that name, such as psql or curl, if lockcost can fetch it.
func Tool(name string) (_ Program, fetchable bool) {
	if i := slices.IndexFunc(tools, func(p Program) bool { return p.Names[0] == name }); i >= 0 {
		return tools[i], true
	}
	return Program{}, false
}

// word matches the words of a shell command that could be the name of a program. An option, a path and a URL are
// each one word, so that mysql://host does not count as mysql.
var word = regexp.MustCompile(`[\w./:=@-]+`)

// Mentioned returns the fetchable clients and tools, such as psql and curl, whose names occur in shell commands.
func Mentioned(commands ...string) []Program {
	words := word.FindAllString(strings.Join(commands, "\n"), -1)
	return slices.DeleteFunc(slices.Clone(tools), func(p Program) bool { return !slices.Contains(words, p.Names[0]) })
}

// Path returns the value of PATH for a user's command. That is the present value, followed by the directories of the
// clients and tools that have been fetched or that are installed elsewhere.
func Path() string {
	dirs := filepath.SplitList(os.Getenv("PATH"))
	for _, tool := range tools {
		if path, err := tool.Find(); err == nil && !slices.Contains(dirs, filepath.Dir(path)) {
			dirs = append(dirs, filepath.Dir(path))
		}
	}
	return strings.Join(dirs, string(filepath.ListSeparator))
}
