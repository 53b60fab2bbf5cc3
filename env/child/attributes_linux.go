package child

import "syscall"

// diesWithParent tells whether the kernel ends a child when we end.
const diesWithParent = true

// attributes make the kernel kill the child when we end. This stops working if
// the program changes its own user, so start it as the right user.
func attributes(o Options) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: o.NewGroup, Pdeathsig: syscall.SIGKILL, Credential: o.Credential}
}
