package container

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"lockcost/env"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
)

// The default images.
const (
	DefaultRedisImage  = "redis:7.2"
	DefaultLedgerImage = "mysql:8.4"
)

// The environment variables that choose other images.
const (
	RedisImageVariable  = "LOCKCOST_REDIS_IMAGE"
	LedgerImageVariable = "LOCKCOST_LEDGER_IMAGE"
)

// MissingImageError means that an image is not on this machine and cannot be
// pulled.
type MissingImageError struct {
	Image  string
	Reason string // the short reason given by the engine or the registry
}

func (e *MissingImageError) Error() string {
	const local = "localhost/lockcost:bookworm"
	if strings.HasPrefix(e.Image, "localhost/") {
		return fmt.Sprintf("image %s not found: build it with env/container/image/build in the source tree", e.Image)
	}
	return fmt.Sprintf("image %s cannot be pulled (%s): env/container/image/build makes %[3]s from Debian packages; "+
		"then pass --image redis=%[3]s, and likewise for ledger, etcd and zookeeper; "+
		"for postgres, build with --packages postgresql and another --tag", e.Image, e.Reason, local)
}

func (p Backend) image(k env.Kind, service *env.ServerKind) string {
	switch {
	case service != nil:
		return mirrored(cmp.Or(p.ServiceImages[service.Name], os.Getenv(service.Variable("_IMAGE")), service.Image))
	case k == env.KindLedger:
		return mirrored(cmp.Or(p.LedgerImage, os.Getenv(LedgerImageVariable), DefaultLedgerImage))
	}
	return mirrored(cmp.Or(p.RedisImage, os.Getenv(RedisImageVariable), DefaultRedisImage))
}

// images returns the images that spec needs, without duplicates.
func (p Backend) images(spec env.Spec) (list []string) {
	if !spec.NoRedis || spec.RedlockNodes > 0 {
		list = append(list, p.image(env.KindRedis, nil))
	}
	if spec.Ledger {
		list = append(list, p.image(env.KindLedger, spec.LedgerService))
	}
	for _, service := range spec.Services.Enabled() {
		list = append(list, p.image("", service))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// note describes the engine and the images in one sentence.
func (p Backend) note(ctx context.Context, cli *client.Client, spec env.Spec) string {
	engine, _ := cli.ServerVersion(ctx, client.ServerVersionOptions{})
	var from []string
	for _, image := range p.images(spec) {
		if found, err := inspect(ctx, cli, image); err == nil {
			image += fmt.Sprintf(" (%.19s)", found.ID)
		}
		from = append(from, image)
	}
	return fmt.Sprintf("The servers run in containers of Docker %s, on the host's network, from %s.",
		engine.Version, strings.Join(from, " and "))
}

// ensure pulls an image if it is missing, and checks that the engine's machine
// can run it.
func (p Backend) ensure(ctx context.Context, cli *client.Client, image string) error {
	found, err := inspect(ctx, cli, image)
	if errdefs.IsNotFound(err) {
		p.progress("pulling " + image)
		if err := pull(ctx, cli, image); err != nil {
			return err
		}
		found, err = inspect(ctx, cli, image)
	}
	if err != nil {
		return fmt.Errorf("image %s: %w", image, err)
	}
	ctx, cancel := withCallTimeout(ctx)
	defer cancel()
	engine, err := cli.ServerVersion(ctx, client.ServerVersionOptions{})
	if err != nil {
		return fmt.Errorf("asking the engine for its platform: %w", causeOr(ctx, err))
	}
	if found.Os != engine.Os || found.Architecture != engine.Arch {
		return fmt.Errorf("image %s is for %s/%s, and this engine runs %[4]s/%[5]s: docker pull --platform %[4]s/%[5]s "+
			"%[1]s, or choose another image",
			image, found.Os, found.Architecture, engine.Os, engine.Arch)
	}
	return nil
}

func inspect(ctx context.Context, cli *client.Client, image string) (client.ImageInspectResult, error) {
	ctx, cancel := withCallTimeout(ctx)
	defer cancel()
	found, err := cli.ImageInspect(ctx, image)
	return found, causeOr(ctx, err)
}

// pull pulls an image with the user's credentials for the registry.
func pull(ctx context.Context, cli *client.Client, image string) error {
	auth := ""
	if _, config, err := testcontainers.DockerImageAuth(ctx, image); err == nil {
		if auth, err = authconfig.Encode(config); err != nil {
			return fmt.Errorf("image %s: the registry's credentials: %w", image, err)
		}
	}
	err := download(ctx, cli, image, auth)
	if ctx.Err() != nil {
		return fmt.Errorf("pulling %s: %w", image, context.Cause(ctx))
	}
	if err != nil {
		return &MissingImageError{Image: image, Reason: strings.TrimPrefix(err.Error(), "Error response from daemon: ")}
	}
	return nil
}

// download pulls an image and waits until it is complete.
func download(ctx context.Context, cli *client.Client, image, auth string) error {
	r, err := cli.ImagePull(ctx, image, client.ImagePullOptions{RegistryAuth: auth})
	if err != nil {
		return err
	}
	return r.Wait(ctx)
}
