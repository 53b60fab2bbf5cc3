package service

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// This file knows the other machines that the user allows the commands to reach.

// allowVariable is the variable in $LOCKCOST_ENV_FILE that lists the allowed hosts. Its value in the shell does not
// count, because that is meant for another proxy, and often covers a company's whole network.
const allowVariable = "NO_PROXY"

const allowAdvice = `run "echo ` + allowVariable + `=HOST >> $LOCKCOST_ENV_FILE" in --setup`

var hostName = regexp.MustCompile(`^\w[\w.-]*$`)

// allowedHosts returns the other machines to which the commands may connect.
func (s *Deployment) allowedHosts() (allowed []string) {
	allow := func(origin, host string) {
		if provider := coveredHost(host, s.Gateway.Hosts()); provider != "" {
			s.fail(&OutputError{Usage: true, Message: origin + " cannot allow " + host + ", because the calls to " +
				provider + " would then go to the real host, and not to its simulation or stub"})
			return
		}
		allowed = append(allowed, host)
	}
	if engine, err := url.Parse(s.inherited.getenv("DOCKER_HOST")); err == nil && engine.Hostname() != "" {
		allow("$DOCKER_HOST", engine.Hostname())
	}
	for host := range strings.SplitSeq(s.shared()[allowVariable], ",") {
		if hostName.MatchString(host) || net.ParseIP(host) != nil {
			allow(allowVariable+" in $LOCKCOST_ENV_FILE", host)
		} else if host != "" {
			s.fail(&OutputError{Usage: true, Message: allowVariable + " in $LOCKCOST_ENV_FILE must list whole host names " +
				"or IP addresses, without ports, and with only a comma between them"})
		}
	}
	return allowed
}

// coveredHost returns one of the hosts that a client would call without a proxy if NO_PROXY had the entry, or "". Most
// clients apply a name to its subdomains too, and some, such as wget, to every name that ends with it.
func coveredHost(entry string, hosts []string) string {
	canonical := func(name string) string { return strings.TrimSuffix(strings.ToLower(name), ".") }
	i := slices.IndexFunc(hosts, func(host string) bool {
		if ip := net.ParseIP(entry); ip != nil {
			return ip.Equal(net.ParseIP(host))
		}
		return strings.HasSuffix(canonical(host), canonical(entry))
	})
	if i < 0 {
		return ""
	}
	return hosts[i]
}
