package env

import (
	"context"
	"time"
)

// Delayer adds a network distance between servers: what they send each other
// goes through a link that delays it. Only one goroutine may use it at a time.
type Delayer interface {
	// Set puts every replica at a round trip of replica from the primary, and
	// clients at a round trip of client from every Redis server, etcd and
	// ZooKeeper, beyond what loopback takes. The members of etcd and of
	// ZooKeeper stay as near to each other as they are. Each one-way delay
	// varies within jitter, half of it on either side. A round trip of 0 uses
	// no link.
	//
	// Set calibrates each new round trip, which takes a second or two. It
	// returns when every replica is online again and Check would succeed. If
	// the round trip is too short, the error names the shortest possible; if
	// the jitter is too large, the largest. After an error the distance is
	// unknown until Set is called again.
	//
	// Clients must connect again afterwards, to the addresses of Via. Open
	// connections keep their old distance.
	Set(ctx context.Context, replica, client, jitter time.Duration) error
	// Via maps the addresses of servers, as the Stack has them or as they are
	// announced, to the addresses to dial instead. Use it for Redis.Via, and
	// look up independent Redis servers, etcd and ZooKeeper in it. It is nil
	// without a client distance.
	Via() map[string]string
	// Check tells whether replication uses the links that Set chose. Its error
	// names the replica that goes around its link or is not online. It takes
	// one round trip to each server, without a link.
	Check(ctx context.Context) error
	// Watch measures some 40 round trips a second through the links, until the
	// returned function is called. That function returns the measured trips, or
	// zero Trips where no link is in use. The links' own processes do the
	// measuring.
	Watch(ctx context.Context) (stop func(ctx context.Context) (replica, client RTT, err error), err error)
}

// RTT is a measured round trip through a link. Probes go through the link and
// around it side by side.
type RTT struct {
	Requested time.Duration // what Set was asked for; 0 if no link is in use
	// P50, P90 and P99 are the trips through the link minus the median of those
	// around it. They include the variation of the servers, which grows with
	// their load. Out and Back have the link's part alone.
	P50, P90, P99        time.Duration
	Direct               time.Duration // the median around the link
	Overhead             time.Duration // P50 when the link adds no delay
	Upstream, Downstream Delay         // to the servers, and from them
	Probes               int64         // trips through the link
	Failed               int64         // probes without a reply, through the link or around it
}

// Delay is how long a link held data back in one direction, from reading each
// chunk to passing it on.
type Delay struct {
	Requested time.Duration // the delay asked for, without jitter
	P50, P99  time.Duration
	Max       time.Duration
	Chunks    int64 // how many were passed on
}
