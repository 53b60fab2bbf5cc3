// Package external connects to servers that the user already runs, and validates them
// without changing anything. Each error is one line that names the server and suggests a
// fix.
//
// Errors and node addresses never contain passwords.
package external

import (
	"context"
	"errors"
	"fmt"

	"lockcost/env"
	"lockcost/env/database"
)

// DefaultMasterName is the Sentinels' usual name for their primary.
const DefaultMasterName = "mymaster"

// Provider finds a stack at given addresses. An address is host:port, a URL
// redis://user:password@host:port/db, or rediss:// for TLS.
type Provider struct {
	// Redis is the primary, or any node of a Redis Cluster. If it is "", the Sentinels are asked.
	Redis string
	// ReplicaAddrs lists replicas to inspect. They share the primary's credentials and TLS
	// settings.
	ReplicaAddrs []string
	// Sentinels monitor the primary. If they need a password, give it in their
	// URLs.
	Sentinels []string
	// RedlockNodes are standalone Redis servers. They share the credentials and TLS settings
	// of the primary or, without one, of the first node.
	RedlockNodes []string
	// Services has the addresses of other lock services: host:port, or a URL
	// such as http://user:password@host:port if the service has users.
	Services map[*env.Service][]string
	// MasterName is the Sentinels' name for the primary; "" means
	// DefaultMasterName.
	MasterName string
	// Ledger is an address that database.Parse accepts, or "" for no ledger.
	Ledger string
	// TLS verifies the servers with rediss:// addresses, and a ledger whose
	// address has tls=true or sslmode=verify-full.
	TLS TLSFiles
	// Via remaps addresses announced by Sentinels or a cluster that are unreachable from here. Each
	// entry is ANNOUNCED=DIAL, both host:port.
	Via []string
}

var _ env.Provider = Provider{}

// Check validates the addresses and TLS files without connecting.
func (p Provider) Check() error {
	r, _, err := p.redis()
	if err != nil {
		return err
	}
	if _, err := p.secureLedger(); err != nil {
		return err
	}
	usesTLS := r.TLS != nil || verifiesTLS(p.Ledger)
	for service := range p.Services {
		a, err := p.access(service)
		if err != nil {
			return err
		}
		usesTLS = usesTLS || a.TLS != nil
	}
	if p.TLS.isSet() && !usesTLS {
		return errors.New("TLS files are set but unused: use rediss:// for Redis, https:// for etcd, " +
			"or tls=true or sslmode=verify-full for the ledger")
	}
	return nil
}

// Start checks every server and returns the stack. spec lists the servers that must be
// given, and how many replicas the primary must have online. Its server settings are
// ignored.
func (p Provider) Start(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	if p.MasterName == "" {
		p.MasterName = DefaultMasterName
	}
	if err := p.checkRequired(spec); err != nil {
		return nil, err
	}
	if err := p.Check(); err != nil {
		return nil, err
	}
	s := &env.Stack{Provider: "external", Services: map[string]env.Access{}, Close: func() error { return nil }}
	var err error
	if s.Redis, s.RedlockNodes, err = p.redis(); err != nil {
		return nil, err
	}
	if s.Ledger, err = p.secureLedger(); err != nil {
		return nil, err
	}
	if err := addReplicated(ctx, s, spec.Replicas); err != nil {
		return nil, err
	}
	for _, add := range []func(context.Context, *env.Stack) error{addLedger, addRedlockNodes, p.addServices,
		warnEviction} {
		if err := add(ctx, s); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// addReplicated checks the primary, replicas and Sentinels, if any, and adds their nodes.
func addReplicated(ctx context.Context, s *env.Stack, required int) (err error) {
	if s.Redis.Primary == "" && len(s.Redis.Sentinels) == 0 {
		return nil
	}
	if s.Redis.Primary, err = currentPrimary(ctx, s.Redis); err != nil {
		return err
	}
	if s.Redis.Unavailable, err = probe(ctx, s.Redis); err != nil {
		return err
	}
	shards, err := discoverCluster(ctx, s.Redis)
	switch {
	case err != nil:
		return err
	case shards != nil:
		return addCluster(ctx, s, shards, required)
	case s.Redis.Via != nil && len(s.Redis.Sentinels) == 0:
		return errors.New("--nat-map applies only to addresses that Sentinels or a Redis Cluster announce")
	}
	return checkRedis(ctx, s, required)
}

// addRedlockNodes checks and adds the Redlock nodes. s.RedlockNodes keeps unreachable
// ones, which count toward the quorum size.
func addRedlockNodes(ctx context.Context, s *env.Stack) error {
	if len(s.RedlockNodes) == 0 {
		return nil
	}
	up, err := checkRedlockNodes(ctx, s)
	if err == nil {
		addNodes(s, "redlock", env.Node{Kind: env.KindRedis}, s.RedlockNodes, up)
	}
	return err
}

// addServices checks the other lock services, and adds their nodes.
func (p Provider) addServices(ctx context.Context, s *env.Stack) error {
	counts := env.Services{}
	for service, addrs := range p.Services {
		counts[service] = len(addrs)
	}
	for _, service := range counts.Enabled() {
		access, err := p.access(service)
		if err != nil {
			return err
		}
		up, err := checkService(ctx, s, service, access)
		if err != nil {
			return err
		}
		addNodes(s, service.Name, env.Node{Kind: env.Kind(service.Name), Service: service}, access.Addrs, up)
		access.Addrs = up
		s.Services[service.Name] = access
	}
	return nil
}

// checkRequired returns an error if spec needs servers that were not given.
func (p Provider) checkRequired(spec env.Spec) error {
	switch {
	case p.Redis == "" && len(p.Sentinels) == 0 && !spec.NoRedis:
		return errors.New("no Redis: give the primary's address, or its Sentinels'")
	case spec.Sentinels > 0 && len(p.Sentinels) == 0 && !spec.NoRedis:
		return errors.New("no Sentinels: give their addresses")
	case spec.Ledger && p.Ledger == "":
		return errors.New("no ledger: set --ledger " + database.Format)
	case spec.RedlockNodes > len(p.RedlockNodes):
		return fmt.Errorf("got %d Redlock nodes, need %d", len(p.RedlockNodes), spec.RedlockNodes)
	}
	for _, service := range spec.Services.Enabled() {
		if len(p.Services[service]) == 0 {
			return fmt.Errorf("no %s: give the addresses of its servers", service.Title)
		}
	}
	return nil
}

// checkRedis checks the primary, the replicas and the Sentinels, and adds their
// nodes.
func checkRedis(ctx context.Context, s *env.Stack, required int) error {
	r := s.Redis
	primary, err := checkPrimary(ctx, r, required)
	if err != nil {
		return err
	}
	for _, addr := range r.Replicas {
		if err := checkReplica(ctx, r, addr, primary); err != nil {
			return err
		}
	}
	up, err := checkQuorum(s, r.Sentinels, func(addr string) error { return checkSentinel(ctx, r, addr, primary) })
	if err != nil {
		return err
	}
	s.Nodes = append(s.Nodes, env.Node{Name: "primary", Kind: env.KindRedis, Addr: r.Primary})
	addNodes(s, "replica", env.Node{Kind: env.KindRedis}, r.Replicas, r.Replicas)
	addNodes(s, "sentinel", env.Node{Kind: env.KindSentinel}, r.Sentinels, up)
	s.Redis.Sentinels = up
	return nil
}
