package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/env/envtest"
)

// composeFile runs the shop in the image that make image builds. The label tells the test which containers are its own.
const composeFile = `services:
  shop:
    extends:
      file: ${LOCKCOST_COMPOSE_FILE}
      service: instance
    image: localhost/lockcost:bookworm
    user: "65534"
    labels: [lockcost-test=DIR]
    volumes: [BIN/shop:/shop:ro]
    entrypoint: [/shop, conditional]
`

// The payment shows that a container trusts the certificate, and the finding that it gets SIGKILL.
func TestRun_Compose(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	if exec.Command("docker", "version").Run() != nil {
		t.Skip("no Docker engine is running")
	}
	compose := "docker compose"
	if exec.Command("docker", "compose", "version").Run() != nil {
		compose = "docker-compose"
	}
	if exec.Command("sh", "-c", compose+" version && docker image inspect localhost/lockcost:bookworm").Run() != nil {
		envtest.Missing(t, "Docker Compose is not installed, or make image has not been run")
	}
	p, dir := shop(t, "", "race", "holder-killed/charged-twice"), t.TempDir()
	file := filepath.Join(dir, "compose.yaml")
	text := strings.NewReplacer("DIR", dir, "BIN", binDir).Replace(composeFile)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p.Start = compose + " -f " + file + " up"
	expect(t, p, "holder-killed/charged-twice no-key")
	left, err := exec.Command("docker", "ps", "-aq", "--filter", "label=lockcost-test="+dir).Output()
	if err != nil || len(left) > 0 {
		t.Errorf("got the containers %q and %v, want none left", left, err)
	}
}
