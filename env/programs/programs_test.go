package programs

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// install creates an empty executable.
func install(t *testing.T, dir, name string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(path, nil, 0o755)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFind_Precedence(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	versions := t.TempDir()
	p := Program{Names: []string{"first", "second"}, Dirs: []string{versions + "/*"}, Package: sameEverywhere("first")}
	if _, err := p.Find(); !errors.As(err, new(*MissingError)) {
		t.Errorf("got %v, want a MissingError", err)
	}
	fetched, _ := p.Package.dir()
	// Each of these takes precedence over those before it.
	for _, next := range [][2]string{
		{fetched + "/bin", "first"}, {versions + "/15", "second"}, {versions + "/16", "second"},
		{os.Getenv("PATH"), "second"}, {os.Getenv("PATH"), "first"},
	} {
		want := install(t, next[0], next[1])
		if got, err := p.Find(); got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestMissingError_NamesOfThisSystem(t *testing.T) {
	const (
		apt   = "`sudo apt-get install --no-remove redis-server redis-tools mariadb-server`"
		brew  = "`brew install redis mariadb`"
		dnf   = "`sudo dnf install valkey mariadb-server`"
		conda = "`conda install -c conda-forge redis-server mysql-server mysql-client`"
	)
	for manager, commands := range map[string][]string{
		"apt-get": {apt, conda}, "brew": {brew, conda}, "dnf": {dnf, conda}, "pacman": {apt, brew, dnf, conda},
	} {
		t.Setenv("PATH", filepath.Dir(install(t, t.TempDir(), manager)))
		want := "cannot find redis-server and mariadbd; to install Redis and MariaDB yourself, run " +
			strings.Join(commands, " or ")
		if os.Geteuid() == 0 {
			want = strings.ReplaceAll(want, "sudo ", "")
		}
		if got := (&MissingError{Programs: []Program{RedisServer, MySQLServer}}).Error(); got != want {
			t.Errorf("with %s:\ngot  %s\nwant %s", manager, got, want)
		}
	}
}

func TestMentioned(t *testing.T) {
	var got []string
	for _, p := range Mentioned("URL=mysql://db ./mariadb --redis-cli", `id=$(curl -f x|jq .id); sh -c "psql"`) {
		got = append(got, p.Names[0])
	}
	if want := []string{"psql", "curl", "jq"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShare(t *testing.T) {
	home, public := t.TempDir(), t.TempDir()
	if err := os.Chmod(home, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("XDG_CACHE_HOME", home)
	tree := filepath.Join(home, "lockcost", "servers", "tree")
	install(t, tree+"/root", "library")
	for range 2 { // a stack has several servers with the same program
		got, err := Share(install(t, tree+"/bin", "server"), public)
		if got != public+"/tree/bin/server" || !exists(got) || !exists(public+"/tree/root/library") {
			t.Errorf("got %q, %v; want the whole tree in %s", got, err, public)
		}
	}
	if _, err := Share(install(t, home, "own"), public); err == nil || !strings.Contains(err.Error(), home) {
		t.Errorf("for a private program outside the cache: got %v, want an error that names %s", err, home)
	}
	if got, err := Share("/bin/sh", public); got != "/bin/sh" {
		t.Errorf("for a public program: got %q, %v", got, err)
	}
}

func TestParseDependencies(t *testing.T) {
	const output = `server
  PreDepends: libfirst
 |Depends: libthis
  Depends: <libthat>
    libthat-provider
  Depends: <libvirtual>
    libprovider
    libother-provider
  Depends: users
libfirst
  Depends: libsecond
users
  Depends: libperl
`
	got := closure([]string{"server"}, parseDependencies(output), needed.MatchString)
	if want := []string{"server", "libfirst", "libthis", "libprovider", "libsecond"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
