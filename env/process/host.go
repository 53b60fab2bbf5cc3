package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/internal/assembly"
)

// host runs the servers of one stack as child processes.
type host struct {
	redis    string // Provider.RedisServer
	stackDir string // the stack's directory
	pin      []int  // the servers' CPUs; none if they are not pinned
}

func (h host) Prepare(inst *env.Instance, kind env.Kind, service *env.Service) (assembly.Runner, error) {
	inst.Dir = filepath.Join(h.stackDir, inst.Name)
	inst.File = filepath.Join(inst.Dir, string(kind)+".conf")
	u := &runner{inst: *inst, pin: h.pin, log: inst.Dir + ".log", command: assembly.Command(*inst, kind, service)}
	var err error
	switch {
	case service != nil:
		u.program, err = service.Program()
	case kind == env.KindLedger:
		u.program, err = env.FindProgram("mariadbd", "mariadb-server-core")
	default:
		u.program, err = findRedis(h.redis)
	}
	if err != nil {
		return nil, err
	}
	if service != nil && service.Script == "" {
		u.command[0], u.writeConfig = u.program, true
	}
	if err := os.Mkdir(inst.Dir, 0o700); err != nil {
		return nil, err
	}
	if kind != env.KindLedger && (service == nil || !service.Unprivileged) {
		return u, nil
	}
	if u.credential, err = unprivileged(); err != nil {
		return nil, fmt.Errorf("dropping privileges: %w", err)
	}
	if u.credential == nil {
		return u, nil
	}
	return u, os.Chown(inst.Dir, int(u.credential.Uid), int(u.credential.Gid))
}

// Close implements assembly.Host. Servers write only to the stack directory.
func (host) Close() error { return nil }

// runner is the process of one server.
type runner struct {
	inst        env.Instance
	command     []string
	program     string              // the executable that the command's script runs
	writeConfig bool                // write the configuration to a file instead of passing it to a script
	credential  *syscall.Credential // nil for the current user
	pin         []int
	log         string // beside the server's directory, because some servers need an empty one
}

func (u *runner) Start(_ context.Context, text string) (*assembly.Process, error) {
	log, err := os.OpenFile(u.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(u.command[0], u.command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = u.inst.Dir, log, log
	if u.writeConfig {
		if err := os.WriteFile(u.inst.File, []byte(text), 0o600); err != nil {
			return nil, err
		}
	} else {
		cmd.Env = append(os.Environ(), env.ConfigVariable+"="+text, assembly.ProgramVariable+"="+u.program)
	}
	exited, err := child.Start(cmd, child.Options{CPUs: u.pin, NewGroup: true, Credential: u.credential})
	if err != nil {
		return nil, err
	}
	pid := cmd.Process.Pid
	return &assembly.Process{
		PID: pid, Exited: exited,
		ExitReason: func() string { return "exited: " + cmd.ProcessState.String() },
		// The server's child processes get the signal too. Redis saves its data
		// in one, which would otherwise keep writing into the directory.
		Signal: func(s syscall.Signal) error { return syscall.Kill(-pid, s) },
	}, nil
}

// tailBytes is how much of a log is searched: Java writes long stack traces.
const tailBytes = 64 << 10

func (u *runner) Log() string {
	raw, _ := os.ReadFile(u.log)
	return string(raw[max(0, len(raw)-tailBytes):])
}

// unprivileged returns the user for a server that refuses to run as root; nil
// if we are not root.
func unprivileged() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, errUID := strconv.ParseUint(u.Uid, 10, 32)
	gid, errGID := strconv.ParseUint(u.Gid, 10, 32)
	if err := errors.Join(errUID, errGID); err != nil {
		return nil, fmt.Errorf("user nobody: %w", err)
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
}

// redisVariable names the program to run instead of redis-server.
const redisVariable = "LOCKCOST_REDIS_SERVER"

// findRedis returns the program to run as redis-server.
func findRedis(override string) (string, error) {
	override = cmp.Or(override, os.Getenv(redisVariable))
	if override == "" {
		return env.FindProgram("redis-server", "redis-server")
	}
	path, err := exec.LookPath(override)
	if err != nil {
		return "", fmt.Errorf("--redis-server or $%s: %w", redisVariable, err)
	}
	return filepath.Abs(path)
}
