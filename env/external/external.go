// Package external connects to servers that the user already runs, and validates them
// without changing anything. Each error is one line that names the server and suggests a
// fix.
//
// Errors and node addresses never contain passwords.
package external

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"lockcost/env"
	"lockcost/env/database"
)

// DefaultMasterName is the Sentinels' usual name for their primary.
const DefaultMasterName = "mymaster"

// Backend finds a stack at given addresses. An address is host:port, a URL
// redis://user:password@host:port/db, or rediss:// for TLS. Valkey's valkey:// and valkeys:// mean the same. A Redis
// server can also be unix:///path.
type Backend struct {
	// Redis is the primary, or any node of a Redis Cluster. With Sentinels it supplies only
	// the credentials, and may be "".
	Redis string
	// Sentinels monitor the primary. If they need a password, give it in their
	// URLs. A database number there is that of the primary.
	Sentinels []string
	// RedlockNodes are standalone Redis servers. They share the credentials and TLS settings
	// of the primary or, without one, of the first node.
	RedlockNodes []string
	// Services has the addresses of other lock services: host:port, or a URL such as http://user:password@host:port if
	// the service has users. A database has one address, in the form of Ledger.
	Services map[*env.ServerKind][]string
	// MasterName is the Sentinels' name for the primary; "" means
	// DefaultMasterName.
	MasterName string
	// Ledger is an address that database.Parse accepts, or "" for no ledger.
	Ledger string
	// TLS verifies the servers with rediss:// addresses, and a database whose
	// address has tls=true or sslmode=verify-full.
	TLS env.TLSOptions
	// PasswordFile has the password of all Redis servers, but not that of the Sentinels.
	PasswordFile string
	// NATMap replaces addresses that Sentinels or a cluster announce but that are unreachable from here. Each
	// entry is ANNOUNCED=DIAL, both host:port.
	NATMap []string
	// KeyPrefix becomes env.Redis.KeyPrefix.
	KeyPrefix string
	// MaxConnections limits the connections to each server; 0 for a third of the free ones.
	MaxConnections int
	// Drivers is the number of processes that share these connections; 0 means 1.
	Drivers int
}

var _ env.Backend = Backend{}

// HasRedis reports whether there is an address of the primary, or of its Sentinels.
func (p Backend) HasRedis() bool { return p.Redis != "" || len(p.Sentinels) > 0 }

// Check validates the addresses and files without connecting.
func (p Backend) Check() error {
	if p.MaxConnections < 0 {
		return fmt.Errorf("--max-connections %d: must not be negative", p.MaxConnections)
	}
	if !validKeyPrefix.MatchString(p.KeyPrefix) {
		return fmt.Errorf("--key-prefix %q: want letters, digits and the characters : / . _ - only", p.KeyPrefix)
	}
	_, err := p.parse()
	return err
}

// validKeyPrefix leaves out the characters of patterns, and braces, with which all keys would be in one hash slot.
var validKeyPrefix = regexp.MustCompile(`^[\w:/.-]*$`)

// parse returns a stack with the given addresses and no nodes.
func (p Backend) parse() (s *env.Stack, err error) {
	s = &env.Stack{Backend: "external", Services: map[string]env.Access{}, Close: func() error { return nil }}
	tlsConfig, err := loadTLS(p.TLS)
	if err != nil {
		return nil, err
	}
	if s.Redis, s.RedlockNodes, err = p.redis(tlsConfig); err != nil {
		return nil, err
	}
	usesTLS := s.Redis.TLS != nil
	if p.Ledger != "" {
		var address database.Address
		if s.Ledger, address, err = p.parseDatabase(p.Ledger); err != nil {
			return nil, fmt.Errorf("ledger: %w", err)
		}
		usesTLS = usesTLS || address.VerifiesTLS
	}
	for service, addrs := range p.Services {
		if service.DSN != nil {
			dsn, address, err := p.parsePostgres(addrs[0])
			if err != nil {
				return nil, fmt.Errorf("--%s: %w", service.Name, err)
			}
			s.Services[service.Name] = env.Access{Addrs: []string{address.Addr}, DSN: dsn}
			usesTLS = usesTLS || address.VerifiesTLS
			continue
		}
		g := group{tlsConfig: tlsConfig}
		format := addressFormat{scheme: service.Scheme, tlsScheme: service.TLSScheme, port: service.Port}
		if _, err := g.addAll(service.Title, format, addrs); err != nil {
			return nil, err
		}
		s.Services[service.Name] = g.Access
		usesTLS = usesTLS || g.TLS != nil
	}
	if p.TLS != (env.TLSOptions{}) && !usesTLS {
		return nil, errors.New("TLS files are set but unused: use rediss:// for Redis, https:// for etcd, " +
			"or tls=true or sslmode=verify-full for a database")
	}
	return s, nil
}

// Start checks every server and returns the stack. spec lists the servers that must be
// given, and how many replicas the primary must have online. Its server settings are
// ignored.
func (p Backend) Start(ctx context.Context, spec env.Spec) (_ *env.Stack, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Unexpanded())
		}
	}()
	if err := p.checkRequired(spec); err != nil {
		return nil, err
	}
	s, err := p.parse()
	if err != nil {
		return nil, err
	}
	if err := addReplicated(ctx, s, spec.Replicas); err != nil {
		return nil, err
	}
	for _, add := range []func(context.Context, *env.Stack) error{addLedger, addRedlockNodes, p.addServices,
		warnEviction, p.addBudgets} {
		if err := add(ctx, s); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// addReplicated checks the primary and the Sentinels, if any, and adds their nodes.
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
	case s.Redis.NATMap != nil && len(s.Redis.Sentinels) == 0:
		return errors.New("--nat-map applies only to addresses that Sentinels or a Redis Cluster announce")
	}
	return checkRedis(ctx, s, required)
}

