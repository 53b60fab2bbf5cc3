// Package serverflags defines the flags and environment variables that name a user's own servers. The command and the
// Go benchmarks share them.
package serverflags

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
	"lockcost/bench/internal/redact"
	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/external"
	"lockcost/workloads"
)

// Flags name servers that the user runs. Each can also be set by an environment variable, which keeps passwords out of
// the process list.
type Flags struct {
	Set     *pflag.FlagSet
	servers external.Backend
}

// Define adds the flags to an empty set.
func Define(set *pflag.FlagSet) *Flags {
	f := &Flags{Set: set}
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
	for _, service := range workloads.Services() {
		if service.DSN == nil {
			set.StringSlice(service.Name, nil, "`list` of "+service.Title+" addresses")
		} else {
			set.String(service.Name, "", "`URL` of a "+service.Title+" database for locks, as for --ledger")
			flagvalue.Address.Mark(set, service.Name)
		}
	}
	flagvalue.Address.Mark(set, "redis", "ledger")
	flagvalue.File.Mark(set, "redis-password-file", "tls-ca", "tls-cert", "tls-key")
	set.VisitAll(func(flag *pflag.Flag) {
		flag.Usage += " [$" + Variable(flag) + "]"
		RefuseEmpty(flag)
	})
	return f
}

// Variable returns the name of a flag's environment variable, which is the one that lockcost env sets for it.
func Variable(flag *pflag.Flag) string {
	return "LOCKCOST_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
}

// Named returns the first flag that is set, or nil if there is none.
func (f *Flags) Named() (first *pflag.Flag) {
	f.Set.VisitAll(func(flag *pflag.Flag) {
		if first == nil && flag.Changed {
			first = flag
		}
	})
	return first
}

// Backend returns the backend for the user's servers. It validates their addresses without connecting to them.
// origin returns the name by which the user has set a flag, for use in errors. Without needsRedis, any other server
// is enough.
func (f *Flags) Backend(origin func(*pflag.Flag) string, needsRedis bool) (external.Backend, error) {
	p := f.servers
	if p.Ledger != "" {
		if _, err := database.Parse(p.Ledger); err != nil {
			return p, cmp.Or(p.Unexpanded(), fmt.Errorf("%s: %w", origin(f.Set.Lookup("ledger")), err))
		}
	}
	p.Services = map[*env.ServerKind][]string{}
	for _, service := range workloads.Services() {
		flag := f.Set.Lookup(service.Name)
		if list, ok := flag.Value.(pflag.SliceValue); ok && len(list.GetSlice()) > 0 {
			p.Services[service.ServerKind] = list.GetSlice()
		} else if !ok && flag.Changed {
			p.Services[service.ServerKind] = []string{flag.Value.String()}
		}
	}
	others := p.Ledger != "" || len(p.RedlockNodes)+len(p.Services) > 0
	if !p.HasRedis() && (needsRedis || !others || f.Set.Changed("master-name") || f.Set.Changed("nat-map")) {
		err := errors.New("no Redis address: set --redis or --sentinel")
		if named := f.Named(); named != nil {
			err = fmt.Errorf("%s is set, but there is %w", origin(named), err)
		}
		return p, err
	}
	if err := p.Check(); err != nil {
		return p, cmp.Or(p.Unexpanded(), err)
	}
	return p, nil
}

// FromEnvironment returns the backend that the environment variables describe, for a program that has no such flags.
// It returns nil if none of them is set. Pass its errors, and those of the backend, through InVariables.
func FromEnvironment(needsRedis bool) (_ *external.Backend, err error) {
	f := Define(pflag.NewFlagSet("", pflag.ContinueOnError))
	f.Set.VisitAll(func(flag *pflag.Flag) {
		flagvalue.Wrap(flag)
		if value, set := os.LookupEnv(Variable(flag)); set {
			if invalid, ok := errors.AsType[*pflag.InvalidValueError](f.Set.Set(flag.Name, value)); ok {
				err = fmt.Errorf("$%s: %w", Variable(flag), invalid.Unwrap()) // without the value, which may be secret
			}
		}
	})
	if err != nil || f.Named() == nil {
		return nil, err
	}
	backend, err := f.Backend(func(flag *pflag.Flag) string { return "$" + Variable(flag) }, needsRedis)
	return &backend, err
}

var flagName = regexp.MustCompile(`--[\w-]+`)

// InVariables replaces the names of the flags in a message with those of their variables, and hides their passwords.
func InVariables(message string) string {
	set := Define(pflag.NewFlagSet("", pflag.ContinueOnError)).Set
	return flagName.ReplaceAllStringFunc(redact.FromEnvironment().Hide(message), func(name string) string {
		if flag := set.Lookup(name[2:]); flag != nil {
			return "$" + Variable(flag)
		}
		return name
	})
}
