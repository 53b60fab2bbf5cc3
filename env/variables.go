package env

import (
	"net"
	"slices"
	"strings"

	"lockcost/env/database"
)

// Variables returns the environment variables that give a program the addresses of Redis and the
// ledger. A variable is empty if the stack has no such server.
func (s *Stack) Variables() map[string]string {
	var natMap []string
	for announced, dial := range s.Redis.NATMap {
		natMap = append(natMap, announced+"="+dial)
	}
	slices.Sort(natMap)
	var host, port, user, password string
	ledger, err := database.Parse(s.Ledger)
	if err == nil {
		host, port, _ = net.SplitHostPort(ledger.Addr)
		user, password = ledger.Credentials()
	}
	set := map[string]string{
		"LOCKCOST_REDIS":           s.Redis.Primary,
		"LOCKCOST_REPLICAS":        strings.Join(s.Redis.Replicas, ","),
		"LOCKCOST_SENTINEL":        strings.Join(s.Redis.Sentinels, ","),
		"LOCKCOST_MASTER_NAME":     s.Redis.MasterName,
		"LOCKCOST_CLUSTER":         "",
		"LOCKCOST_VIA":             strings.Join(natMap, ","),
		"LOCKCOST_REDLOCK":         strings.Join(s.RedlockNodes, ","),
		"LOCKCOST_LEDGER":          s.Ledger,
		"LOCKCOST_LEDGER_HOST":     host,
		"LOCKCOST_LEDGER_PORT":     port,
		"LOCKCOST_LEDGER_USER":     user,
		"LOCKCOST_LEDGER_PASSWORD": password,
		"LOCKCOST_LEDGER_DATABASE": ledger.Database,
	}
	if s.Redis.IsCluster() {
		set["LOCKCOST_CLUSTER"] = strings.Join(s.Redis.Addrs(), ",")
		set["LOCKCOST_REPLICAS"] = "" // discovered with CLUSTER SLOTS
	}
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
