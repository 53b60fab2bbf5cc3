package container

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/magiconair/properties"
	"github.com/testcontainers/testcontainers-go"
)

// Users of Testcontainers name a mirror of Docker Hub with a prefix for the names of images. The library adds it only
// when it creates a container, and to localhost/… too. So lockcost adds it instead, wherever it uses an image.

const prefixVariable = "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX"

// hubPrefix returns the user's prefix, or "". testcontainers.ReadConfig would also fix the setting of the reaper, which
// depends on the result.
func hubPrefix() string {
	home, _ := os.UserHomeDir()
	file, err := properties.LoadFile(filepath.Join(home, ".testcontainers.properties"), properties.UTF8)
	if err != nil {
		file = properties.NewProperties()
	}
	return cmp.Or(os.Getenv(prefixVariable), file.GetString("hub.image.name.prefix", ""))
}

// mirrored returns the name of an image with the user's prefix, unless it names its registry.
func mirrored(image string) string {
	host, _, hasHost := strings.Cut(image, "/")
	if hasHost && (host == "localhost" || strings.ContainsAny(host, ".:")) {
		return image
	}
	return path.Join(hubPrefix(), image)
}

// readConfigWithoutPrefix has the library read its settings, which it does only once, with a prefix that adds nothing.
func readConfigWithoutPrefix() {
	defer os.Setenv(prefixVariable, os.Getenv(prefixVariable))
	_ = os.Setenv(prefixVariable, ".")
	testcontainers.ReadConfig()
}
