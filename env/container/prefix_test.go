package container

import (
	"os"
	"path/filepath"
	"testing"
)

func TestMirrored(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv(prefixVariable, "")
	if got := mirrored("redis:7.2"); got != "redis:7.2" {
		t.Errorf("got %s without a prefix", got)
	}
	settings := []byte("hub.image.name.prefix=mirror.example/hub/\n")
	if err := os.WriteFile(filepath.Join(home, ".testcontainers.properties"), settings, 0o600); err != nil {
		t.Fatal(err)
	}
	for image, want := range map[string]string{
		"redis:7.2":                   "mirror.example/hub/redis:7.2",
		"valkey/valkey:8":             "mirror.example/hub/valkey/valkey:8",
		"localhost/lockcost:bookworm": "localhost/lockcost:bookworm",
		"images.example/etcd:3":       "images.example/etcd:3",
	} {
		if got := mirrored(image); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
