package env

import (
	"context"
	"time"
)

// Delayer adds network latency by routing connections through proxies. It is not safe for
// concurrent use.
type Delayer interface {
	// Set adds one RTT between the replicas and their primary, and another between the clients and all lock
	// servers. Traffic within an etcd or ZooKeeper ensemble is not delayed. An RTT of 0 adds no delay.
	//
	// Set takes a second or two to calibrate the proxies, and returns when all replicas are online again. If an
	// RTT is shorter than a proxy's own overhead, the error states the minimum. After an error the RTTs are
	// undefined until the next Set.
	//
	// After Set, clients must reconnect, using the addresses in NATMap.
	Set(ctx context.Context, replica, client time.Duration) error
	// SetNagle says whether the replicas behave as if they lacked TCP_NODELAY, as they do on a real network after a
	// partial resynchronization. Otherwise they behave as if they had it, whatever their sockets say. Call it after Set.
	// Turning it on needs Linux and an RTT to the replicas.
	SetNagle(ctx context.Context, on bool) error
	// RelayInProcess has the caller's process relay the replicas' traffic from the next Set on, which then takes no CPU
	// time from the servers. The RTT is exact only while that process busy-polls the network, also during Set.
	RelayInProcess()
	// NATMap maps the real and announced addresses of servers to the addresses that clients must
	// dial, as in Redis.NATMap. It is nil if no mapping is needed.
	NATMap() map[string]string
	// Check returns an error if a replica is offline or bypasses its proxy.
	Check(ctx context.Context) error
	// StartWatch has the proxies measure their RTT about 40 times a second.
	StartWatch(ctx context.Context) error
	// StopWatch returns the RTTs since StartWatch. An unused proxy yields a zero RTT.
	StopWatch(ctx context.Context) (replica, client RTT, err error)
}

// RTT is the measured round-trip time that a proxy adds. It is found by sending probes both through the proxy and
// directly to the server, during the same period.
type RTT struct {
	Requested time.Duration // as passed to Set; 0 if the proxy is unused
	// P50, P90 and P99 are percentiles of the proxied probes minus the direct median. They
	// include server jitter, which grows with load.
	P50, P90, P99 time.Duration
	Direct        time.Duration // median of the direct probes
	Probes        int64         // proxied probes
	Failed        int64         // proxied or direct probes without a reply
}
