package container

import (
	"context"
	"errors"
	"time"

	"lockcost/env"
	"lockcost/env/placement"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
)

// closeTimeout limits the removal of a stack.
const closeTimeout = time.Minute

// host runs the servers of one stack in containers.
type host struct {
	cli      *client.Client
	tc       *testcontainers.DockerProvider
	stackDir string // the stack's directory, which holds its lock file
	image    func(env.Kind, *env.ServerKind) string
	pin      []int

	ctx    context.Context // canceled when the stack is closed
	cancel context.CancelFunc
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
	l := testcontainers.GenericLabels() // the labels that testcontainers' reaper looks for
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
