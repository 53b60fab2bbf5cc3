// Package results defines the stored records of runs, sweeps, failover trials and drills.
// Its subpackages save, analyze and format them, and depend on no other part of lockcost,
// so every table can be regenerated from a result directory.
//
// The records use three words of their own:
//
//   - A span is a timed part of an operation, such as the acquire or the whole job. Spans may
//     contain each other, as they do in a trace.
//   - A hop is a link to which lockcost can add an RTT: from the client to the lock service, from
//     the primary to its replicas, or from the client to the ledger.
//   - A solo run is one in which a path has the servers to itself, instead of taking turns with others.
package results

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Schema names the layout of run.json. It gets a new number when a change breaks
// existing readers.
const Schema = "lockcost/run/v8"

// Record is the content of run.json: the record of one `lockcost run` or `lockcost sweep`. All times
// are in nanoseconds.
type Record struct {
	Schema      string      `json:"schema"`
	StartedAt   time.Time   `json:"started_at"`
	EndedAt     time.Time   `json:"ended_at"`
	Interrupted bool        `json:"interrupted"`
	Arguments   []string    `json:"arguments,omitempty"` // the command-line flags, for resuming, without secrets
	Environment Environment `json:"environment"`
	Driver      Driver      `json:"driver"`
	Plan        Plan        `json:"plan"`
	Anomalies   []Anomaly   `json:"anomalies,omitempty"`  // including those of solo runs and invalid runs
	SLOChecks   []SLOCheck  `json:"slo_checks,omitempty"` // for each SLO and path, once the run is complete
	Capacity    []Capacity  `json:"capacity,omitempty"`   // for each path of a sweep
	CutShort    string      `json:"cut_short,omitempty"`  // why a sweep could not climb to a limit
	Paths       []Path      `json:"paths"`
}

// Driver records whether the driver, which is the process that generates the load, busy-polled or slept while
// waiting. The driver tries both against a server with a known delay, and picks the mode that measures that delay
// more accurately.
type Driver struct {
	Spins bool `json:"spins"` // busy-polls instead of sleeping
}

// Effect describes what is done under the lock. Only paths with the same effect are compared, because
// a CPU that the ledger keeps busy responds faster than an idle one.
type Effect string

const (
	EffectCharge Effect = "charge" // the protected job: read the order, charge it if unpaid
	EffectNone   Effect = "none"   // acquire and release only
)

// Plan is the configuration of a run, with defaults filled in.
type Plan struct {
	Paths         []string `json:"paths"` // controls first
	Effect        Effect   `json:"effect"`
	RatePerS      float64  `json:"rate_per_s"`
	DurationNS    int64    `json:"duration_ns"`               // measured time of each path in a round
	JobDurationNS int64    `json:"job_duration_ns,omitempty"` // if set, its minimum in job-only rounds
	WarmupNS      int64    `json:"warmup_ns"`                 // load before the measured window
	SliceNS       int64    `json:"slice_ns"`                  // shortest turn of a path within a round
	Rounds        int      `json:"rounds"`                    // number of rounds on each network
	Arrivals      string   `json:"arrivals"`                  // constant or poisson
	Workers       int      `json:"workers"`                   // maximum number of operations in flight
	OpTimeoutNS   int64    `json:"op_timeout_ns"`
	Seed          uint64   `json:"seed"`
	TTLNS         int64    `json:"ttl_ns"`
	HoldNS        int64    `json:"hold_ns"`
	CallsProvider bool     `json:"calls_provider,omitempty"` // every job makes an HTTP call that takes HoldNS
	// Keys is the number of hot keys, and HotShare the share of the jobs that go to them. If Utilizations is set,
	// RatePerS is 0, and the paths are instead measured at the rates that give the keys these utilizations (see
	// HotKey.Utilization).
	Keys             int       `json:"keys"`
	HotShare         float64   `json:"hot_share_ratio,omitempty"`
	Utilizations     []float64 `json:"utilizations_ratio,omitempty"`
	AcquireTimeoutNS int64     `json:"acquire_timeout_ns"`
	WaitReplicas     int       `json:"wait_replicas"`
	WaitTimeoutNS    int64     `json:"wait_timeout_ns"`
	Networks         []Network `json:"networks"`
	LedgerSync       bool      `json:"ledger_sync,omitempty"` // the first network is repeated with synced commits
	// ClientDelay says what added the client's RTT: "timer", "proxy", or "" if there is none.
	ClientDelay string `json:"client_delay,omitempty"`
	Env         string `json:"env"`
	Replicas    *int   `json:"replicas"` // nil if the server does not report them
	Sentinels   int    `json:"sentinels"`
	Durability  string `json:"durability"` // relaxed or strict; "": the servers' own defaults
	// In a distributed run, several drivers share the load, and RatePerS is their total rate. Driver is the number of
	// the one that wrote this record, from 1, or 0 in a merged record. RunID is random, and the same for all of them.
	Driver  int    `json:"driver,omitempty"`
	Drivers int    `json:"drivers,omitempty"`
	RunID   string `json:"run_id,omitempty"`
	// NotRun lists the skipped paths, each with the reason.
	NotRun []string `json:"not_run,omitempty"`
	// Instances is the number of clients that share the load, and Pool the number of connections of each. They are 0
	// for a single client, and if lockcost chose the size.
	Instances int    `json:"instances,omitempty"`
	Pool      int    `json:"pool,omitempty"`
	Sweep     *Sweep `json:"sweep,omitempty"` // nil for a run at one rate
}

