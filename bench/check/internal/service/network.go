package service

import (
	"net"

	"lockcost/bench/check/internal/httpsproxy"
	"lockcost/bench/check/internal/proxy"
	"lockcost/env"
	"lockcost/env/database"
)

// network is a proxy for each server. Each instance has its own, so that lockcost knows who has sent a step.
type network struct {
	proxies   []*proxy.Proxy
	endpoint  *proxy.Proxy // the one that follows the primary; nil with Sentinel
	https     *httpsproxy.Server
	addresses map[string]string // those of the proxies, as environment variables
}

func (s *Deployment) newNetwork(stack *env.Stack, in *Instance) (*network, error) {
	n, i := new(network), interceptor{s, in}
	s.networks = append(s.networks, n) // so that Close closes it even after an error
	redis, err := n.proxyRedis(stack.Redis, i, s.Redis.Track)
	if err != nil {
		return nil, err
	}
	ledger, err := n.proxyLedger(stack.Ledger, i)
	if err != nil {
		return nil, err
	}
	if n.https, err = httpsproxy.Start(s.authority, proxy.Provider(s.Gateway, i, i.fault), &s.failedCalls); err != nil {
		return nil, err
	}
	n.addresses = (&env.Stack{Redis: redis, Ledger: ledger}).Variables()
	n.addresses["LOCKCOST_PROVIDER"] = n.https.URL()
	return n, nil
}

// proxyRedis returns the addresses to give to the service. They never include that of a node, because a node's role
// changes.
func (n *network) proxyRedis(r env.Redis, i interceptor, track proxy.Tracker) (addresses env.Redis, err error) {
	ports := new(proxy.Ports)
	if len(r.Sentinels) == 0 {
		if n.endpoint, err = proxy.Redis(r.Primary, i, track, ports); err != nil {
			return addresses, err
		}
		n.proxies = append(n.proxies, n.endpoint)
		return env.Redis{Primary: n.endpoint.Addr()}, nil
	}
	for _, addr := range []string{r.Primary, r.Replicas[0]} {
		p, err := proxy.Redis(addr, i, track, ports)
		if err != nil {
			return addresses, err
		}
		ports.Add(addr, p)
		n.proxies = append(n.proxies, p)
	}
	addresses.MasterName = r.MasterName
	for _, addr := range r.Sentinels {
		p, err := proxy.Sentinel(addr, i, ports)
		if err != nil {
			return addresses, err
		}
		ports.Add(addr, p)
		n.proxies, addresses.Sentinels = append(n.proxies, p), append(addresses.Sentinels, p.Addr())
	}
	return addresses, nil
}

// proxyLedger returns the data source name to give to the service.
func (n *network) proxyLedger(dsn string, i interceptor) (string, error) {
	ledger, err := database.Parse(dsn)
	if err != nil {
		return "", err
	}
	start := proxy.MySQL
	if ledger.Engine == database.Postgres {
		start = proxy.Postgres
	}
	p, err := start(ledger.Addr, i)
	if err != nil {
		return "", err
	}
	n.proxies = append(n.proxies, p)
	return ledger.WithAddr(p.Addr()), nil
}

// ports returns the ports on which the proxies listen.
func (n *network) ports() []string {
	ports := n.https.Ports()
	for _, p := range n.proxies {
		_, port, _ := net.SplitHostPort(p.Addr())
		ports = append(ports, port)
	}
	return ports
}

func (n *network) close() {
	for _, p := range n.proxies {
		p.Close()
	}
	if n.https != nil {
		n.https.Close()
	}
}
