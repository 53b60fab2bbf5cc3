package env

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Service describes a lock service to everybody who starts, reaches, inspects
// or measures its servers. It is passed in with the Spec. env itself knows only
// Redis, Sentinel and the ledger by name.
type Service struct {
	Name     string // prefix of its servers' names, which are numbered from 1, and of its flags: etcd
	Title    string // as people write it: ZooKeeper
	Port     string // default port of an address without one
	MaxNodes int    // most servers in a stack; odd, because a majority decides

	// Scheme and Secure are the URL schemes of an address with a user, without
	// and with TLS: http, https. "" if the service has no such addresses.
	Scheme, TLSScheme string

	// PeerPorts is how many ports a server has for the other servers. With
	// PeerProxy, the other servers can reach the first peer port through a link.
	PeerPorts int
	PeerProxy bool

	// Program finds the installed program. It is started with Arguments and the
	// path of its configuration. The error is a *MissingError if it is not
	// installed.
	Program   func() (string, error)
	Arguments []string
	// Script starts a server that needs more than one command. sh runs it with
	// the path of the configuration and the number of the server.
	// $LOCKCOST_TEXT has the text of the configuration. The script ends by
	// becoming the server, or with status 96 after naming the missing program.
	Script string
	// Unprivileged servers refuse to run as root.
	Unprivileged bool
	// QuitSignal is the signal on which a server ends at once and removes its shared
	// memory, which would stay after SIGKILL. 0 if it has none.
	QuitSignal syscall.Signal

	Image  string // default for containers; it has the program on its PATH, or what Script needs
	Volume string // where that image keeps its data

	// To measure round trips, Greeting is sent once on each new connection, and
	// Question again and again. The server must reply shortly to each.
	Handshake, Ping []byte

	// User logs in with the cluster's secret as password; "" if no login is
	// needed.
	User string

	// Config returns the text of a server's configuration.
	Config func(v Instance, c Ensemble) string
	// Ready checks that a server serves and is the one we started.
	Ready func(ctx context.Context, v Instance, c Ensemble) error
	// Status asks a server for its role in the cluster. It works without a
	// majority, but returns ErrNoLeader if the server knows no leader.
	Status func(ctx context.Context, at Access, addr string) (Member, error)
	// Health checks that a server executes requests that need a majority.
	Health func(ctx context.Context, at Access, addr string) error
	// Hints maps parts of error messages to what the user can try.
	Hints map[string]string
	// Inspect returns a server's version and the settings that decide what a
	// lock costs.
	Inspect func(ctx context.Context, s *Stack, n Node) (version string, settings map[string]string, err error)
	// Usage reads what a server has used so far.
	Usage func(ctx context.Context, at Access, addr string) (Reading, error)
}

// Variable names the environment variable with the addresses of its servers,
// or, with a suffix such as _IMAGE, another setting.
func (s *Service) Variable(suffix string) string {
	return "LOCKCOST_" + strings.ToUpper(s.Name) + suffix
}

// ConfigVariable is the environment variable with the text of the configuration,
// for a Script. As an argument, the text would show its passwords to every user
// of the machine.
const ConfigVariable = "LOCKCOST_TEXT"

// Instance has a server's addresses and files.
type Instance struct {
	Name   string // etcd-1
	Number int    // from 1
	Addr   string // host:port for clients
	// Peers are its addresses for the other servers. They reach the first one
	// at Via, which may be a link.
	Peers []string
	Via   string
	Dir   string // its own
	File  string // its configuration
}

// Ensemble is the servers of one service that are started together.
type Ensemble struct {
	Servers []Instance
	Secret  string // random; identifies the cluster
	// Durability and MinSession are as in the Spec.
	Durability Durability
	MinSession time.Duration
}

// Member is a server's role in its cluster.
type Member struct {
	Ensemble   string // identifies the cluster; "" if the server does not say
	Standalone bool   // it is in no cluster
	Leader     bool
	Epoch      uint64 // grows with each new leader; 0 if the server does not say
}

// Access says how to reach a service.
type Access struct {
	Addrs              []string // host:port of each server
	Username, Password string
	TLS                *tls.Config // nil for none
}

// Addresses returns the addresses of the servers in the form that lockcost
// accepts, with user and password if there are any.
func (s *Service) Addresses(access Access) (all []string) {
	for _, addr := range access.Addrs {
		if access.Username != "" {
			addr = s.Scheme + "://" + url.UserPassword(access.Username, access.Password).String() + "@" + addr
		}
		all = append(all, addr)
	}
	return all
}

// Services is the number of servers to start for each service.
type Services map[*Service]int

// Enabled returns the services with at least one server, sorted by name.
func (s Services) Enabled() []*Service {
	enabled := slices.DeleteFunc(slices.Collect(maps.Keys(s)), func(service *Service) bool { return s[service] == 0 })
	slices.SortFunc(enabled, func(a, b *Service) int { return strings.Compare(a.Name, b.Name) })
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

// ErrNoLeader is returned by Look if a server runs but knows no leader, because
// there is no majority.
var ErrNoLeader = errors.New("it knows of no leader")