// External reports whether the servers are the user's, and were not started by lockcost.
func (p Plan) External() bool { return p.Env == "external" }

// Environment describes the machine and the servers.
type Environment struct {
	CPU         string    `json:"cpu"`
	CPUs        int       `json:"cpus"`
	MemoryBytes int64     `json:"memory_bytes"`
	OS          string    `json:"os"`
	Arch        string    `json:"arch"`
	Kernel      string    `json:"kernel"`
	Virtual     string    `json:"virtualization"` // "" if none was detected
	ClockSource string    `json:"clock_source"`
	Go          string    `json:"go"`
	Lockcost    string    `json:"lockcost"` // revision of lockcost
	Placement   Placement `json:"placement"`
	Topology    string    `json:"topology"` // one line, for the subtitle of a figure
	Servers     []Server  `json:"servers"`
	Clients     []Client  `json:"clients,omitempty"` // the lock libraries and custom clients on Redis
	// TLS says how the certificates of Redis were checked; "" for plaintext.
	TLS string `json:"tls,omitempty"`
	// ReleaseCommand is the command with which some paths released their locks in place of a script, such as DELEX.
	ReleaseCommand string `json:"release_command,omitempty"`
	// Unavailable lists the optional commands that the Redis endpoint lacks.
	Unavailable []UnavailableCommand `json:"unavailable_commands,omitempty"`
	// ClusterShards is the number of primaries of a Redis Cluster, and 0 for other topologies.
	// Plan.Replicas then counts the replicas of one shard.
	ClusterShards int      `json:"cluster_shards,omitempty"`
	Notes         []string `json:"notes,omitempty"` // caveats
	// Reports holds what the user's servers said about themselves during a run or a sweep.
	Reports ServerReports `json:"server_reports,omitempty"`
	// Incidents lists the failovers of the ledger, a driver that has failed, and anything that could not be removed
	// from the servers.
	Incidents []string `json:"incidents,omitempty"`
}

// Ledger returns the ledger's product name, such as "PostgreSQL", or "" without a ledger.
func (e Environment) Ledger() string {
	for _, s := range e.Servers {
		if RoleOf(s.Name) == RoleLedger {
			return s.Kind
		}
	}
	return ""
}

// UnavailableCommand is a Redis command that a managed service, a proxy or an ACL removed.
type UnavailableCommand struct {
	Command string `json:"command"`
	Reason  string `json:"reason"`
}

// Placement describes which CPUs the driver and the servers used.
type Placement struct {
	Pinned       bool  `json:"pinned"`
	HighPriority bool  `json:"high_priority"` // the driver ran at nice -20
	DriverCPUs   []int `json:"driver_cpus"`
	ServerCPUs   []int `json:"server_cpus"`
	// RedisPriority describes how Redis got priority over the other servers on its CPUs:
	// realtime, nice, others lowered, or "" for no priority.
	RedisPriority string `json:"redis_priority,omitempty"`
	Note          string `json:"note,omitempty"` // what is not pinned, and why
}

// Server is one server, with the settings that affect its guarantees.
type Server struct {
	Name     string            `json:"name"` // primary, replica-1, sentinel-1, ledger
	Kind     string            `json:"kind"` // redis, sentinel, mariadb, mysql
	Version  string            `json:"version"`
	Address  string            `json:"address"` // never with a password
	Settings map[string]string `json:"settings"`
}

// Settings returns the JSON encoding of each field of the plan, by its key.
func (p Plan) Settings() map[string]string {
	settings := map[string]string{}
	for field, value := range reflect.ValueOf(p).Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		text, _ := json.Marshal(value.Interface()) // an unencodable record fails when it is saved
		settings[key] = string(text)
	}
	return settings
}

// Title returns "whole job" or "lock alone".
func (e Effect) Title() string {
	if e == EffectCharge {
		return "whole job"
	}
	return "lock alone"
}

// Versions returns the names of servers with their versions, each once: "Redis
// 7.0.15".
func Versions(servers []Server) (names []string) {
	for _, s := range servers {
		version := s.Version
		if i := strings.IndexAny(version, "-+"); i > 0 { // MariaDB appends more words to its version
			version = version[:i]
		}
		name := strings.TrimSpace(s.Kind + " " + version)
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
