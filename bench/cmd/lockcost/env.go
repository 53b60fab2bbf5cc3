package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/redact"
	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/placement"
	"lockcost/env/programs"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

type envFlags struct {
	output
	serverFlags
	spec       env.Spec
	replicaRTT time.Duration
}

func newEnv() *cobra.Command {
	f := &envFlags{}
	c := &cobra.Command{
		Use:   "env [flags] [-- COMMAND ARGUMENT...]",
		Short: "Start servers and run a command against them",
		Long: `Env starts a replicated Redis with Sentinel, a SQL database (the ledger) and, on request, other lock
services. It runs the command with their addresses in environment variables such as LOCKCOST_REDIS
and LOCKCOST_LEDGER. Then it stops the servers and exits with the command's status.

Without a command, env prints the variables and waits for Ctrl-C.`,
		Example: `  lockcost env -- bash                  # a shell; exit stops the servers
  lockcost env -- lockcost run          # run reads the variables
  lockcost env --replica-rtt 1ms -- sh -c 'redis-cli -u redis://$LOCKCOST_REDIS'
  lockcost env --topology cluster -- sh -c 'redis-cli -c -u redis://$LOCKCOST_REDIS'
  lockcost env --nodes redlock=5,etcd=3`,
		RunE: f.run,
	}
	f.output.flags(c)
	group(c, groupStarted, func(set *pflag.FlagSet) {
		f.envFlag(set)
		rttFlag(set, results.ReplicaRTT, &f.replicaRTT)
		f.stackFlags(set, &f.spec.Durability, func(*lock.Service) int { return 0 })
	})
	return c
}

// maxRTT is the highest --replica-rtt.
const maxRTT = time.Second

func (f *envFlags) check(c *cobra.Command, command []string) error {
	if err := f.serverFlags.check(); err != nil {
		return err
	}
	f.spec = env.Spec{
		Topology: f.topology, Replicas: f.replicas, Sentinels: f.sentinels, Ledger: f.ledgerEngine != noLedger,
		RedlockNodes: f.nodes[workloads.RedlockNodes.Name], Services: env.Services{},
		Durability: f.spec.Durability, Delays: f.replicaRTT > 0, Pin: placement.Current().Pin(),
	}
	if err := cmp.Or(
		experiment.ErrorIf(f.replicaRTT < 0 || f.replicaRTT > maxRTT, "--replica-rtt %v: must be from 0 to %v",
			f.replicaRTT, maxRTT),
		experiment.ErrorIf(f.replicaRTT > 0 && f.spec.Replicas == 0, "--replica-rtt needs a replica, but --replicas is 0"),
	); err != nil {
		return err
	}
	for _, s := range workloads.Services() {
		f.spec.Services[s.ServerKind] = f.nodes[s.Name]
		if err := s.CheckCount(f.nodes[s.Name]); err != nil {
			return fmt.Errorf("--nodes: %w", err)
		}
	}
	if err := (env.Spec{RedlockNodes: f.spec.RedlockNodes}).Check(); err != nil {
		return fmt.Errorf("--nodes: %w", err)
	}
	if len(command) == 0 {
		return nil
	}
	if c.ArgsLenAtDash() != 0 {
		return fmt.Errorf("unknown argument %q: a command comes after --", command[0])
	}
	if c.Flags().Changed("format") {
		return errors.New("--format: env prints nothing when it runs a command")
	}
	f.processes.Tools = programs.Mentioned(command...)
	if _, fetchable := programs.Tool(command[0]); fetchable {
		return nil
	}
	_, err := exec.LookPath(command[0])
	return err
}

