package container

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"lockcost/env/internal/assembly"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"
)

// labelDir labels a stack's containers and volumes with the stack's directory, whose lock
// file shows whether the driver is still running. Drivers that share an engine may not see
// each other's directories, so each prunes only the stacks whose directory it finds.
const labelDir = "lockcost.dir"

// stateDir returns the directory that holds the stack directories for the Docker engine at the given address. Each
// engine has its own, because prune can remove only the containers of the engine in use. It is in the user's cache
// directory so that it survives a reboot, as stopped containers do.
func stateDir(engine string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("no directory for lock files: %w", err)
	}
	if socket, ok := strings.CutPrefix(engine, "unix://"); ok {
		if real, err := filepath.EvalSymlinks(socket); err == nil {
			engine = real // /var/run is often a link to /run
		}
	}
	dir := filepath.Join(cache, "lockcost", "containers", strings.ReplaceAll(engine, "/", "-"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("no directory for lock files (set XDG_CACHE_HOME): %w", err)
	}
	return dir, nil
}

// prune removes the containers and volumes of stacks whose drivers have died,
// and returns the number of those stacks.
func prune(ctx context.Context, cli *client.Client, dir string, progress func(string)) (int, error) {
	ctx, cancel := withCallTimeout(ctx)
	defer cancel()
	var errs []error
	n := assembly.Prune(dir, func(stackDir string) error {
		progress(fmt.Sprintf("removing orphaned stack %s", filepath.Base(stackDir)))
		err := remove(ctx, cli, stackDir)
		errs = append(errs, causeOr(ctx, err))
		return err
	})
	return n, errors.Join(errs...)
}

const (
	removeAttempts = 10
	removeInterval = 300 * time.Millisecond
)

// remove removes everything that belongs to a stack. It tries again if the
// engine is still busy, for example with a container whose start was canceled.
func remove(ctx context.Context, cli *client.Client, stackDir string) error {
	for attempt := 1; ; attempt++ {
		err := tryRemove(ctx, cli, make(client.Filters).Add("label", labelDir+"="+stackDir))
		if err == nil || attempt == removeAttempts || ctx.Err() != nil {
			return err
		}
		time.Sleep(removeInterval)
	}
}

// tryRemove makes one attempt. It tolerates concurrent removal.
func tryRemove(ctx context.Context, cli *client.Client, filter client.Filters) error {
	containers, err := cli.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: filter})
	if err != nil {
		return fmt.Errorf("listing containers: %w", err)
	}
	errs := make([]error, len(containers.Items))
	var wg sync.WaitGroup
	for i, c := range containers.Items {
		wg.Go(func() {
			_, err := cli.ContainerRemove(ctx, c.ID, client.ContainerRemoveOptions{Force: true, RemoveVolumes: true})
			errs[i] = removeError("container", c.ID, err)
		})
	}
	wg.Wait()
	volumes, err := cli.VolumeList(ctx, client.VolumeListOptions{Filters: filter})
	errs = append(errs, err)
	for _, v := range volumes.Items {
		_, err := cli.VolumeRemove(ctx, v.Name, client.VolumeRemoveOptions{Force: true})
		errs = append(errs, removeError("volume", v.Name, err))
	}
	return errors.Join(errs...)
}

// removeError returns an error if something could not be removed and is still there.
func removeError(kind, name string, err error) error {
	if err == nil || errdefs.IsNotFound(err) || strings.Contains(err.Error(), "already in progress") {
		return nil
	}
	return fmt.Errorf("removing %s %.12s: %w", kind, name, err)
}
