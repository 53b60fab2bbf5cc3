package clients

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"lockcost/env"
	"lockcost/env/child"
)

// TopologyReplicated is the topology of a file that lists a primary and its replicas, and has the library ask them
// which is which. It suits any servers but a cluster.
const TopologyReplicated env.Topology = "replicated"

// Description is what an adapter has found in a configuration file.
type Description struct {
	// Topology is the kind of servers that the file is for; "" if it does not say.
	Topology env.Topology
	// Setting is the key that decides Topology, such as singleServerConfig.
	Setting string
	// Notes are sentences about the settings that were translated, replaced or ignored.
	Notes []string
}

// Describe has the adapter read the file in Config, without connecting to a server. If the
// library cannot use the file, the error says where the mistake is.
func (c Client) Describe(ctx context.Context) (Description, error) {
	var d Description
	if !c.Configurable {
		return d, fmt.Errorf("lock client %s reads no file", c.Name)
	}
	dir, err := c.InstallDir()
	if err != nil {
		return d, err
	}
	command := c.command(true)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	stderr := &child.Tail{Size: maxTailBytes}
	cmd.Dir, cmd.Stderr = dir, stderr
	cmd.Env = append(inheritedEnv(), "LOCKCOST_CLIENT_CONFIG="+c.Config, "LOCKCOST_DESCRIBE=1")
	out, err := cmd.Output()
	if err != nil {
		return d, fmt.Errorf("the lock client %s could not read it: %w%s", c.Name, err, quoteStderr(stderr))
	}
	for line := range strings.Lines(string(out)) {
		switch kind, text, _ := strings.Cut(strings.TrimSpace(line), " "); kind {
		case "mode":
			topology, setting, _ := strings.Cut(text, " ")
			d.Topology, d.Setting = env.Topology(topology), setting
		case "note":
			d.Notes = append(d.Notes, text)
		case "invalid":
			return Description{}, errors.New(text)
		}
	}
	return d, nil
}

// CheckServers returns an error if the topology that the file is written for does not match these servers.
func (d Description) CheckServers(r env.Redis) error {
	switch {
	case d.Topology == "":
	case d.Topology != env.TopologyCluster && r.IsCluster():
		return fmt.Errorf("its %s cannot connect to a Redis Cluster", d.Setting)
	case d.Topology == env.TopologyCluster && !r.IsCluster():
		return fmt.Errorf("its %s needs a Redis Cluster, and %s is not part of one", d.Setting, r.Primary)
	case d.Topology == env.TopologySentinel && len(r.Sentinels) == 0:
		return fmt.Errorf("its %s needs Sentinels, and there are none; give yours in --sentinel", d.Setting)
	}
	return nil
}
