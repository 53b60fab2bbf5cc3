package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/log"

	"lockcost/env/spelling"
)

const (
	// pingTimeout limits the wait for an engine's first answer.
	pingTimeout = 5 * time.Second
	// callTimeout limits one call to the engine.
	callTimeout = 30 * time.Second
)

// UnavailableError means that no usable Docker engine was found.
type UnavailableError struct{ Reason string }

func (e *UnavailableError) Error() string { return "no usable Docker engine: " + e.Reason }

// findEngine returns a client of the engine at $DOCKER_HOST, or else of the first
// engine that answers on one of the usual sockets. Its error is an
// *UnavailableError, unless ctx has ended.
func findEngine(ctx context.Context) (*client.Client, error) {
	if host := os.Getenv(client.EnvOverrideHost); host != "" {
		return connect(ctx, host)
	}
	var first error
	for _, socket := range sockets() {
		if _, err := os.Stat(socket); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		cli, err := connect(ctx, "unix://"+socket)
		if err == nil {
			return cli, nil
		}
		first = cmp.Or(first, err)
	}
	if first == nil {
		first = &UnavailableError{Reason: "no socket found (" + sockets()[0] +
			"): install Docker, or set DOCKER_HOST"}
	}
	return nil, first
}

// sockets lists where testcontainers looks for engines: the system's socket
// first, then the user's.
func sockets() []string {
	list := []string{"/var/run/docker.sock"}
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" {
		list = append(list, filepath.Join(dir, "docker.sock"))
	}
	if home, err := os.UserHomeDir(); err == nil {
		list = append(list, filepath.Join(home, ".docker", "run", "docker.sock"),
			filepath.Join(home, ".docker", "desktop", "docker.sock"))
	}
	return append(list, filepath.Join("/run/user", strconv.Itoa(os.Getuid()), "docker.sock"))
}

// connect checks that the engine at host answers and runs on this machine.
func connect(ctx context.Context, host string) (*client.Client, error) {
	if err := checkLocal(host); err != nil {
		return nil, err
	}
	cli, err := client.New(client.FromEnv, client.WithHost(host))
	if err != nil {
		return nil, &UnavailableError{Reason: fmt.Sprintf("%s: %v", host, err)}
	}
	pingCtx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err = cli.Ping(pingCtx, client.PingOptions{}); err == nil {
		return cli, nil
	}
	_ = cli.Close()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("looking for a Docker engine: %w", context.Cause(ctx))
	}
	advice := "start Docker, or set DOCKER_HOST"
	if strings.Contains(err.Error(), "permission denied") { // the client does not wrap the system's error here
		advice = "run as root or join its group (usermod -aG docker NAME, then log in again)"
	}
	return nil, &UnavailableError{Reason: fmt.Sprintf("%s does not answer (%v): %s", host, err, advice)}
}

// withCallTimeout adds the timeout for one call to the engine.
func withCallTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, callTimeout, fmt.Errorf("the Docker engine has not answered for %v", callTimeout))
}

// causeOr returns the cause of ctx if err is due to its cancellation, or else err.
func causeOr(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// checkLocal refuses an engine on another machine, because we could not reach its
// servers' ports on loopback.
func checkLocal(host string) error {
	u, err := client.ParseHostURL(host)
	if err != nil {
		return &UnavailableError{Reason: fmt.Sprintf("DOCKER_HOST: %v", err)}
	}
	if u.Scheme == "unix" || spelling.Loopback(u.Hostname()) {
		return nil
	}
	return &UnavailableError{Reason: fmt.Sprintf(
		"DOCKER_HOST=%s is another machine, and the servers must be on this one: unset it, or run lockcost there", host)}
}

// nopLogger stops testcontainers from printing. We report progress ourselves.
var nopLogger = log.NewNoopLogger()

// newDockerProvider returns testcontainers' client for the same engine as cli.
func newDockerProvider(cli *client.Client) (*testcontainers.DockerProvider, error) {
	p, err := testcontainers.ProviderDocker.GetProvider(testcontainers.WithLogger(nopLogger))
	if err != nil {
		return nil, fmt.Errorf("testcontainers: %w", err)
	}
	d, ok := p.(*testcontainers.DockerProvider)
	if !ok {
		return nil, fmt.Errorf("testcontainers: its provider is a %T", p)
	}
	own := d.Client()
	d.SetClient(cli) // use the engine that we checked, whatever testcontainers' settings say
	return d, own.Close()
}
