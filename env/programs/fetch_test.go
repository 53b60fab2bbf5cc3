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

// mirror is a package source with one package, which has the program greeter.
type mirror struct {
	*httptest.Server
	archive   []byte
	onArchive func(*http.Request) // called before the package is sent, if it is not nil
	hook      string              // the file that a hook in apt's configuration creates
}

// newMirror makes a mirror the only source of the system's apt, with the given options, and starts with an empty cache.
func newMirror(t *testing.T, options string) *mirror {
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
	const control = "Package: greeter\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n"
	write("/package/DEBIAN/control", control)
	write("/package/usr/bin/greeter", "#!/bin/sh\necho hello\n")
	out, errBuild := exec.Command("dpkg-deb", "--nocheck", "--build", dir+"/package", dir+"/greeter.deb").CombinedOutput()
	archive, err := os.ReadFile(dir + "/greeter.deb")
	if err != nil {
		t.Fatal(err, errBuild, string(out))
	}
	index := fmt.Sprintf("%sFilename: greeter.deb\nSize: %d\nSHA256: %x\n", control, len(archive), sha256.Sum256(archive))

	m := &mirror{archive: archive, hook: dir + "/hook"}
	m.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch filepath.Base(r.URL.Path) {
		case "Packages":
			fmt.Fprint(w, index)
		case "greeter.deb":
			if m.onArchive != nil {
				m.onArchive(r)
			}
			_, _ = w.Write(m.archive)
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
	if out, err := exec.Command(path).Output(); string(out) != "hello\n" {
		t.Errorf("%q printed %q: %v", path, out, err)
	}
	if notices.Load() != 1 || len(cached()) != 1 || exists(filepath.Dir(path)+"/left-by-a-kill") {
		t.Errorf("got %d notices and %q, want one of each and no leftovers", notices.Load(), cached())
	}
	if exists(m.hook) {
		t.Error("a hook in the system's configuration has run")
	}
}

func TestEnsure_Failures(t *testing.T) {
	for _, c := range []struct {
		name, options string
		prepare       func(*testing.T, *mirror)
		want          string
	}{
		{"unsigned source", "", func(*testing.T, *mirror) {}, "does not have a Release file"},
		{"altered package", trusted, func(_ *testing.T, m *mirror) { m.archive[20]++ }, "Hash Sum mismatch"},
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
