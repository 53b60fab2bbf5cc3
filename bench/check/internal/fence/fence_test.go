package fence

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"lockcost/env/envtest"
)

func start(t *testing.T, needs Level, ports []uint16, paths ...string) *Fence {
	t.Helper()
	envtest.Linux(t)
	switch has := Supported(); {
	case has == Nothing:
		envtest.Missing(t, "this system has no Landlock that blocks ports")
	case has < needs: // GitHub's runners have such a kernel, and no package can replace it
		t.Skip("this kernel's Landlock blocks only ports")
	}
	f, err := New(ports, paths)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func listen(t *testing.T, network, address string) net.Addr {
	t.Helper()
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr()
}

func port(a net.Addr) uint16 { return uint16(a.(*net.TCPAddr).Port) }

func expectReach(t *testing.T, f *Fence, a net.Addr, want bool) {
	t.Helper()
	err := f.Do(func() error {
		conn, err := net.Dial(a.Network(), a.String())
		if err == nil {
			conn.Close()
		}
		return err
	})
	if want && err != nil || !want && !errors.Is(err, os.ErrPermission) {
		t.Errorf("%v: got %v, want it reached: %v", a, err, want)
	}
}

func TestFence_Ports(t *testing.T) {
	const local = "127.0.0.1:0"
	open, early, closed := listen(t, "tcp", local), listen(t, "tcp", local), listen(t, "tcp", local)
	f := start(t, Ports, []uint16{port(open), port(early)})
	expectReach(t, f, early, true)
	expectReach(t, f, closed, false)
	if err := f.Narrow([]uint16{port(open), port(closed)}); err != nil {
		t.Fatal(err)
	}
	expectReach(t, f, open, true)
	expectReach(t, f, early, false)
	expectReach(t, f, closed, false)
	expectReach(t, nil, closed, true) // the rest of this process is not restricted

	child := exec.Command("bash", "-c", ": </dev/tcp/127.0.0.1/"+strconv.Itoa(int(port(closed))))
	child.Env = []string{"LC_ALL=C"}
	var output []byte
	if err := f.Do(func() (err error) { output, err = child.CombinedOutput(); return err }); err == nil ||
		!strings.Contains(string(output), "Permission denied") {
		t.Errorf("got %v and %q, want a child to be refused too", err, output)
	}
}

func TestFence_Sockets(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("open", 0o700); err != nil {
		t.Fatal(err)
	}
	named, below := listen(t, "unix", "named"), listen(t, "unix", filepath.Join("open", "socket"))
	f := start(t, Sockets, nil, "named", "open", "missing", "")
	var own net.Addr
	_ = f.Do(func() error { own = listen(t, "unix", "own"); return nil })
	if err := f.Narrow(nil); err != nil {
		t.Fatal(err)
	}
	for _, a := range []net.Addr{named, below, own} {
		expectReach(t, f, a, true)
	}
	expectReach(t, f, listen(t, "unix", "other"), false)
	expectReach(t, f, listen(t, "unix", "@lockcost-"+strconv.Itoa(os.Getpid())), false)

	if err := f.Do(func() error {
		return errors.Join(os.Mkdir("cache", 0o700), os.WriteFile("file", nil, 0o600), os.Rename("file", "cache/file"))
	}); err != nil {
		t.Errorf("got %v, want files to move as a build moves them", err)
	}
}
