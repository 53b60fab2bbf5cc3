package env

import (
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockcost/env/database"
)

// Variables returns the environment variables that tell a program how to reach Redis. Those that do
// not apply are empty. The command of `lockcost env`, the service under `lockcost check` and the
// adapters of the lock libraries all get these. Where lockcost has a flag for the same setting,
// the flag reads the same variable.
func (r Redis) Variables() map[string]string {
	var natMap []string
	for announced, dial := range r.NATMap {
		natMap = append(natMap, announced+"="+dial)
	}
	slices.Sort(natMap)
	replicas, cluster := r.Replicas, []string{}
	if r.IsCluster() {
		replicas = nil // discovered with CLUSTER SLOTS
		for _, addr := range r.Addrs() {
			cluster = append(cluster, r.DialAddr(addr))
		}
	}
	return map[string]string{
		"LOCKCOST_REDIS":               r.DialAddr(r.Primary),
		"LOCKCOST_REPLICAS":            strings.Join(replicas, ","),
		"LOCKCOST_SENTINEL":            strings.Join(r.Sentinels, ","),
		"LOCKCOST_MASTER_NAME":         r.MasterName,
		"LOCKCOST_CLUSTER":             strings.Join(cluster, ","),
		"LOCKCOST_NAT_MAP":             strings.Join(natMap, ","),
		"LOCKCOST_DB":                  strconv.Itoa(r.DB),
		"LOCKCOST_USERNAME":            r.Username,
		"LOCKCOST_PASSWORD":            r.Password,
		"LOCKCOST_REDIS_PASSWORD_FILE": absolute(r.PasswordFile),
		"LOCKCOST_SENTINEL_USERNAME":   r.SentinelUsername,
		"LOCKCOST_SENTINEL_PASSWORD":   r.SentinelPassword,
		"LOCKCOST_TLS":                 trueOrEmpty(r.TLS != nil),
		"LOCKCOST_TLS_CA":              absolute(r.TLSOptions.CA),
		"LOCKCOST_TLS_CERT":            absolute(r.TLSOptions.Cert),
		"LOCKCOST_TLS_KEY":             absolute(r.TLSOptions.Key),
		"LOCKCOST_TLS_SERVER_NAME":     r.TLSOptions.ServerName,
		"LOCKCOST_TLS_SKIP_VERIFY":     trueOrEmpty(r.TLSOptions.SkipVerify),
	}
}

// absolute returns the absolute path of file, because the program that gets it may run in another directory. It
// returns "" for "".
func absolute(file string) string {
	if abs, err := filepath.Abs(file); err == nil && file != "" {
		return abs
	}
	return file
}

func trueOrEmpty(b bool) string {
	if b {
		return "true"
	}
	return ""
}

// Variables returns the variables of the stack's Redis, and those with the addresses of its Redlock
// nodes and its ledger. A variable is empty if the stack has no such server.
func (s *Stack) Variables() map[string]string {
	var host, port, user, password string
	ledger, err := database.Parse(s.Ledger)
	if err == nil {
		host, port, _ = net.SplitHostPort(ledger.Addr)
		user, password = ledger.Credentials()
	}
	set := s.Redis.Variables()
	set["LOCKCOST_REDLOCK"] = strings.Join(s.RedlockNodes, ",")
	set["LOCKCOST_LEDGER"] = s.Ledger
	set["LOCKCOST_LEDGER_HOST"] = host
	set["LOCKCOST_LEDGER_PORT"] = port
	set["LOCKCOST_LEDGER_USER"] = user
	set["LOCKCOST_LEDGER_PASSWORD"] = password
	set["LOCKCOST_LEDGER_DATABASE"] = ledger.Database
	return set
}

// WithVariables returns a copy of environ, which is in the form of os.Environ, with the variables
// set. Those with an empty value are removed.
func WithVariables(environ []string, variables map[string]string) []string {
	all := slices.DeleteFunc(slices.Clone(environ), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		_, replaced := variables[name]
		return replaced
	})
	for name, value := range variables {
		if value != "" {
			all = append(all, name+"="+value)
		}
	}
	return all
}
