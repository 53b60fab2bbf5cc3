//go:build !portable

package fence

import (
	"fmt"
	"os"

	"github.com/landlock-lsm/go-landlock/landlock"
	ll "github.com/landlock-lsm/go-landlock/landlock/syscall"
	"golang.org/x/sys/unix"
)

// Supported returns how much the running kernel can block.
func Supported() Level {
	const abiPorts, abiSockets = 4, 9
	switch abi, err := ll.LandlockGetABIVersion(); {
	case err != nil || abi < abiPorts:
		return Nothing
	case abi < abiSockets:
		return Ports
	}
	return Sockets
}

func restrictPorts(open []uint16) error {
	var rules []landlock.Rule
	for _, port := range open {
		rules = append(rules, landlock.ConnectTCP(port))
	}
	return restrictThread(landlock.Config{HandledAccessNet: ll.AccessNetConnectTCP}, rules)
}

func restrictSockets(open []string) error {
	var rules []landlock.Rule
	for _, path := range open {
		if _, err := os.Stat(path); err == nil {
			rules = append(rules, landlock.PathAccess(ll.AccessFSResolveUnix, path))
		}
	}
	sockets := landlock.Config{HandledAccessFS: ll.AccessFSResolveUnix, Scoped: ll.ScopeAbstractUnixSocket}
	return restrictThread(sockets, rules)
}

// restrictThread restricts only the calling thread. Config.Restrict would restrict lockcost's proxies too.
func restrictThread(c landlock.Config, rules []landlock.Rule) error {
	// Once one ruleset concerns files, each of them forbids moving a file to another directory unless it grants that.
	c.HandledAccessFS |= ll.AccessFSRefer
	fd, flags, err := c.NewRulesetFD(append(rules, landlock.PathAccess(ll.AccessFSRefer, "/"))...)
	if err == nil {
		defer unix.Close(fd)
		err = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	}
	if err == nil {
		err = ll.LandlockRestrictSelf(fd, flags)
	}
	if err != nil {
		return fmt.Errorf("restricting the commands with Landlock: %w", err)
	}
	return nil
}