// addServices checks the other lock services, and adds their nodes.
func (p Backend) addServices(ctx context.Context, s *env.Stack) error {
	counts := env.Services{}
	for service, addrs := range p.Services {
		counts[service] = len(addrs)
	}
	for _, service := range counts.Enabled() {
		access := s.Services[service.Name]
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
func (p Backend) checkRequired(spec env.Spec) error {
	switch {
	case !p.HasRedis() && !spec.NoRedis:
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

// checkRedis checks the primary and the Sentinels, and adds their nodes.
func checkRedis(ctx context.Context, s *env.Stack, required int) error {
	r := s.Redis
	primary, err := checkPrimary(ctx, r, required)
	if err != nil {
		return err
	}
	up, err := checkQuorum(s, r.Sentinels, func(addr string) error { return checkSentinel(ctx, r, addr, primary) })
	if err != nil {
		return err
	}
	s.Nodes = append(s.Nodes, env.Node{Name: "primary", Kind: env.KindRedis, Addr: r.Primary})
	addNodes(s, "sentinel", env.Node{Kind: env.KindSentinel}, r.Sentinels, up)
	s.Redis.Sentinels = up
	return nil
}

// addLedger logs in to the ledger, if there is one, and adds its node.
func addLedger(ctx context.Context, s *env.Stack) error {
	if s.Ledger == "" {
		return nil
	}
	db, err := env.OpenLedger(s.Ledger)
	if err != nil {
		return fmt.Errorf("ledger: %w", err)
	}
	defer db.Close()
	address := db.Address
	if err := db.PingContext(ctx); err != nil {
		return explainDatabase("ledger at "+address.Addr, address, err)
	}
	s.Nodes = append(s.Nodes, env.Node{Name: "ledger", Kind: env.KindLedger, Addr: address.Addr})
	if address.TLS != nil {
		s.Notes = append(s.Notes, "The ledger is reached over TLS.")
	}
	return nil
}

// redis parses the addresses of all Redis servers and Sentinels. Either all of
// them use TLS or none. The Sentinels have their own user and password.
func (p Backend) redis(tlsConfig *tls.Config) (r env.Redis, redlockNodes []string, err error) {
	if r.NATMap, err = p.natMap(); err != nil {
		return r, nil, fmt.Errorf("--nat-map: %w", err)
	}
	data := group{tlsConfig: tlsConfig.Clone()}
	data.tlsConfig.ServerName, data.tlsConfig.InsecureSkipVerify = p.TLS.ServerName, p.TLS.SkipVerify
	sentinels, format := data, redisFormat
	format.passwordFile = p.PasswordFile != ""
	if p.Redis != "" {
		if err := data.add(format, p.Redis); err != nil {
			return r, nil, fmt.Errorf("the primary's address: %w", err)
		}
		r.Primary = data.Addrs[0]
	}
	password := data.Password
	sentinels.TLS, sentinels.tlsKnown = data.TLS, data.tlsKnown
	sentinels.db, sentinels.dbKnown = data.db, data.dbKnown // a Sentinel has no databases, so it means the primary's
	if r.Sentinels, err = sentinels.addAll("Sentinel", sentinelFormat, p.Sentinels); err != nil {
		return r, nil, err
	}
	data.TLS, data.tlsKnown = sentinels.TLS, sentinels.tlsKnown
	data.db, data.dbKnown = sentinels.db, p.HasRedis() // a Redlock node must not change it
	if redlockNodes, err = data.addAll("Redlock node", format, p.RedlockNodes); err != nil {
		return r, nil, err
	}
	switch {
	case env.IsSocket(r.Primary) && len(p.Sentinels) > 0:
		return r, nil, errors.New("--sentinel needs TCP, because Sentinels announce host:port: remove the Unix socket")
	case p.PasswordFile != "" && data.Password != "":
		return r, nil, errors.New("--redis-password-file is set: remove the password from the address of Redis")
	case p.Redis != "" && data.Password != password:
		return r, nil, errors.New("all Redis servers share one password: put it in the primary's address")
	case data.TLS == nil && (p.TLS.ServerName != "" || p.TLS.SkipVerify):
		return r, nil, errors.New("--tls-server-name and --tls-skip-verify apply only to Redis: use rediss://")
	}
	if len(p.Sentinels) > 0 {
		r.MasterName = cmp.Or(p.MasterName, DefaultMasterName)
	}
	if r.Username, r.PasswordFile = data.Username, p.PasswordFile; r.PasswordFile == "" {
		r.Password = data.loginPassword()
	}
	r.DB, r.KeyPrefix = data.db, p.KeyPrefix
	r.TLS, r.TLSOptions = data.TLS, p.TLS
	r.SentinelUsername, r.SentinelPassword = sentinels.Username, sentinels.loginPassword()
	_, _, err = r.Credentials(context.Background())
	return r, redlockNodes, err
}

// natMap parses the pairs of --nat-map. It returns nil if there are none.
func (p Backend) natMap() (map[string]string, error) {
	if len(p.NATMap) == 0 {
		return nil, nil
	}
	natMap := make(map[string]string, len(p.NATMap))
	for _, pair := range p.NATMap {
		announced, dial, _ := strings.Cut(pair, "=")
		if !isHostPort(announced) || !isHostPort(dial) || natMap[announced] != "" {
			return nil, fmt.Errorf("%q: want each announced address once, and the one to dial: host:port=host:port", pair)
		}
		natMap[announced] = dial
	}
	return natMap, nil
}