func (f *envFlags) run(c *cobra.Command, command []string) error {
	if err := f.check(c, command); err != nil {
		return usage(err)
	}
	ctx, stderr := c.Context(), c.ErrOrStderr()
	stack, err := f.start(ctx, stderr)
	if err != nil {
		return err
	}
	if len(command) > 0 {
		status, err := runWithServers(stack, command, c.OutOrStdout(), redact.Unwrap(stderr))
		if err = errors.Join(err, stack.Close()); status == exitOK && err == nil {
			return nil
		}
		return &statusError{max(status, exitFailed), err}
	}
	err = f.printStack(c, stack)
	if err == nil {
		if !f.quiet {
			fmt.Fprintln(stderr, "Ready. Ctrl-C stops the servers.")
		}
		<-ctx.Done()
	}
	return errors.Join(err, stack.Close())
}

// start starts the servers and applies --replica-rtt.
func (f *envFlags) start(ctx context.Context, stderr io.Writer) (*env.Stack, error) {
	progress := newProgress(stderr, f.quiet)
	defer progress.close()
	progress.show(experiment.Progress{Step: "starting the servers"})
	stack, err := f.backend(progress.show).Start(ctx, f.spec)
	if err != nil {
		return nil, err
	}
	if f.replicaRTT > 0 {
		err = stack.Delayer.Set(ctx, f.replicaRTT, 0)
		stack.Redis.NATMap = stack.Delayer.NATMap()
	}
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return nil, errors.Join(err, stack.Close())
	}
	return stack, nil
}

// variables returns the LOCKCOST_* variables that describe the stack. A variable is empty
// if the stack has no such server.
func variables(s *env.Stack) map[string]string {
	set := s.Variables()
	set["LOCKCOST_SERVER_CPUS"] = placement.Format(s.Pinned)
	for _, service := range workloads.Services() {
		set[service.Variable("")] = strings.Join(service.Addresses(s.Services[service.Name]), ",")
	}
	return set
}

// server is a server in the JSON of `lockcost env`.
type server struct {
	Name      string `json:"name"`
	Address   string `json:"address"`
	PID       int    `json:"pid,omitempty"`
	Container string `json:"container,omitempty"`
}

// printStack prints the variables for a shell, with the servers as comments, or
// both as JSON.
func (f *envFlags) printStack(c *cobra.Command, s *env.Stack) error {
	set := variables(s)
	maps.DeleteFunc(set, func(_, value string) bool { return value == "" })
	var servers []server
	var shell strings.Builder
	for _, n := range s.Nodes {
		servers = append(servers, server{n.Name, n.Addr, n.PID, n.Container})
		where := fmt.Sprintf("process %d", n.PID)
		if n.Container != "" {
			where = fmt.Sprintf("container %.12s", n.Container)
		}
		fmt.Fprintf(&shell, "# %-13s  %-15s  %s\n", n.Name, n.Addr, where)
	}
	for _, name := range slices.Sorted(maps.Keys(set)) {
		fmt.Fprintf(&shell, "export %s='%s'\n", name, strings.ReplaceAll(set[name], "'", `'\''`))
	}
	return f.print(c, map[string]any{"environment": set, "servers": servers}, func(w io.Writer) error {
		_, err := io.WriteString(w, shell.String())
		return err
	})
}

// runWithServers runs a command with the servers' addresses in its environment. It
// returns the exit status as a shell does: 128 plus the signal's number if a
// signal ended the command.
func runWithServers(stack *env.Stack, command []string, stdout, stderr io.Writer) (status int, err error) {
	// Catch signals while the command runs, so that the command decides how to react to them. SIGPIPE is caught
	// instead of ignored, because the command would inherit an ignored signal.
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, append(stopSignals(), syscall.SIGPIPE)...)
	defer signal.Stop(signals)

	program := command[0]
	if tool, fetchable := programs.Tool(program); fetchable { // it may not be on our PATH
		if program, err = tool.Find(); err != nil {
			return exitFailed, err
		}
	}
	c := exec.Command(program, command[1:]...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, stdout, stderr
	set := variables(stack)
	set["PATH"] = programs.Path()
	c.Env = env.WithVariables(placement.Environ(), set)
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
