package programs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// unpack downloads packages and creates a tree of them. The tree has their files in root, and a launcher for each
// program in bin. It can be moved, and every user can read it.
func (a *apt) unpack(ctx context.Context, tree string, packages []string) error {
	archives, root := filepath.Join(a.dir, "archives"), filepath.Join(tree, "root")
	defer os.RemoveAll(archives)
	if err := errors.Join(os.MkdirAll(archives, 0o700), os.MkdirAll(root, 0o755)); err != nil {
		return err
	}
	if err := a.download(ctx, archives, packages); err != nil {
		return err
	}
	for _, archive := range glob(archives, "*.deb") {
		if _, err := run(ctx, exec.Command("dpkg-deb", "--extract", filepath.Join(archives, archive), root)); err != nil {
			return err
		}
	}
	if err := writeLaunchers(tree); err != nil {
		return err
	}
	if _, err := run(ctx, exec.Command("chmod", "-R", "a+rX", tree)); err != nil { // whatever the umask is
		return err
	}
	return tryPrograms(ctx, tree)
}

// launcher is a script that runs a program of the tree in which it lies. It gets the directories of the libraries,
// and the command. The last two variables tell MariaDB and its client where their other files are.
const launcher = `#!/bin/sh
root=$(readlink -f "$0")
root=${root%%/bin/*}/root
export LD_LIBRARY_PATH="%s"
export MY_BASEDIR_VERSION="$root/usr" MARIADB_PLUGIN_DIR="$root/%s"
exec %s "$@"
`

// writeLaunchers creates the directory bin of a tree.
func writeLaunchers(tree string) error {
	root, bin := filepath.Join(tree, "root"), filepath.Join(tree, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		return err
	}
	libraries := "$root/" + strings.Join(glob(root, "usr/lib/*-linux-*", "lib/*-linux-*"), ":$root/")
	plugins := strings.Join(glob(root, "usr/lib/*/libmariadb3/plugin"), "")
	loader := ""
	if found := glob(root, "usr/lib/*/ld-linux*", "lib/*/ld-linux*"); found != nil { // the tree has its own C library
		loader = `"$root/` + found[0] + `" `
	}
	for _, program := range glob(root, "usr/bin/*", "usr/sbin/*", "usr/lib/postgresql/*/bin/*") {
		script := fmt.Sprintf(launcher, libraries, plugins, loader+`"$root/`+program+`"`)
		if err := os.WriteFile(filepath.Join(bin, filepath.Base(program)), []byte(script), 0o755); err != nil {
			return err
		}
	}
	// Since MariaDB 11, the client's former name is in a package that needs all the client programs.
	if exists(filepath.Join(bin, "mariadb")) && !exists(filepath.Join(bin, "mysql")) {
		return os.Symlink("mariadb", filepath.Join(bin, "mysql"))
	}
	return nil
}

// tryPrograms starts the programs of a tree that lockcost uses, so that a tree that does not work is never kept.
func tryPrograms(ctx context.Context, tree string) error {
	for _, p := range slices.Concat([]Program{RedisServer, MySQLServer, PostgresServer}, tools) {
		if path := filepath.Join(tree, "bin", p.Names[0]); exists(path) {
			if _, err := run(ctx, exec.Command(path, "--version")); err != nil {
				return err
			}
		}
	}
	return nil
}

// glob returns the paths that match the patterns, relative to dir, whose own name may contain any characters.
func glob(dir string, patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		matches, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		paths = append(paths, matches...)
	}
	return paths
}

// Share returns a path at which every user can run a program. That is the given path, unless the program lies in a
// cache that other users cannot enter, as root's usually does. Share then links or copies the program's files into
// dir, which every user must be able to enter. It is an error if the program is in any other private directory.
func Share(path, dir string) (string, error) {
	private := privateAncestor(path)
	if private == "" {
		return path, nil
	}
	cache, err := CacheDir()
	inCache, found := strings.CutPrefix(path, cache+"/")
	parts := strings.SplitN(inCache, "/", 3) // servers/TREE/bin/PROGRAM, or bin/PROGRAM
	if err != nil || !found || len(parts) < 2 {
		return "", fmt.Errorf("other users cannot run %s, because they cannot enter %s", path, private)
	}
	original, shared := filepath.Join(cache, parts[0], parts[1]), filepath.Join(dir, parts[1])
	// Hard links cost almost nothing, but do not work across file systems.
	if !exists(shared) && exec.Command("cp", "-al", original, shared).Run() != nil {
		_ = os.RemoveAll(shared)
		if out, err := exec.Command("cp", "-a", original, shared).CombinedOutput(); err != nil {
			return "", fmt.Errorf("copying %s: %w: %s", original, err, out)
		}
	}
	return filepath.Join(dir, filepath.Join(parts[1:]...)), nil
}

// privateAncestor returns a directory on the way to a file that other users cannot enter, or "" if there is none.
func privateAncestor(path string) string {
	target, _ := filepath.EvalSymlinks(path)
	for _, file := range []string{path, target} {
		for dir := filepath.Dir(file); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 {
				return dir
			}
		}
	}
	return ""
}
