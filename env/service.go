package env

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"lockcost/env/connlimit"
	"lockcost/env/database"
	"lockcost/env/programs"
)

// ServerKind describes how to start, reach and inspect the servers of a lock service. Only
// Redis, Sentinel and the ledger are built in.
type ServerKind struct {
	Name     string // prefix of its servers' names, which are numbered from 1, and of its flags: etcd
	Title    string // display name: ZooKeeper
	Port     string // default port of an address without one
	MaxNodes int    // maximum ensemble size; odd

	// Scheme and TLSScheme are the URL schemes of an address with a user, without
	// and with TLS: http, https. "" if the service has no such addresses.
	Scheme, TLSScheme string
	// DSN, if set, makes the service one SQL database, whose address has the form of the ledger's. It returns that
	// address for the server at addr.
	DSN func(at Access, addr string) string

	// PeerPorts is the number of ports on which a member listens for the other members. PeerProxy means that a
	// proxy can be put in front of the first of these ports.
	PeerPorts int
	PeerProxy bool
	// PeerRoutes means that each member can reach every other through its own pair of proxies, one for each of the
	// two peer ports.
	PeerRoutes bool

	// Program finds the executable, which is started with Arguments and the path of its configuration.
	Program   programs.Finder
	Arguments []string
	// Script, if set, is a shell script that starts the server. Its arguments are the path of the configuration
	// file and the server's number, and the text of the configuration is in ConfigVariable. It must exec the
	// server, or print the name of a missing program and exit with status 96.
	Script string
	// Inherits names the environment variables that a server process needs besides the usual ones, such as PATH.
	Inherits []string
	// Isolate, if set, is called before a server is started. It keeps the user's settings for other servers away from
	// the clients of this one.
	Isolate func()
	// QuitSignal is the signal on which a server exits at once and removes its shared
	// memory, which would stay after SIGKILL. 0 if it has none.
	QuitSignal syscall.Signal

	Image  string // default for containers; it has the program on its PATH, or what Script needs
	Volume string // where that image keeps its data

	// To measure the RTT, Handshake is sent once per connection and Ping repeatedly. Each must
	// get a short reply.
	Handshake, Ping []byte

	// User is the name with which clients log in, using Ensemble.Secret as the password. It is "" if no login is
	// needed.
	User string

	// Config returns the text of a server's configuration.
	Config func(v Instance, c Ensemble) string
	// Ready checks that a server is healthy and is the one we started.
	Ready func(ctx context.Context, v Instance, c Ensemble) error
	// Status asks a server for its role in the ensemble. It works without a
	// majority, but returns ErrNoLeader if the server knows no leader.
	Status func(ctx context.Context, at Access, addr string) (Member, error)
	// Health checks that a server executes requests that need a majority.
	Health func(ctx context.Context, at Access, addr string) error
	// Limit reads a server's limit on connections. It is nil if clients need only one.
	Limit func(ctx context.Context, at Access, addr string) database.Limit
	// Hints maps substrings of error messages to suggested fixes.
	Hints map[string]string
	// Inspect returns a server's version and the settings that decide what a
	// lock costs.
	Inspect func(ctx context.Context, at Access, addr string) (version string, settings map[string]string, err error)
}

// Variable returns the name of one of the service's environment variables. With an empty suffix, that is the
// variable with the addresses of its servers. A suffix such as _IMAGE selects another setting.
func (s *ServerKind) Variable(suffix string) string {
	return "LOCKCOST_" + strings.ToUpper(s.Name) + suffix
}

// ConfigVariable names the environment variable that passes the configuration to a Script.
// An argument would expose passwords in ps.
const ConfigVariable = "LOCKCOST_SERVER_CONFIG"

