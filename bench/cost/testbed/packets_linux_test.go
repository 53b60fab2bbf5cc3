//go:build !portable

package testbed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/env/envtest"
)

// This file provides a network that delays IP packets, so that the kernel's TCP sees the distance. It needs no netem.

const (
	nearIP = "192.0.2.1"
	farIP  = "192.0.2.2" // leads back to nearIP, with the delay
	tunDev = "/dev/net/tun"
)

// inOwnNetwork reports whether the test is in a network namespace of its own. If not, it runs the test again in one,
// and the caller must return.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	const variable = "LOCKCOST_TEST_OWN_NETWORK"
	if os.Getenv(variable) != "" {
		ip(t, "link set lo up")
		return true
	}
	if _, err := exec.LookPath("ip"); err != nil {
		envtest.Missing(t, "ip is missing: sudo apt-get install iproute2")
	}
	if err := unix.Access(tunDev, unix.R_OK|unix.W_OK); err != nil {
		envtest.Missing(t, fmt.Sprintf("%s: %v; run this test as root", tunDev, err))
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=10m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET}
	if uid, gid := os.Geteuid(), os.Getegid(); uid != 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWUSER, AmbientCaps: []uintptr{unix.CAP_NET_ADMIN},
			UidMappings: []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}},
		}
	}
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		envtest.Missing(t, fmt.Sprintf("creating a network namespace: %v; run this test as root", err))
	}
	t.Log(strings.ReplaceAll("\n"+string(out), "\n", "\n> "))
	costtest.NoError(t, err)
	return false
}

func ip(t *testing.T, args string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "ip", strings.Fields(args)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", args, err, out)
	}
}

// delayPackets puts farIP at a distance until the test ends.
func delayPackets(t *testing.T, rtt time.Duration) {
	t.Helper()
	tun, err := unix.Open(tunDev, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	costtest.NoError(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() { running.Wait(); _ = unix.Close(tun) })
	request, err := unix.NewIfreq("delay")
	costtest.NoError(t, err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	costtest.NoError(t, unix.IoctlIfreq(tun, unix.TUNSETIFF, request))
	ip(t, "address add "+nearIP+" peer "+farIP+" dev delay")
	ip(t, "link set delay up")
	running.Go(func() { reflectPackets(t, tun, rtt/2) })
}

// reflectPackets returns each IPv4 packet to a TUN device after a delay. It swaps the source and the destination, which
// changes no checksum.
func reflectPackets(t *testing.T, tun int, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	runtime.LockOSThread() // never unlocked, so that the timer slack ends with the thread
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	var queue []packet
	for buffer := make([]byte, 2048); t.Context().Err() == nil; {
		wait := 100 * time.Millisecond
		if len(queue) > 0 {
			wait = max(time.Until(queue[0].due), 0)
		}
		timeout := unix.NsecToTimespec(int64(wait))
		_, _ = unix.Ppoll([]unix.PollFd{{Fd: int32(tun), Events: unix.POLLIN}}, &timeout, nil)
		if n, err := unix.Read(tun, buffer); err == nil && buffer[0]>>4 == 4 {
			data := slices.Concat(buffer[:12], buffer[16:20], buffer[12:16], buffer[20:n])
			queue = append(queue, packet{data, time.Now().Add(delay)})
		}
		for ; len(queue) > 0 && time.Until(queue[0].due) <= 0; queue = queue[1:] {
			if _, err := unix.Write(tun, queue[0].data); err != nil {
				t.Errorf("forwarding a packet: %v", err)
			}
		}
	}
}
