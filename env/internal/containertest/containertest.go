// Package containertest starts stacks of real servers in containers for
// tests.
package containertest

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"testing"

	"lockcost/env"
	"lockcost/env/container"
	"lockcost/env/envtest"
)

// LocalImage is built by env/container/image/build. Tests use it unless the
// environment names other images.
const LocalImage = "localhost/lockcost:bookworm"

// Backend runs stacks from images that are already on this machine. services
// are the lock services besides Redis that the test starts.
func Backend(services ...*env.ServerKind) container.Backend {
	p := container.Backend{
		RedisImage:    cmp.Or(os.Getenv(container.RedisImageVariable), LocalImage),
		LedgerImage:   cmp.Or(os.Getenv(container.LedgerImageVariable), LocalImage),
		ServiceImages: map[string]string{},
	}
	for _, service := range services {
		p.ServiceImages[service.Name] = cmp.Or(os.Getenv(service.Variable("_IMAGE")), LocalImage)
	}
	return p
}

// Start starts a stack and closes it when the test ends. See SkipIfMissing for missing
// prerequisites.
func Start(t testing.TB, spec env.Spec) *env.Stack {
	t.Helper()
	return StartWith(t, Backend(spec.Services.Enabled()...), spec)
}

// StartWith is Start with another backend.
func StartWith(t testing.TB, p container.Backend, spec env.Spec) *env.Stack {
	t.Helper()
	envtest.Long(t)
	return envtest.StartWith(t, p, spec, SkipIfMissing)
}

// SkipIfMissing skips the test if err means that there is no usable Docker engine or no
// image. If CI is set and an engine runs, the test fails instead. It ignores all other errors.
func SkipIfMissing(t testing.TB, err error) {
	t.Helper()
	var missing *container.MissingImageError
	var unavailable *container.UnavailableError
	if !errors.As(err, &missing) && !errors.As(err, &unavailable) {
		return
	}
	// Look for the engine in the same way as the Makefile, so that a bug in our own search fails the
	// test instead of skipping it.
	if exec.Command("docker", "version").Run() != nil {
		t.Skip(err)
	}
	envtest.Missing(t, err)
}
