package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/external"
	"lockcost/workloads"
)

// redisAddressFlags together locate one replicated Redis. They are treated as a unit, so that the
// password or --tls-skip-verify of one Redis is never applied to another.
var redisAddressFlags = []string{"redis", "sentinel", "nat-map",
	"redis-password-file", "tls-server-name", "tls-skip-verify"}

// externalFlags name servers that the user runs. Each flag can also be set by an
// environment variable, which keeps passwords out of the process list.
type externalFlags struct {
	set      *pflag.FlagSet
	servers  external.Provider
	services map[*env.Service]*[]string
}

func (f *externalFlags) flags(c *cobra.Command) {
	group(c, "Your own servers", func(set *pflag.FlagSet) {
		f.set = set
		s := &f.servers
		set.StringVar(&s.Redis, "redis", "",
			"Redis `address`: host:port, redis[s]://user:password@host:port/db or unix:///path")
		set.StringVar(&s.PasswordFile, "redis-password-file", "", "`file` with the password, read for each new connection")
		set.StringVar(&s.KeyPrefix, "key-prefix", "", "`prefix` for all keys that lockcost writes, such as team:")
		set.StringVar(&s.Ledger, "ledger", "", "database `URL`: postgres://… or mysql://…")
		set.StringSliceVar(&s.Sentinels, "sentinel", nil, "`list` of Sentinel addresses")
		set.StringVar(&s.MasterName, "master-name", external.DefaultMasterName, "Sentinel master `name`")
		set.StringSliceVar(&s.NATMap, "nat-map", nil, "`list` of ANNOUNCED=REACHABLE address pairs, for servers behind NAT")
		set.StringVar(&s.TLS.CA, "tls-ca", "", "PEM `file` of the CAs to trust instead of the system's")
		set.StringVar(&s.TLS.Cert, "tls-cert", "", "PEM `file` of the client certificate")
		set.StringVar(&s.TLS.Key, "tls-key", "", "PEM `file` of the client's private key")
		set.StringVar(&s.TLS.ServerName, "tls-server-name", "", "`name` to expect in the certificates of Redis, if it "+
			"differs from the host name")
		set.BoolVar(&s.TLS.SkipVerify, "tls-skip-verify", false, "accept any certificate from Redis (insecure)")
		set.IntVar(&s.MaxConnections, "max-connections", 0,
			"maximum number of connections to each server (default a third of its free connections)")
		set.StringSliceVar(&s.RedlockNodes, "redlock", nil, "`list` of Redlock node addresses")
		f.services = map[*env.Service]*[]string{}
		for _, service := range workloads.Services() {
			f.services[service.Service] = set.StringSlice(service.Name, nil, "`list` of "+service.Title+" addresses")
		}
		set.VisitAll(bindVariable)
	})
}

// bindVariable ties a flag to the variable that `lockcost env` sets for it.
func bindVariable(flag *pflag.Flag) {
	name := "LOCKCOST_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
	annotate(flag, keyVariable, name)
	flag.Usage += " [$" + name + "]"
}

// named returns the first flag that refers to a user's server, spelled the way the user set it (see origin), or
// "" if there is none.
func (f *externalFlags) named() (first string) {
	f.set.VisitAll(func(flag *pflag.Flag) {
		if first == "" && flag.Changed {
			first = origin(flag)
		}
	})
	return first
}

// provider returns the provider for the user's servers. It validates their addresses without connecting to them.
func (f *externalFlags) provider() (external.Provider, error) {
	p := f.servers
	if p.Ledger != "" {
		if _, err := database.Parse(p.Ledger); err != nil {
			return p, fmt.Errorf("%s: %w", origin(f.set.Lookup("ledger")), err)
		}
	}
	if p.Redis == "" && len(p.Sentinels) == 0 {
		err := errors.New("no Redis address: set --redis, --sentinel or $LOCKCOST_REDIS")
		if named := f.named(); named != "" {
			err = fmt.Errorf("%s is set, but there is %w", named, err)
		}
		return p, err
	}
	p.Services = map[*env.Service][]string{}
	for service, addrs := range f.services {
		if len(*addrs) > 0 {
			p.Services[service] = *addrs
		}
	}
	return p, p.Check()
}

// announce prints the validated addresses to stderr, without passwords. If any came from a
// variable or a file, it does so even when quiet: the user may have forgotten that setting.
func (f *externalFlags) announce(c *cobra.Command, quiet bool) {
	f.set.VisitAll(func(flag *pflag.Flag) { quiet = quiet && annotation(flag, keyOrigin) == "" })
	if quiet {
		return
	}
	names := []string{"redis", "sentinel", "ledger", "redlock"}
	for _, service := range workloads.Services() {
		names = append(names, service.Name)
	}
	var servers []string
	for _, name := range names {
		flag := f.set.Lookup(name)
		if value := strings.Join(safeValues(flag), ","); value != "" {
			servers = append(servers, fmt.Sprintf("%s (%s)", value, origin(flag)))
		}
	}
	fmt.Fprintln(c.ErrOrStderr(), "Using", strings.Join(servers, ", "))
}
