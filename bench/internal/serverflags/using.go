package serverflags

import (
	"fmt"
	"strings"

	"lockcost/bench/internal/redact"
	"lockcost/env/external"
	"lockcost/workloads"
)

// Using returns the line that names the user's servers, without their passwords. origin returns the name by which the
// user has set a flag.
func Using(servers external.Backend, origin func(flag string) string) string {
	var named []string
	add := func(flag string, addresses ...string) {
		var safe []string
		for _, address := range addresses {
			safe = append(safe, redact.Address(address))
		}
		if list := strings.Join(safe, ","); list != "" {
			named = append(named, fmt.Sprintf("%s (%s)", list, origin(flag)))
		}
	}
	add("redis", servers.Redis)
	add("sentinel", servers.Sentinels...)
	add("ledger", servers.Ledger)
	add("redlock", servers.RedlockNodes...)
	for _, service := range workloads.Services() {
		add(service.Name, servers.Services[service.ServerKind]...)
	}
	return "Using " + strings.Join(named, ", ")
}
