//go:build unix && (!linux || portable)

package child

import "syscall"

// diesWithParent is false because only Linux has a parent-death signal.
const diesWithParent = false

func attributes(o Options) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: o.NewGroup, Credential: o.Credential}
}