// Instance has a server's addresses and files.
type Instance struct {
	Name   string   // etcd-1
	Number int      // from 1
	Addr   string   // host:port for clients
	Peers  []string // its addresses for the other servers
	// AdvertisedPeer is the address at which the other members reach Peers[0]: that address itself, or
	// a proxy.
	AdvertisedPeer string
	// Via holds the proxies through which this server reaches the Peers of each other member, by name.
	// It is nil without ServerKind.PeerRoutes and Spec.Network.
	Via  map[string][]string
	Dir  string // data directory
	File string // configuration file
	// Options are added to the command line of a MySQL-family ledger.
	Options []string
	// Upstream makes a PostgreSQL ledger a standby of the server at this host:port.
	Upstream string
}

// Ensemble is the servers of one service that are started together.
type Ensemble struct {
	Servers []Instance
	Secret  string // random; identifies the ensemble
	// Durability and MinSession are as in the Spec.
	Durability Durability
	MinSession time.Duration
}

// Member is a server's role in its ensemble.
type Member struct {
	Ensemble   string // identifies the ensemble; "" if the server does not say
	Standalone bool   // the server belongs to no ensemble
	Leader     bool
	Epoch      uint64 // grows with each new leader; 0 if the server does not say
}

// Access says how to reach a service.
type Access struct {
	Limiter *connlimit.Limiter `json:"-"` // see Budget; only for a service that has a Limit

	Addrs              []string // host:port of each server
	Username, Password string
	TLS                *tls.Config // nil for none
	// DSN replaces the three fields above for a user's database. See ServerKind.DSN.
	DSN string
}

// Addresses returns the addresses of the servers in the form that lockcost
// accepts, with user and password if there are any.
func (s *ServerKind) Addresses(access Access) (all []string) {
	for _, addr := range access.Addrs {
		if s.DSN != nil {
			addr = s.DSN(access, addr)
		} else if access.Username != "" {
			addr = s.Scheme + "://" + url.UserPassword(access.Username, access.Password).String() + "@" + addr
		}
		all = append(all, addr)
	}
	return all
}

// Services is the number of servers to start for each service.
type Services map[*ServerKind]int

// Enabled returns the services with at least one server, sorted by name.
func (s Services) Enabled() []*ServerKind {
	enabled := slices.DeleteFunc(slices.Collect(maps.Keys(s)), func(service *ServerKind) bool { return s[service] == 0 })
	slices.SortFunc(enabled, func(a, b *ServerKind) int { return strings.Compare(a.Name, b.Name) })
	return enabled
}

// merge returns the larger number for each service.
func (s Services) merge(o Services) Services {
	if len(s)+len(o) == 0 {
		return nil
	}
	merged := Services{}
	for _, counts := range []Services{s, o} {
		for service, n := range counts {
			merged[service] = max(merged[service], n)
		}
	}
	return merged
}

// ErrNoLeader is returned by Status if a server runs but knows no leader, because
// there is no majority.
var ErrNoLeader = errors.New("no leader")

// CheckCount checks that a stack can have n servers of the service.
func (s *ServerKind) CheckCount(n int) error {
	switch {
	case n == 0 || n > 0 && n <= s.MaxNodes && n%2 == 1:
		return nil
	case n > 0 && n <= s.MaxNodes:
		return fmt.Errorf("cannot start %d %s nodes: an even number adds no fault tolerance; use %d or %d",
			n, s.Title, n-1, n+1)
	}
	return fmt.Errorf("cannot start %d %s nodes: want an odd number, at most %d", n, s.Title, s.MaxNodes)
}

// Durability is what a server must write to disk before it answers a write.
type Durability string

// The durability levels. If none is set, every server keeps its defaults: Redis has no append-only
// file, and etcd, ZooKeeper and the ledger sync each commit.
const (
	// Relaxed never waits for a disk: Redis without an append-only file, etcd
	// and ZooKeeper without fsync, a ledger that syncs once a second.
	Relaxed Durability = "relaxed"
	// Strict always waits for the disk: Redis syncs an append-only file before
	// each reply; etcd, ZooKeeper and the ledger sync each commit, and the
	// ledger its binary log too if it has one.
	Strict Durability = "strict"
)
