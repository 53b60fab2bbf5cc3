package container

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"lockcost/env"
	"lockcost/env/internal/assembly"
	"lockcost/env/poll"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
)

const (
	// reconnectDelay is the pause before we ask the engine again after it closed a
	// connection.
	reconnectDelay = 500 * time.Millisecond
	// logLines is how many lines are searched for the reason why a server
	// ended. A Java stack trace may follow that line.
	logLines   = 100
	logTimeout = 5 * time.Second
	// exitProgramMissing is a script's exit status if the image lacks a program.
	// The script's last line names the program.
	exitProgramMissing = 96
)

// runner is the container of one server.
type runner struct {
	host                *host
	name, image, volume string
	command             []string
	configPath          string // where to copy the configuration; "" if a script writes it

	id string // the container's ID; "" before the first start
}

func (u *runner) Start(ctx context.Context, text string) (*assembly.Process, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	// Ignore cancellation from here on: a container created afterwards would leak.
	ctx, cancel := withCallTimeout(context.WithoutCancel(ctx))
	defer cancel()
	proc, err := u.start(ctx, text)
	return proc, causeOr(ctx, err)
}

func (u *runner) start(ctx context.Context, text string) (*assembly.Process, error) {
	cli := u.host.cli
	if u.id == "" {
		c, err := u.host.tc.CreateContainer(ctx, u.request(text))
		if err != nil {
			return nil, fmt.Errorf("creating a container from %s: %w", u.image, err)
		}
		u.id = c.GetContainerID()
	}
	if _, err := cli.ContainerStart(ctx, u.id, client.ContainerStartOptions{}); err != nil {
		if u.configPath != "" && strings.Contains(err.Error(), `exec: "`+u.command[0]+`"`) {
			return nil, fmt.Errorf("no %s in image %s", u.command[0], u.image)
		}
		return nil, fmt.Errorf("starting a container of %s: %w", u.image, err)
	}
	found, err := cli.ContainerInspect(ctx, u.id, client.ContainerInspectOptions{})
	if err != nil {
		return nil, err
	}
	exited := make(chan struct{})
	status := int64(0)
	go func() {
		defer close(exited)
		status = u.wait()
	}()
	proc := &assembly.Process{
		Container: u.id, Exited: exited, Signal: u.signals(),
		ExitReason: func() string { return u.exitReason(status) },
	}
	if state := found.Container.State; state != nil && state.Running {
		// If the engine runs in a VM, the PID belongs to no process on this machine, or to an unrelated one.
		if groups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", state.Pid)); bytes.Contains(groups, []byte(u.id)) {
			proc.PID = state.Pid
		}
	}
	return proc, nil
}

// request describes the server's container. It keeps the image's settings,
// except for the command.
func (u *runner) request(text string) testcontainers.ContainerRequest {
	r := testcontainers.ContainerRequest{
		Image: u.image, Name: u.name, Entrypoint: u.command, Labels: u.host.labels(),
		HostConfigModifier: func(c *container.HostConfig) { u.host.configure(c, u.volume) },
		// If the engine has no default network, testcontainers would attach
		// another one. That is impossible in the host's network.
		EndpointSettingsModifier: func(networks map[string]*network.EndpointSettings) { clear(networks) },
		ConfigModifier: func(c *container.Config) {
			c.User = "0"
			c.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}} // no health check may run beside the server
		},
	}
	if u.configPath != "" {
		r.Files = []testcontainers.ContainerFile{{Reader: strings.NewReader(text), ContainerFilePath: u.configPath,
			FileMode: 0o644}}
	} else {
		r.Env = map[string]string{env.ConfigVariable: text}
	}
	return r
}

// wait returns the container's exit status when it has exited.
func (u *runner) wait() int64 {
	for {
		w := u.host.cli.ContainerWait(u.host.ctx, u.id,
			client.ContainerWaitOptions{Condition: container.WaitConditionNotRunning})
		select {
		case r := <-w.Result:
			return r.StatusCode
		case err := <-w.Error:
			if errdefs.IsNotFound(err) {
				return 0
			}
		}
		if poll.Sleep(u.host.ctx, reconnectDelay) != nil {
			return 0
		}
	}
}

