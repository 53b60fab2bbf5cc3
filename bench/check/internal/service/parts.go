package service

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	ps "github.com/shirou/gopsutil/v4/process"

	"lockcost/bench/check/internal/trace"
)

// parts are the processes of an instance, such as the two of "worker & server", with their command lines.
type parts map[*ps.Process]string

func alive(p *ps.Process) bool {
	status, err := p.Status()
	return err == nil && !slices.Contains(status, ps.Zombie)
}

func (p *process) parts() parts {
	all := parts{}
	for _, pid := range append(p.family()[1:], p.cmd.Process.Pid) {
		if part, err := ps.NewProcess(int32(pid)); err == nil && alive(part) {
			all[part], _ = part.Cmdline()
		}
	}
	return all
}

// CountParts notes the processes of an instance that is ready. From then on, it has died if it has fewer processes than
// it has ever had when it was ready. Their number is all that counts, because a server may replace its workers.
//
// A process that has exited since the last call is taken for a helper, such as a compiler. CountParts then returns
// true, and the caller must verify that the instance still works, or else call BlameHelper.
func (in *Instance) CountParts() (helperEnded bool) {
	if !in.process.running() {
		return false
	}
	in.startup.over.Store(true)
	now := in.process.parts()
	if helperEnded = len(now) < in.fewestParts && in.parts != nil; helperEnded {
		in.helper = cmp.Or(in.lost, cmp.Or(in.parts.exited()...))
	}
	if in.parts, in.lost = now, ""; in.fewestParts == 0 || len(now) < in.fewestParts {
		in.fewestParts = len(now)
	}
	return helperEnded
}

// BlameHelper makes an instance that does not work count as dead, if it has lost a process that was taken for a helper.
// It reports whether there was one.
func (in *Instance) BlameHelper() bool {
	if in.helper == "" {
		return false
	}
	in.lost, in.fewestParts = in.helper, 0
	return true
}

var directory = regexp.MustCompile(`\B/\S*/`)

// exited returns the beginning of the command line of each process that has exited, without the directories of its
// absolute paths.
func (all parts) exited() (commands []string) {
	for part, command := range all {
		if !alive(part) {
			command = trace.Printable(directory.ReplaceAllString(strings.TrimSpace(command), ""))
			commands = append(commands, fmt.Sprintf("%.60s", cmp.Or(command, "unknown")))
		}
	}
	slices.Sort(commands)
	return commands
}

// NameExits adds the processes that a ready instance has lost to the output of an *OutputError. It returns err.
func (s *Deployment) NameExits(err error) error {
	failed, ok := errors.AsType[*OutputError](err)
	for _, in := range []*Instance{s.A, s.B} {
		command := cmp.Or(in.lost, in.helper)
		if ok && command != "" && !strings.Contains(failed.Message, command) {
			failed.addOutput(fmt.Sprintf("A process of instance %s has exited (%s).", in.Name, command))
		}
	}
	return err
}

// lostPart returns the command line of a process that has exited and has not been replaced, or "" if there is none.
func (in *Instance) lostPart() string {
	const replacement = 300 * time.Millisecond // for a server to start another worker
	if command := cmp.Or(in.parts.exited()...); in.lost == "" && command != "" {
		time.Sleep(replacement)
		if in.parts = in.process.parts(); len(in.parts) < in.fewestParts {
			in.lost = command
		}
	}
	return in.lost
}

// Death says how an instance has died by itself. It returns "" if the instance is running, or if lockcost has killed
// it.
func (in *Instance) Death() string {
	switch {
	case in.process == nil || in.Running():
		return ""
	case in.process.running():
		return fmt.Sprintf("a process of instance %s has exited (%s)", in.Name, in.lost)
	}
	return fmt.Sprintf("instance %s has exited (%v)", in.Name, in.process.cmd.ProcessState)
}
