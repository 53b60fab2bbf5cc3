package env

import (
	"context"
	"time"
)

// Network has links between nodes that can be broken: from each replica to the
// primary, from the Sentinels to the primary, to each member of etcd from its
// peers, and from each of two clients to every server except the Sentinels and
// the ledger. ZooKeeper's servers reach each other without a link, because they
// announce their own addresses.
//
// A link always leads to the same server, even after a failover. A replica that
// Sentinel sends to another primary follows it without a link. An old primary
// that comes back becomes a replica, which the Sentinels reach and know by
// their link.
type Network interface {
	// Set changes the state of one way at once, for open and new connections.
	// If the new state no longer holds data back, held data is passed on, or
	// discarded if the way is cut. An error names the way. It fails for an
	// unknown way, an impossible state, and links that have ended.
	Set(ctx context.Context, w Route, s RouteState) error
	// Heal puts every way back to the zero state.
	Heal(ctx context.Context) error
	// Redis returns how a client reaches the Redis servers through its own
	// links: the stack's Redis with a Via for every address that a server is
	// known by or announces. Sentinels are reached without a link. A client
	// that is not in Clients gets no links at all.
	Redis(client string) Redis
	// Address returns where a client reaches a node through its own link. It is
	// "" if the client is not in Clients, or if the node is a Sentinel or the
	// ledger.
	Address(client, node string) string
	// Check tells whether every replica still reaches the primary through its
	// link, whatever the state of the link. Its error names a replica that goes
	// around its link or is no replica any more. Sentinel sends a replica
	// around its link if it has seen an unexpected address for the length of
	// failover-timeout (+fix-slave-config).
	Check(ctx context.Context) error
}

// Route is a link: who connects, and to which node.
type Route struct {
	From string // replica-1 and so on, Sentinels, Peers, or one of the Clients
	To   string // primary; for Peers a member of etcd; for a client any node with a link
}

// Peers as From means all other members of To's cluster. A member also answers
// its peers on connections that it opened itself. So the way to a member holds
// back only what arrives on connections from its peers, and its replies on
// them.
const Peers = "peers"

// Sentinels as From means all Sentinels together.
const Sentinels = "sentinels"

// Clients are the clients with their own links.
var Clients = [2]string{"first", "second"}

// RouteState is what a link does to the data. The zero state passes everything on
// at once.
type RouteState struct {
	// Delay is how long each chunk is held back, in each direction. A change
	// applies at once to chunks on their way.
	Delay time.Duration
	// HoldRequests and HoldReplies are black holes: nothing passes from the
	// connecting side, or to it. Held data stays in the link or in the sockets'
	// buffers. When these are full, the sender has to wait. When the hole is
	// closed, the held data arrives first and the end of the connection after
	// it, as if TCP had sent it again. If both sides are gone, the connection
	// is closed and its data is discarded.
	//
	// New connections seem to succeed. With HoldRequests, the link connects to
	// the server only when the hole is closed, if the client is still there.
	HoldRequests, HoldReplies bool
	// HoldFrom holds back a connection's requests as HoldRequests does, but only
	// from the first chunk that contains this text, such as "COMMIT". Text that
	// is split over two chunks is not found.
	HoldFrom string
	// Cut resets (RST) both sides of every open and new connection, and
	// discards the data on its way. It overrides all other fields.
	Cut bool
	// BytesPerS limits each direction of a connection; 0 means no limit. The
	// data passes in pieces of 10 ms.
	BytesPerS int64
}