func (u *runner) exitReason(status int64) string {
	if status == exitProgramMissing {
		lines := strings.Split(strings.TrimSpace(u.Log()), "\n")
		return fmt.Sprintf("cannot run: no %s in image %s", lines[len(lines)-1], u.image)
	}
	return fmt.Sprintf("exited: exit status %d (image %s)", status, u.image)
}

// signals returns the Signal function of a running container. It tracks the paused state
// because Docker rejects a second pause.
func (u *runner) signals() func(syscall.Signal) error {
	var paused atomic.Bool
	return func(s syscall.Signal) error {
		ctx, cancel := context.WithTimeout(u.host.ctx, callTimeout)
		defer cancel()
		var err error
		switch cli := u.host.cli; {
		case s == syscall.SIGKILL:
			_, err = cli.ContainerKill(ctx, u.id, client.ContainerKillOptions{Signal: "SIGKILL"})
			// A paused container exits only when it is resumed, and not every engine resumes it on a kill. The
			// server does no more work, because the kill signal arrives first.
			_, _ = cli.ContainerUnpause(ctx, u.id, client.ContainerUnpauseOptions{})
		case s == syscall.SIGTERM:
			_, err = cli.ContainerKill(ctx, u.id, client.ContainerKillOptions{Signal: "SIGTERM"})
		case s == syscall.SIGSTOP && !paused.Swap(true):
			_, err = cli.ContainerPause(ctx, u.id, client.ContainerPauseOptions{})
		case s == syscall.SIGCONT && paused.Swap(false):
			_, err = cli.ContainerUnpause(ctx, u.id, client.ContainerUnpauseOptions{})
		}
		if err != nil && (s == syscall.SIGSTOP || s == syscall.SIGCONT) {
			paused.Store(s == syscall.SIGCONT) // restore the state, so that the signal can be retried
		}
		return err
	}
}

func (u *runner) Log() string {
	if u.id == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), logTimeout)
	defer cancel()
	r, err := u.host.cli.ContainerLogs(ctx, u.id, client.ContainerLogsOptions{
		ShowStdout: true, ShowStderr: true, Tail: strconv.Itoa(logLines),
	})
	if err != nil {
		return ""
	}
	defer r.Close()
	var log bytes.Buffer
	_, _ = stdcopy.StdCopy(&log, &log, r) // keep what has arrived
	return log.String()
}

// asNobody is a script that creates the directory $0, gives it to the user nobody, and runs its arguments as that
// user. An image has either the GNU coreutils or BusyBox, and neither command stays between the engine and the server.
// At a restart, $0 could be a link that the server has left, so chown must not follow it.
const asNobody = `mkdir -p "$0" && chown -h nobody "$0" && cd "$0" || exit
PATH=$PATH:/usr/sbin
if chroot --version >/dev/null 2>&1; then exec chroot --userspec=nobody --skip-chdir / "$@"; fi
exec su -s /bin/sh -c 'exec "$0" "$@"' -- nobody "$@"`

// Prepare implements assembly.Host. The paths are inside the container.
func (h *host) Prepare(inst *env.Instance, kind env.Kind, service *env.ServerKind) (assembly.Runner, error) {
	u := &runner{host: h, name: filepath.Base(h.stackDir) + "-" + inst.Name, image: h.image(kind, service),
		volume: volume(kind, service)}
	inst.Dir = u.volume + "/" + u.name
	inst.File = inst.Dir + "/server.conf"
	if service != nil && service.Script == "" { // without a script, the file must be copied into the container
		// The file is outside the volume, because not every engine copies files into a volume before
		// the start.
		inst.File = "/etc/lockcost/" + u.name + ".conf"
		u.configPath = inst.File
	}
	u.command = assembly.Command(*inst, kind, service)
	if u.configPath == "" { // the image of a service without a script may have no shell
		u.command = append([]string{"/bin/sh", "-c", asNobody, inst.Dir}, u.command...)
	}
	return u, nil
}

// volume returns the directory of the server's data. If the official image
// declares a volume, we use the same directory; otherwise Docker would create a
// second volume.
func volume(k env.Kind, service *env.ServerKind) string {
	switch {
	case service != nil:
		return service.Volume
	case k == env.KindLedger:
		return "/var/lib/mysql"
	}
	return "/data"
}
