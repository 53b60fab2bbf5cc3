package container

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/log"
)

const (
	// reaperPullTimeout limits the single attempt to pull the reaper's image, which is
	// small.
	reaperPullTimeout = 3 * time.Second
	reaperDisabled    = "TESTCONTAINERS_RYUK_DISABLED"
)

// reaperOnce is needed because testcontainers reads its settings only once per process.
var reaperOnce sync.Once

// configureReaper must run before anything else uses testcontainers. It silences testcontainers, and enables its
// reaper if the reaper's image is available. The reaper is a container that removes our containers soon after this
// process has died. If the image is unavailable, testcontainers would refuse to start any container. The reaper is
// then disabled, and the next start removes leftover containers instead (see prune).
func configureReaper(ctx context.Context, cli *client.Client) {
	reaperOnce.Do(func() {
		log.SetDefault(nopLogger)
		defer readConfigWithoutPrefix()
		if os.Getenv(reaperDisabled) == "true" { // no other value disables it
			return
		}
		//nolint:staticcheck // only this constant has the name of the image that testcontainers will use
		image := testcontainers.ReaperDefaultImage
		ctx, cancel := context.WithTimeout(ctx, reaperPullTimeout)
		defer cancel()
		// A user with a mirror wants no pull from Docker Hub.
		_, err := cli.ImageInspect(ctx, image)
		if err != nil && (hubPrefix() != "" || download(ctx, cli, image, "") != nil) {
			_ = os.Setenv(reaperDisabled, "true")
		}
	})
}
