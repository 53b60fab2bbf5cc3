package results

import "strings"

// Resources is the mean usage per operation of the driver or one server, including
// warm-up. Unmeasured fields are nil.
type Resources struct {
	// CPUNS is CPU time, user and system. For the driver, it does not include
	// polling.
	CPUNS    *float64 `json:"cpu_ns_per_op"`
	BytesIn  *float64 `json:"bytes_in_per_op"` // received from clients, by the server's own count
	BytesOut *float64 `json:"bytes_out_per_op"`
	Commands *float64 `json:"commands_per_op"` // Redis commands, SQL statements, requests
	// ReplicationBytes is what a primary or leader sent to its replicas, or what a
	// replica received.
	ReplicationBytes *float64 `json:"replication_bytes_per_op"`
	Fsyncs           *float64 `json:"fsyncs_per_op"`
	// Waits counts the calls of WAIT and WAITAOF. It is nil for servers other than Redis.
	Waits *float64 `json:"waits_per_op,omitempty"`
	// Commits counts the ledger's transactions that wrote something. It is nil for
	// other servers, and for a ledger that lockcost did not start.
	Commits *float64 `json:"commits_per_op,omitempty"`
	// Unknown holds the reason for each nil field, by JSON key.
	Unknown map[string]string `json:"unknown,omitempty"`
}

// DriverResources is the driver's key in Run.Resources. The other keys are the
// names of the servers.
const DriverResources = "driver"

// Connections describes how many connections of one of the client's pools were in use at
// once. It is sampled at random times, about a millisecond apart. With a pool of
// P999 connections, 99.9 % of the samples would have found no operation waiting.
type Connections struct {
	Pool    int     `json:"pool"` // size of the pool
	Samples int64   `json:"samples"`
	Mean    float64 `json:"in_use_mean"`
	P50     int     `json:"in_use_p50"`
	P999    *int    `json:"in_use_p99_9"` // nil with fewer samples than MinSamples(P999)
	Max     int     `json:"in_use_max"`
}

// The pools of Run.Connections.
const (
	LockPool   = "lock"
	LedgerPool = "ledger"
)

// Role is the function of a node. Members of other lock services have the service's name
// as their role.
type Role string

// The roles.
const (
	RoleDriver   Role = DriverResources
	RolePrimary  Role = "primary"
	RoleReplica  Role = "replica"
	RoleSentinel Role = "sentinel"
	RoleRedlock  Role = "redlock"
	RoleLedger   Role = "ledger"
)

// RoleOf parses a node name, which records store as ROLE or ROLE-N.
func RoleOf(node string) Role {
	role, _, _ := strings.Cut(node, "-")
	return Role(role)
}

// Fields returns pointers to all measurements, in a fixed order.
func (r *Resources) Fields() []**float64 {
	return []**float64{
		&r.CPUNS, &r.BytesIn, &r.BytesOut, &r.Commands, &r.ReplicationBytes, &r.Fsyncs, &r.Waits, &r.Commits,
	}
}
