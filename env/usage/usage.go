// Package usage reads cumulative counters of a stack's servers: CPU time, requests, calls of WAIT,
// and commits. Usage over a period is the difference between two readings.
package usage

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/database"
)

// Counter names a counter of one server.
type Counter struct {
	Node string
	Kind Kind
}

// Kind is what a Counter counts.
type Kind int

// The kinds of counters.
const (
	CPU      Kind = iota // user and system time, in nanoseconds
	Waits                // calls of WAIT and WAITAOF
	Requests             // requests to a primary, except from replicas and Sentinels; a pipeline counts as one
	Commits              // the ledger's transactions that wrote something
)

// Usage holds the counters that are known.
type Usage map[Counter]float64

// Since returns what was used between before and u. It omits the counters that a restart
// has reset.
func (u Usage) Since(before Usage) Usage {
	used := Usage{}
	for c, now := range u {
		if then, ok := before[c]; ok && now >= then {
			used[c] = now - then
		}
	}
	return used
}

// Meter reads the servers of a stack. It keeps its connections open. It is not safe for
// concurrent use.
type Meter struct {
	nodes  []env.Node
	owned  bool                     // lockcost started the servers, so no other client sends requests
	redis  map[string]*redis.Client // by node
	ledger *env.Ledger              // nil unless lockcost started it: other clients' commits would count too

	// For PostgreSQL, commits is the number of commits since the first reading, and nextXID is the first
	// transaction ID that has not been counted yet.
	commits float64
	nextXID sql.NullInt64
}

// NewMeter returns a meter for the stack's servers. It does not connect yet.
func NewMeter(s *env.Stack) *Meter {
	m := &Meter{nodes: s.Nodes, owned: s.Owned, redis: map[string]*redis.Client{}}
	for _, n := range s.Nodes {
		switch {
		case n.Kind == env.KindRedis && s.Redis.Supports(env.CmdInfo):
			m.redis[n.Name] = s.Redis.Client(n.Addr)
		case isLedger(n) && s.Owned:
			m.ledger, _ = env.OpenLedger(s.Ledger) // without it, the commits are unknown
		}
	}
	return m
}

// isLedger reports whether a node is the ledger's primary.
func isLedger(n env.Node) bool { return n.Kind == env.KindLedger && n.Name != env.LedgerReplicaName }

// Read reads all servers concurrently. For a server that does not respond, the result has at most the
// CPU time, which the kernel reports.
func (m *Meter) Read(ctx context.Context) Usage {
	u := Usage{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range m.nodes {
		set := func(kind Kind, value float64) {
			mu.Lock()
			defer mu.Unlock()
			u[Counter{n.Name, kind}] = value
		}
		wg.Go(func() {
			if client := m.redis[n.Name]; client != nil {
				readRedis(ctx, client, m.owned, set)
			}
			if isLedger(n) && m.ledger != nil {
				if commits, err := m.readCommits(ctx); err == nil {
					set(Commits, commits)
				}
			}
			// The server is the first process of its container, so containers and processes
			// are measured alike. PostgreSQL forks a child per connection.
			if used, ok := cpuTime(n.PID, n.Service != nil); ok {
				set(CPU, float64(used))
			}
		})
	}
	wg.Wait()
	return u
}

// CPUTime returns the user and system time that all servers of a stack have used, as far as the kernel reports it.
func CPUTime(s *env.Stack) (total time.Duration) {
	for _, n := range s.Nodes {
		used, _ := cpuTime(n.PID, n.Service != nil)
		total += used
	}
	return total
}

// OwnCPUTime returns the CPU time of this process so far, or 0 if it is unknown.
func OwnCPUTime() time.Duration {
	used, _ := cpuTime(os.Getpid(), false)
	return used
}

func readRedis(ctx context.Context, client *redis.Client, owned bool, set func(Kind, float64)) {
	text := client.Info(ctx, "all").Val()
	info := env.ParseInfo(text)
	var system, user float64
	if _, err := fmt.Sscan(info["used_cpu_sys"]+" "+info["used_cpu_user"], &system, &user); err == nil {
		set(CPU, (system+user)*1e9)
	}
	if strings.Contains(text, "# Commandstats") { // the section omits commands that were never called
		calls := func(command string) (n float64) {
			_, _ = fmt.Sscanf(info["cmdstat_"+command], "calls=%f", &n)
			return n
		}
		set(Waits, calls("wait")+calls("waitaof"))
		// Count the requests by Redis's reads from its sockets. Its command counts would include the commands
		// inside scripts.
		reads, err := strconv.ParseFloat(info["total_reads_processed"], 64)
		if err == nil && owned && info["role"] == "master" {
			set(Requests, reads-calls("replconf")-calls("ping")-calls("info"))
		}
	}
}

func (m *Meter) readCommits(ctx context.Context) (n float64, err error) {
	if m.ledger.Address.Engine == database.MySQL { // env/internal/assembly enables this counter
		const query = "SELECT count FROM information_schema.innodb_metrics WHERE name = 'trx_rw_commits'"
		err = m.ledger.QueryRowContext(ctx, query).Scan(&n)
		return n, err
	}
	// PostgreSQL's statistics lag by up to ten seconds, and include reads. Transaction IDs are
	// current, and only writes get one.
	const query = `SELECT next,
		(SELECT count(*) FROM generate_series($1::bigint, next - 1) AS id WHERE txid_status(id) = 'committed')
		FROM txid_snapshot_xmax(txid_current_snapshot()) AS next`
	err = m.ledger.QueryRowContext(ctx, query, m.nextXID).Scan(&m.nextXID, &n)
	m.commits += n
	return m.commits, err
}

// Close closes the connections.
func (m *Meter) Close() (err error) {
	for _, client := range m.redis {
		err = errors.Join(err, client.Close())
	}
	if m.ledger != nil {
		err = errors.Join(err, m.ledger.Close())
	}
	return err
}
