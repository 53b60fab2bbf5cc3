package service

import (
	"context"
	"crypto/rand"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"lockcost/env/child"
)

// project is a Docker Compose project. Containers are not children of the command that has started them, so signals to
// that command do not reach them. They are found by the name of their project instead, which lockcost chooses.
type project struct {
	name    string
	cleanup *child.Cleanup // nil on a machine without Docker
}

// namesProject matches a command line of Compose in which -p comes before the subcommand.
var namesProject = regexp.MustCompile(`docker[ -]compose +(-\S+ +([^-\s]\S* +)?)*(-p|--project-name)[ =]`)

// These scripts take the name of a project as $1.
const (
	removeContainers = `label=label=com.docker.compose.project=$1
ids=$(docker ps -aq --filter "$label") || exit
[ -z "$ids" ] || docker rm -fv $ids`
	removeProject = removeContainers + `
for kind in network volume image; do
	ids=$(docker $kind ls -q --filter "$label")
	[ -z "$ids" ] || docker $kind rm $ids
done`
)

func newProject(suffix string) (_ project, err error) {
	p := project{name: strings.ToLower("lockcost-" + rand.Text()[:8] + "-" + suffix)}
	if _, missing := exec.LookPath("docker"); missing == nil {
		p.cleanup, err = child.NewCleanup(removeProject, p.name)
	}
	return p, err
}

// kill sends SIGKILL to the project's containers, and removes them.
func (p project) kill() {
	if p.cleanup != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		_ = exec.CommandContext(ctx, "sh", "-c", removeContainers, "sh", p.name).Run() // no engine may be running
	}
}

// close removes everything that Compose has created for the project.
func (p project) close() {
	if p.cleanup != nil {
		p.cleanup.Run()
	}
}

// writeComposeFile writes a file with the service "instance", which a service of the user's can extend. It gives the
// container the host's loopback interface, on which the proxies listen, and passes on the variables and a directory.
func writeComposeFile(name string, variables map[string]string, dir string) error {
	text, err := yaml.Marshal(map[string]any{"services": map[string]any{"instance": map[string]any{
		"network_mode": "host",
		"restart":      "no",
		"environment":  slices.Sorted(maps.Keys(variables)),
		"volumes":      []string{dir + ":" + dir + ":ro"},
	}}})
	if err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o600)
}
