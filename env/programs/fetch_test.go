package programs

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

var greeter = Program{Names: []string{"greeter"}, Package: sameEverywhere("greeter")}

// mirror is a package source whose packages each have the program greeter.
type mirror struct {
	*httptest.Server
	archives  map[string][]byte   // by the name of their file
	onArchive func(*http.Request) // called before the package is sent, if it is not nil
	hook      string              // the file that a hook in apt's configuration creates
}

// newMirror makes a mirror the only source of the system's apt, with the given options, and starts with an empty cache.
// By default, its only package is greeter.
func newMirror(t *testing.T, options string, packages ...string) *mirror {
	t.Helper()
	if !usesAPT() {
		// This is envtest.Missing, which imports this package and so cannot be used here.
		const missing = "fetching needs Debian or Ubuntu"
		if os.Getenv("CI") != "" {
			t.Fatal(missing)
		}
		t.Skip(missing)
	}
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(install(t, filepath.Dir(dir+name), filepath.Base(name)), []byte(text), 0); err != nil {
			t.Fatal(err)
		}
	}
	m := &mirror{archives: map[string][]byte{}, hook: dir + "/hook"}
	var index strings.Builder
	if packages == nil {
		packages = []string{"greeter"}
	}
	for _, name := range packages {
		control := "Package: " + name + "\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n" +
			"Provides: greeter-99\n"
		write("/package/DEBIAN/control", control)
		write("/package/usr/bin/greeter", "#!/bin/sh\necho hello from "+name+"\n")
		out, errBuild := exec.Command("dpkg-deb", "--nocheck", "--build", dir+"/package", dir+"/new.deb").CombinedOutput()
		archive, err := os.ReadFile(dir + "/new.deb")
		if err != nil {
			t.Fatal(err, errBuild, string(out))
		}
		m.archives[name+".deb"] = archive
		fmt.Fprintf(&index, "%sFilename: %s.deb\nSize: %d\nSHA256: %x\n\n",
			control, name, len(archive), sha256.Sum256(archive))
	}
	m.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch file := filepath.Base(r.URL.Path); {
		case file == "Packages":
			fmt.Fprint(w, index.String())
		case m.archives[file] != nil:
			if m.onArchive != nil {
				m.onArchive(r)
			}
			_, _ = w.Write(m.archives[file])
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(m.Close)
	write("/sources.list", fmt.Sprintf("deb %s %s ./\n", options, m.URL))
	write("/apt.conf", fmt.Sprintf(`Dir::Etc::sourcelist "%s/sources.list"; Dir::Etc::sourceparts "/dev/null";
		Acquire::http::Proxy::127.0.0.1 "DIRECT"; Acquire::Retries::Delay "false";
		Acquire::AllowInsecureRepositories "true"; APT::Get::AllowUnauthenticated "true";
		APT::Update::Pre-Invoke { "touch %s"; };`, dir, m.hook))
	t.Setenv("APT_CONFIG", dir+"/apt.conf")
	t.Setenv("XDG_CACHE_HOME", filepath.Join(t.TempDir(), "a cache [1]"))
	t.Setenv(FetchEnv, "")
	return m
}

const trusted = "[trusted=yes]"

// cached returns the names in the cache's directory of servers, except for its lock.
func cached() []string {
	cache, _ := CacheDir()
	return glob(cache, "servers/[^.]*", "servers/.[^l]*")
}

func TestEnsure_FetchesOnce(t *testing.T) {
	m := newMirror(t, trusted)
	cache, _ := CacheDir()
	install(t, cache+"/servers/.unfinished/tree/bin", "left-by-a-kill")
	halfDeleted, _ := greeter.Package.dir()
	install(t, halfDeleted+"/bin", "left-by-a-kill")
	var notices atomic.Int32
	count := func(sentence string) {
		if strings.HasPrefix(sentence, "Fetching") {
			notices.Add(1)
		}
	}
	var runs sync.WaitGroup
	for range 3 {
		runs.Go(func() {
			if err := Ensure(t.Context(), count, greeter); err != nil {
				t.Error(err)
			}
		})
	}
	runs.Wait()
	path, _ := greeter.Find()
	if out, err := exec.Command(path).Output(); string(out) != "hello from greeter\n" {
		t.Errorf("%q printed %q: %v", path, out, err)
	}
	if notices.Load() != 1 || len(cached()) != 1 || exists(filepath.Dir(path)+"/left-by-a-kill") {
		t.Errorf("got %d notices and %q, want one of each and no leftovers", notices.Load(), cached())
	}
	if exists(m.hook) {
		t.Error("a hook in the system's configuration has run")
	}
}

// Ubuntu 22.04 has mariadb-server-core-10.6, and no mariadb-server-core.
func TestEnsure_NameWithVersion(t *testing.T) {
	for packages, want := range map[string]string{
		"greeter-10.6 greeter-dbg greeter-11-doc": "hello from greeter-10.6",
		"greeter-10.6 greeter-10.11 greeter-9":    "hello from greeter-10.11",
		"greeter-10.6 greeter":                    "hello from greeter\n",
		"greeter-dbg":                             "no apt source offers greeter,",
	} {
		t.Run(packages, func(t *testing.T) {
			newMirror(t, trusted, strings.Fields(packages)...)
			err := Ensure(t.Context(), func(string) {}, greeter)
			path, _ := greeter.Find()
			out, _ := exec.Command(path).Output()
			if got := fmt.Sprint(string(out), err); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestEnsure_Failures(t *testing.T) {
	for _, c := range []struct {
		name, options string
		prepare       func(*testing.T, *mirror)
		want          string
	}{
		{"unsigned source", "", func(*testing.T, *mirror) {}, "does not have a Release file"},
		{"altered package", trusted, func(_ *testing.T, m *mirror) { m.archives["greeter.deb"][20]++ }, "Hash Sum mismatch"},
		{"no network", trusted, func(_ *testing.T, m *mirror) { m.Close() }, "Failed to fetch"},
		{"switched off", trusted, func(t *testing.T, _ *mirror) { t.Setenv(FetchEnv, "off") }, FetchEnv + " is off"},
		{"another system", trusted, func(t *testing.T, _ *mirror) { t.Setenv("PATH", "") }, "only on Debian and Ubuntu"},
		{"colon in the path", trusted, func(t *testing.T, _ *mirror) { t.Setenv("XDG_CACHE_HOME", t.TempDir()+"/a:b") },
			"contains ':'; set XDG_CACHE_HOME"},
		{"no writable cache", trusted, func(t *testing.T, _ *mirror) { t.Setenv("XDG_CACHE_HOME", "/dev/null") },
			"set XDG_CACHE_HOME"},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.prepare(t, newMirror(t, c.options))
			err := Ensure(t.Context(), func(string) {}, greeter)
			if !errors.As(err, new(*MissingError)) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want a MissingError with %q", err, c.want)
			}
			if left := cached(); left != nil {
				t.Errorf("the cache has %q, want nothing", left)
			}
		})
	}
}

func TestEnsure_Interrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	newMirror(t, trusted).onArchive = func(r *http.Request) {
		cancel()
		<-r.Context().Done() // the download has been killed
	}
	if err := Ensure(ctx, func(string) {}, greeter); !errors.Is(err, context.Canceled) || cached() != nil {
		t.Errorf("got %v and %q in the cache, want a cancellation and nothing", err, cached())
	}
}
