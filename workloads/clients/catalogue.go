// Package clients takes locks with the libraries that teams really use. Most are in
// other languages, so a small program around each library, the adapter, reads
// requests and writes replies as lines of text. See README.md.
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
	"strconv"
	"strings"
	"time"

	"lockcost/env"
)

// Client is a lock library with an adapter.
type Client struct {
	Name    string
	Summary string // one line
	Service string // the lock service: redis or zookeeper
	// Waits tells whether the library itself waits for replicas.
	Waits   bool
	Options []Option
	// Infix is what the library puts into the name of a lock's key in Redis, after
	// the prefix that all keys have.
	Infix string
	// Language is the adapter's folder, and Command starts the adapter there.
	// Language is "" for a user's own program.
	Language string
	Command  []string
	// Config is a file with a team's settings for the library. With "", the library
	// uses the settings that its documentation recommends.
	Config string
	// Configurable tells whether the adapter can read such a file.
	Configurable bool
}

// Option is a setting that an adapter takes as an argument, name=value.
type Option struct {
	Name   string
	Values []string // the first is the default
	Help   string
}

// Catalog lists the libraries that lockcost has an adapter for.
func Catalog() []Client {
	java := func(class string) []string { return []string{"java", "-cp", "lib/*:classes", class} }
	return []Client{
		{
			Name: "redisson", Summary: "Redisson's RLock, in Java: it waits for replicas, and renews the lock while it is held",
			Service: "redis", Waits: true, Language: "java", Command: java("Redisson"), Configurable: true,
			Options: []Option{
				{"lock", []string{"plain", "fenced"}, "RLock, or RFencedLock, which has a token"},
				{"lease", []string{"watchdog", "fixed"}, "renewed while the lock is held, or as long as --ttl"},
			},
		},
		{
			Name: "spring", Summary: "Spring Integration's RedisLockRegistry, in Java, on Lettuce",
			Service: "redis", Language: "java", Command: java("Spring"),
		},
		{
			Name: "curator", Summary: "Curator's InterProcessMutex, in Java, with ZooKeeper",
			Service: "zookeeper", Language: "java", Command: java("Curator"),
		},
		{
			Name: "redis-py", Summary: "the Lock of redis-py, in Python",
			Service: "redis", Language: "python", Command: []string{"venv/bin/python", "redis_py.py"}, Configurable: true,
		},
		{
			Name: "node-redlock", Summary: "node-redlock on one Redis, in Node.js: it extends the lock while it is held",
			Service: "redis", Language: "node", Command: []string{"node", "node_redlock.mjs"}, Configurable: true,
		},
		{
			Name: "rueidislock", Summary: "rueidislock, in Go: it renews the lock while it is held, and tells the holder when it is gone",
			Service: "redis", Infix: "0:", Language: "go", Command: []string{"./rueidislock"},
		},
	}
}

// Custom is a user's own program that works like an adapter.
func Custom(name, command string) Client {
	return Client{Name: name, Summary: "your own lock client: " + command, Service: "redis", Command: []string{"sh", "-c", command}}
}

// Target tells an adapter where its servers are, and how to lock.
type Target struct {
	Redis   env.Redis
	Servers []string // of a lock service other than Redis
	Prefix  string   // start of all keys
	TTL     time.Duration
}

// environment returns the environment variables for an adapter. README.md lists
// them.
func (c Client) environment(target Target) ([]string, error) {
	if target.Redis.TLS != nil {
		return nil, fmt.Errorf("the lock client %s cannot be reached by TLS yet: leave it out, or give servers without", c.Name)
	}
	if c.Config != "" && !c.Configurable {
		return nil, fmt.Errorf("the lock client %s takes no settings file yet: leave out --client-config", c.Name)
	}
	r, via := target.Redis, []string{}
	for announced, dialAddr := range r.Via {
		via = append(via, announced+"="+dialAddr)
	}
	var all []string
	for _, v := range [][2]string{
		{"REDIS", r.DialAddr(r.Primary)}, {"SENTINELS", strings.Join(r.Sentinels, ",")}, {"MASTER", r.MasterName},
		{"VIA", strings.Join(via, ",")}, {"USERNAME", r.Username}, {"PASSWORD", r.Password}, {"DB", strconv.Itoa(r.DB)},
		{"SENTINEL_USERNAME", r.SentinelUsername}, {"SENTINEL_PASSWORD", r.SentinelPassword},
		{"SERVERS", strings.Join(target.Servers, ",")}, {"PREFIX", target.Prefix},
		{"TTL_MS", strconv.FormatInt(target.TTL.Milliseconds(), 10)}, {"CONFIG", c.Config},
	} {
		if v[1] != "" {
			all = append(all, "LOCKCOST_"+v[0]+"="+v[1])
		}
	}
	return all, nil
}

// Open starts the adapter of the library. arguments are its options, as name=value.
func (c Client) Open(ctx context.Context, target Target, arguments []string, o Options) (*Adapter, error) {
	var err error
	if o.Env, err = c.environment(target); err != nil {
		return nil, err
	}
	o.Name, o.Command = c.Name, append(c.Command[:len(c.Command):len(c.Command)], arguments...)
	if c.Language != "" {
		if o.Dir, err = c.installDir(); err != nil {
			return nil, err
		}
	}
	return Start(ctx, o)
}

// sources has the adapters that belong to this version of lockcost.
//
//go:embed java python node go
var sources embed.FS

// installDir returns the cache folder in which `make clients` has installed the
// adapter.
func (c Client) installDir() (string, error) {
	cache, _ := env.CacheDir() // if it is unknown, the files below are not there
	dir := filepath.Join(cache, "lockcost", "clients", c.Language)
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
		if err != nil || !bytes.Equal(embedded, onDisk) {
			return "", fmt.Errorf("the lock client %s %w: run make clients", c.Name, ErrNotInstalled)
		}
	}
	return dir, nil
}

// ErrNotInstalled means that the library is missing, or that its adapter is from
// another version.
var ErrNotInstalled = errors.New("is not installed")
