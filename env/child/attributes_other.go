//go:build unix && !linux

package child

import "syscall"

// diesWithParent tells whether the kernel ends a child when we end. This system
// has no signal for that.
const diesWithParent = false

func attributes(o Options) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: o.NewGroup, Credential: o.Credential}
}
