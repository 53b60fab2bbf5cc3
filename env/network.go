package env

import (
	"context"
	"time"
)

// Network injects network faults through proxies, each of which carries one Route. There is a route from each
// replica to its primary, from the Sentinels to the primary, to each etcd member from its peers, and from each of
// the Clients to every lock server and Sentinel.
//
// In a Redis Cluster and in ZooKeeper every node has two routes to every other node: see Route.Bus.
//
// A route still leads to the same server after a failover. A replica that Sentinel points to a new primary
// connects to it directly, without a proxy.
type Network interface {
	// Set changes the state of a route immediately, for open and new connections. Data that is
	// no longer held is delivered, or discarded if the route is cut.
	Set(ctx context.Context, w Route, s RouteState) error
	// Heal resets all routes to the zero state.
	Heal(ctx context.Context) error
	// Redis returns the stack's Redis with a NATMap that sends one of the Clients through its own
	// proxies. It dials the Sentinels directly.
	Redis(client string) Redis
	// Address returns the address of a client's proxy to a node, or "" if there is no such
	// route.
	Address(client, node string) string
	// Check returns an error if a replica bypasses its proxy or is no longer a replica,
	// regardless of the route's state. See Spec.FailoverTimeout.
	Check(ctx context.Context) error
}

// Route identifies a proxy by the side that dials and the node that it dials.
type Route struct {
	From string // a node's name, Sentinels, Peers, or one of the Clients
	To   string // a node's name
	Bus  bool   // the cluster bus or ZooKeeper's election port, instead of the replication port
}

// Peers is a value of Route.From that stands for all other members of the ensemble of Route.To. Such a route
// does not affect connections that Route.To itself has opened.
const Peers = "peers"

// Sentinels is a value of Route.From that stands for all Sentinels together.
const Sentinels = "sentinels"

// Clients names the clients that have their own proxies.
var Clients = [2]string{"first", "second"}

// RouteState is the fault that a proxy injects. The zero value forwards everything
// immediately.
type RouteState struct {
	// Delay is added in each direction. A change also applies to data in flight.
	Delay time.Duration
	// Nagle holds back the data that goes to the server, as TCP does over the delay if the client lacks TCP_NODELAY. It
	// treats every write as smaller than a segment.
	Nagle bool
	// HoldRequests stops the data that goes to the server, and HoldReplies the data that comes from it. The data
	// is buffered, with backpressure, and delivered in order when the hold ends, as after a TCP retransmission. It
	// is discarded if both sides have closed by then.
	//
	// New connections are accepted, but with HoldRequests the server is dialed only when the hold ends.
	HoldRequests, HoldReplies bool
	// HoldFrom holds back a connection's requests as HoldRequests does, but starts only when the proxy reads data
	// that contains this text, such as "COMMIT". Text that is split over two reads is not found.
	HoldFrom string
	// Cut resets (RST) all open and new connections and discards data in flight. It overrides
	// the other fields.
	Cut bool
}
