package main

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/placement"
)

// runWithServers runs a command with the servers' addresses in its environment. It
// returns the exit status as a shell does: 128 plus the signal's number if a
// signal ended the command.
func runWithServers(stack *env.Stack, command []string, stdout, stderr io.Writer) (status int, err error) {
	// While the command runs, it decides what a signal does. SIGPIPE must not
	// be ignored here, because the command would inherit that.
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer signal.Stop(signals)

	c := exec.Command(command[0], command[1:]...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, stdout, stderr
	c.Env = environment(stack)
	ended, err := child.Start(c, child.Options{})
	if err != nil {
		return exitFailed, err
	}
	for {
		select {
		case s := <-signals:
			if s != syscall.SIGPIPE && (s != syscall.SIGINT || !inForeground()) {
				_ = c.Process.Signal(s)
			}
		case <-ended:
			wait := c.ProcessState.Sys().(syscall.WaitStatus)
			if wait.Signaled() {
				return 128 + int(wait.Signal()), nil
			}
			return wait.ExitStatus(), nil
		}
	}
}

// environment returns this process's environment with the servers' addresses.
// They replace any earlier ones.
func environment(stack *env.Stack) []string {
	set := variables(stack)
	all := slices.DeleteFunc(placement.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		_, owned := set[name]
		return owned
	})
	for name, value := range set {
		if value != "" {
			all = append(all, name+"="+value)
		}
	}
	return all
}

// inForeground reports whether this process is in the terminal's foreground process group.
// Ctrl-C then reaches the command directly and must not be forwarded.
func inForeground() bool {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer terminal.Close()
	group, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && group == unix.Getpgrp()
}
