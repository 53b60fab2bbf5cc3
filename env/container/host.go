package container

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"lockcost/env"
	"lockcost/env/internal/assembly"
	"lockcost/env/placement"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
)

const (
	// callTimeout limits one call to the engine.
	callTimeout = 30 * time.Second
	// closeTimeout limits the removal of a stack.
	closeTimeout = time.Minute
)

// host runs the servers of one stack in containers.
type host struct {
	cli      *client.Client
	tc       *testcontainers.DockerProvider
	stackDir string // the stack's, with its lock file
	image    func(env.Kind, *env.Service) string
	pin      []int
	remote   *atomic.Bool // set if the containers do not run on this machine or in its network

	ctx    context.Context // until the stack is closed
	cancel context.CancelFunc
}

// asNobody chowns a directory to nobody and drops privileges.
const asNobody = `mkdir -p "$0" && chown nobody "$0" && exec setpriv --reuid=nobody --regid=nogroup --clear-groups "$@"`

// Prepare implements assembly.Host. The paths are inside the container.
func (h *host) Prepare(inst *env.Instance, kind env.Kind, service *env.Service) (assembly.Runner, error) {
	u := &runner{host: h, name: filepath.Base(h.stackDir) + "-" + inst.Name, image: h.image(kind, service),
		volume: volume(kind, service)}
	inst.Dir = u.volume + "/" + u.name
	inst.File = inst.Dir + "/server.conf"
	if service != nil && service.Script == "" { // no script runs there that could write the file
		inst.File = "/etc/lockcost/" + u.name + ".conf" // not every engine copies files into a volume before the start
		u.configPath = inst.File
	}
	u.command = assembly.Command(*inst, kind, service)
	if service != nil && service.Unprivileged {
		u.command = append([]string{"/bin/sh", "-c", asNobody, inst.Dir}, u.command...)
	}
	return u, nil
}

// volume returns the directory of the server's data. If the official image
// declares a volume, we use the same directory; otherwise Docker would create a
// second volume.
func volume(k env.Kind, service *env.Service) string {
	switch {
	case service != nil:
		return service.Volume
	case k == env.KindLedger:
		return "/var/lib/mysql"
	}
	return "/data"
}

// Close implements assembly.Host. It removes the containers and their volumes.
func (h *host) Close() error {
	h.cancel()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return errors.Join(remove(ctx, h.cli, h.stackDir), h.cli.Close())
}

// labels identify the stack that owns a container or volume.
func (h *host) labels() map[string]string {
	l := testcontainers.GenericLabels() // the reaper's
	l[labelDir] = h.stackDir
	return l
}

// configure sets the volume, the CPUs and the network of a container.
func (h *host) configure(c *container.HostConfig, volume string) {
	c.Mounts = []mount.Mount{{
		// Do not store data in the image's layers, which may be slow and not
		// durable.
		Type:          mount.TypeVolume,
		Target:        volume,
		VolumeOptions: &mount.VolumeOptions{NoCopy: true, Labels: h.labels()},
	}}
	c.CpusetCpus = placement.Format(h.pin)
	c.NetworkMode = "host"
	c.PortBindings = nil // the image's ports need no mapping in the host's network
}

// localPID returns pid if it is a process on this machine and in that
// container. Otherwise the engine runs on another machine, and it returns 0.
func (h *host) localPID(pid int, container string) int {
	groups, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup")
	if err != nil || !bytes.Contains(groups, []byte(container)) {
		h.remote.Store(true)
		return 0
	}
	if inOtherNetns(pid) {
		h.remote.Store(true)
	}
	return pid
}

// inOtherNetns reports whether a process is in a different network namespace, as the
// "host" network of a rootless engine is.
func inOtherNetns(pid int) bool {
	self, err := os.Readlink("/proc/self/ns/net")
	other, otherErr := os.Readlink("/proc/" + strconv.Itoa(pid) + "/ns/net")
	return err == nil && otherErr == nil && self != other
}
