// Package clients drives third-party lock libraries. Each runs in an adapter process that
// speaks the line protocol described in README.md.
package clients

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockcost/env"
	"lockcost/env/programs"
)

// Client is a lock library with an adapter.
type Client struct {
	Name    string
	Summary string // one line
	Service string // the lock service: redis or zookeeper
	Options []Option
	// Infix is what the library inserts into Redis keys after the common prefix.
	Infix string
	// Language names the directory in which Command runs. It is empty for a custom client.
	Language string
	Command  []string
	// Config is the path of the library's configuration file. Empty means the settings that
	// its documentation recommends.
	Config string
	// Configurable reports whether the adapter supports Config.
	Configurable bool
	// Modal reports whether the library locks differently when it connects through Sentinels than when it is given
	// a single address.
	Modal bool
	// Cluster reports whether the adapter supports Redis Cluster.
	Cluster bool
}

// Option is a setting that an adapter takes as an argument, name=value.
type Option struct {
	Name   string
	Values []string // the first is the default
	Help   string
}

// Catalog lists the libraries that lockcost has an adapter for.
func Catalog() []Client {
	java := func(class string) []string { return []string{"java", "-cp", "lib/*", class} }
	return []Client{
		{
			Name: "redisson", Summary: "Redisson's RLock (Java)",
			Service: "redis", Language: "java", Command: java("Redisson"),
			Configurable: true, Cluster: true,
			Options: []Option{
				{"lock", []string{"plain", "fenced", "fair"}, "RLock; RFencedLock, which issues tokens; or the FIFO lock"},
				{"lease", []string{"watchdog", "fixed"}, "renew the lease while the lock is held, or expire after --ttl"},
			},
			Modal: true,
		},
		{
			Name: "spring", Summary: "Spring Integration's RedisLockRegistry (Java, Lettuce)",
			Service: "redis", Language: "java", Command: java("Spring"),
		},
		{
			Name: "curator", Summary: "Curator's InterProcessMutex (Java, ZooKeeper)",
			Service: "zookeeper", Language: "java", Command: java("Curator"),
		},
		{
			Name: "redis-py", Summary: "redis-py's Lock (Python)",
			Service: "redis", Language: "python", Command: []string{"venv/bin/python", "redis_py.py"},
			Configurable: true, Cluster: true,
		},
		{
			Name: "node-redlock", Summary: "node-redlock (Node.js) on a single Redis",
			Service: "redis", Language: "node", Command: []string{"node", "node_redlock.mjs"},
			Configurable: true,
		},
		{
			Name: "rueidislock", Summary: "rueidislock (Go): notifies the holder of a lost lock",
			Service: "redis", Infix: "0:", Language: "go", Command: []string{"./rueidislock"},
		},
	}
}

// Custom returns a client whose adapter is a user's shell command.
func Custom(name, command string) Client {
	return Client{Name: name, Summary: "custom lock client: " + command, Service: "redis",
		Command: []string{"sh", "-c", command}, Cluster: true}
}

// Target is an adapter's servers and lock settings.
type Target struct {
	Redis     env.Redis
	ZooKeeper []string // host:port, for a library that locks there
	Prefix    string   // key prefix
	TTL       time.Duration
	// ForceTTL makes TTL override the configuration file.
	ForceTTL bool
}

// environment returns the environment variables for an adapter. README.md lists
// them.
func (c Client) environment(ctx context.Context, target Target) ([]string, error) {
	r := target.Redis
	var err error
	if r.Username, r.Password, err = r.Credentials(ctx); err != nil {
		return nil, err
	}
	set := r.Variables()
	set["LOCKCOST_ZOOKEEPER"] = strings.Join(target.ZooKeeper, ",")
	set["LOCKCOST_PREFIX"] = target.Prefix
	set["LOCKCOST_TTL_MS"] = strconv.FormatInt(target.TTL.Milliseconds(), 10)
	set["LOCKCOST_CLIENT_CONFIG"] = c.Config
	if target.ForceTTL {
		set["LOCKCOST_FORCE_TTL"] = "true"
	}
	return env.WithVariables(nil, set), nil
}

// Open starts the adapter of the library. arguments are its options, as name=value.
func (c Client) Open(ctx context.Context, target Target, arguments []string, o Options) (*Adapter, error) {
	var err error
	if o.Env, err = c.environment(ctx, target); err != nil {
		return nil, err
	}
	o.Name, o.Command = c.Name, slices.Concat(c.command(o.ShortLived), arguments)
	if c.Language != "" {
		if o.Dir, err = c.InstallDir(); err != nil {
			return nil, err
		}
	}
	return Start(ctx, o)
}

// command returns the adapter's command line, without its options.
func (c Client) command(shortLived bool) []string {
	if !shortLived || c.Language != "java" {
		return c.Command
	}
	return slices.Insert(slices.Clone(c.Command), 1,
		// The optimizing compiler and the flight recorder would take CPU time from the servers of other trials.
		"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dio.netty.jfr.enabled=false",
		// Use the archive of preloaded classes, and turn off the JVM's log. If the archive is from another version
		// of Java, the JVM would otherwise write a warning to stdout, which carries the protocol.
		"-XX:SharedArchiveFile=classes.jsa", "-Xlog:disable")
}

// sources holds the adapters' source files. InstallDir compares them with the installed ones to detect an outdated
// installation.
//
//go:embed java python node go
var sources embed.FS

// InstallDir returns the directory in which `make clients` installed the adapter.
func (c Client) InstallDir() (string, error) {
	cache, _ := programs.CacheDir() // on failure, the comparison below fails
	dir := filepath.Join(cache, "clients", c.Language)
	files, err := sources.ReadDir(c.Language)
	if err != nil {
		return "", err
	}
	for _, file := range files {
		embedded, err := sources.ReadFile(path.Join(c.Language, file.Name()))
		if err != nil {
			return "", err
		}
		onDisk, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err == nil && !bytes.Equal(embedded, onDisk) {
			return "", fmt.Errorf("the lock client %s %w for this version of lockcost: "+
				"run make clients in the lockcost source tree to replace the one in %s", c.Name, ErrNotInstalled, dir)
		}
		if err != nil {
			return "", fmt.Errorf("the lock client %s %w in %s: "+
				"run make clients in the lockcost source tree, or bring your own adapter with --client",
				c.Name, ErrNotInstalled, dir)
		}
	}
	return dir, nil
}

// ErrNotInstalled means that the library is missing, or that its adapter is from
// another version.
var ErrNotInstalled = errors.New("is not installed")
