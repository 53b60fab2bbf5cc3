package claims

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"lockcost/env"
	"lockcost/results/units"
)

// waitTimeout is the 100 in WAIT 1 100. An idle server checks it only every 100
// ms (hz 10). So if one WAIT follows another at once, it takes 200 ms.
const waitTimeout = 100 * time.Millisecond

var waitShort = Claim{
	ID:         "wait-short",
	Statement:  "WAIT can return fewer replicas than requested, so the caller must check its result.",
	Method:     "Black-hole replication, send SET and `WAIT 1 100` on one connection, and check the keys on the primary.",
	Needs:      []Need{OneReplica},
	Estimate:   4 * time.Second,
	experiment: newExperiment(withStack(env.Spec{Replicas: 1, Network: true}, measureShortWaits), judgeWaitShort),
}

// shortWaits has the results of WAIT before and during the black hole.
type shortWaits struct {
	Before  waits `json:"before"`
	During  waits `json:"black_holed"`
	Written int   `json:"written"` // keys written during the black hole that the primary has
}

type waits struct {
	Attempts int   `json:"attempts"`
	Short    int   `json:"short"`   // that returned fewer than 1
	Errors   int   `json:"errors"`  // that returned an error
	MedianNS int64 `json:"took_ns"` // median
}

func measureShortWaits(ctx context.Context, r *runner, stack *env.Stack) (m shortWaits, err error) {
	c := dial(stack, stack.Redis.Primary)
	defer c.Close()
	if m.Before, _, err = writeAndWait(ctx, c, "before"); err != nil {
		return m, err
	}
	if err := blackHole(ctx, stack); err != nil {
		return m, err
	}
	r.watch("waiting for a replica that does not answer")
	m.During, m.Written, err = writeAndWait(ctx, c, "during")
	return m, err
}

// writeAndWait writes keys, and sends WAIT after each on the same connection. It
// returns how many of the keys exist at the end.
func writeAndWait(ctx context.Context, c *redis.Client, name string) (w waits, written int, err error) {
	const times = 20
	conn := c.Conn()
	defer conn.Close()
	var keys []string
	var took []int64
	for i := range times {
		key := prefix + name + ":" + strconv.Itoa(i)
		if err := conn.SetNX(ctx, key, "owner", time.Minute).Err(); err != nil {
			return w, 0, fmt.Errorf("SET on the primary: %w", err)
		}
		start := time.Now()
		n, err := conn.Wait(ctx, 1, waitTimeout).Result()
		took = append(took, int64(time.Since(start)))
		keys = append(keys, key)
		switch {
		case err != nil:
			w.Errors++
		case n < 1:
			w.Short++
		}
	}
	slices.Sort(took)
	w.Attempts = times
	w.MedianNS = median(took)
	n, err := c.Exists(ctx, keys...).Result()
	return w, int(n), err
}

func (m shortWaits) String() string {
	return fmt.Sprintf("With replication working, %d of %d WAITs fell short. Black-holed, %d of %d returned 0 after %s "+
		"and %d failed; %d of those keys remained on the primary.",
		m.Before.Short, m.Before.Attempts, m.During.Short, m.During.Attempts, units.Duration(m.During.MedianNS),
		m.During.Errors, m.Written)
}

// judgeWaitShort treats an error as a limit, because a caller would notice it without
// checking the count.
func judgeWaitShort(m shortWaits) Judgment {
	d := m.During
	switch {
	case d.Attempts == 0 || m.Before.Short == m.Before.Attempts:
		return notRun("the replica acknowledged nothing even before replication was black-holed")
	case d.Short+d.Errors == 0:
		return fails("every WAIT counted an unreachable replica")
	case d.Errors > 0:
		return limited("%d of %d returned an error instead of a short count", d.Errors, d.Attempts)
	case d.Short < d.Attempts:
		return limited("only %d of %d fell short", d.Short, d.Attempts)
	}
	return holds("there is no error and no rollback, so a caller that ignores the count assumes that the lock " +
		"is replicated")
}

var waitOtherConnection = Claim{
	ID:        "wait-other-connection",
	Statement: "WAIT on another connection than the write returns 0 although the replica is alive.",
	Method: "Write a lock, then send `WAIT 1 500` on the same connection, a new one, one that wrote earlier, and ones " +
		"that sent PING before or after the write. Repeat with the replica paused before the write.",
	Needs:      []Need{OneReplica, Versions},
	Estimate:   4 * time.Second,
	experiment: newExperiment(withEachVersion(env.Spec{Replicas: 1}, measureOtherConnection), judgeOtherConnection),
}

// otherWaits has the results of WAIT by version, replica state and connection.
type otherWaits []otherWait

type otherWait struct {
	Server     string     `json:"server"`
	Alive      bool       `json:"replica_alive"`
	Connection connection `json:"connection"`
	Returned   int64      `json:"returned"`
	TookNS     int64      `json:"took_ns"`
}

// connection identifies the connection that sends WAIT.
type connection string

const (
	sameConnection         connection = "the write's own"
	freshConnection        connection = "a fresh one"
	writtenConnection      connection = "one that had written before"
	pingedBeforeConnection connection = "one that sent a PING before the write"
	pingedAfterConnection  connection = "one that sent a PING after it"
)

func measureOtherConnection(ctx context.Context, r *runner, stack *env.Stack) (all otherWaits, err error) {
	for _, alive := range []bool{true, false} {
		for _, on := range []connection{sameConnection, freshConnection, writtenConnection, pingedBeforeConnection,
			pingedAfterConnection} {
			r.watch(fmt.Sprintf("WAIT on %s, %s", on, r.redis))
			w := otherWait{Server: r.redis, Alive: alive, Connection: on}
			if err := w.measure(ctx, stack); err != nil {
				return nil, err
			}
			all = append(all, w)
		}
	}
	return all, nil
}

// measure writes on one connection and sends WAIT on another. All earlier writes are
// on the replica by then.
func (w *otherWait) measure(ctx context.Context, stack *env.Stack) (err error) {
	const timeout = 500 * time.Millisecond
	c := dial(stack, stack.Redis.Primary) // a new one, whose connections have not been used
	defer c.Close()
	writer, other := c.Conn(), c.Conn()
	defer writer.Close()
	defer other.Close()
	write := func(conn *redis.Conn) error { return conn.Set(ctx, prefix+"other", "owner", time.Minute).Err() }
	switch w.Connection {
	case sameConnection:
		other = writer
	case pingedBeforeConnection:
		err = other.Ping(ctx).Err()
	case writtenConnection:
		err = write(other)
	}
	if err = errors.Join(err, write(writer), writer.Wait(ctx, 1, 5*time.Second).Err()); err != nil {
		return err
	}
	if !w.Alive {
		if err := stack.Faults.Pause("replica-1"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, stack.Faults.Resume("replica-1")) }()
	}
	err = write(writer)
	if w.Connection == pingedAfterConnection {
		err = errors.Join(err, other.Ping(ctx).Err())
	}
	if err != nil {
		return err
	}
	start := time.Now()
	w.Returned, err = other.Wait(ctx, 1, timeout).Result()
	w.TookNS = int64(time.Since(start))
	return err
}

func (all otherWaits) String() string {
	var parts []string
	for i, w := range all {
		if i == 0 || w.Server != all[i-1].Server {
			parts = append(parts, fmt.Sprintf("%s: with the replica running %s; stopped %s", w.Server,
				all.returned(w.Server, true), all.returned(w.Server, false)))
		}
	}
	return strings.Join(parts, ". ") + "."
}

// returned formats the results of WAIT, grouped by value.
func (all otherWaits) returned(server string, alive bool) string {
	counts := map[int64][]string{}
	for _, w := range all {
		if w.Server == server && w.Alive == alive {
			counts[w.Returned] = append(counts[w.Returned], string(w.Connection))
		}
	}
	var parts []string
	for _, n := range slices.Sorted(maps.Keys(counts)) {
		on := strings.Join(counts[n], ", ")
		if len(counts) == 1 {
			on = "each"
		}
		parts = append(parts, fmt.Sprintf("%d on %s", n, on))
	}
	return strings.Join(parts, " and ")
}

// judgeOtherConnection judges what WAIT returned on other connections while the
// replica was alive. What it returned while the replica was stopped shows the
// real problem.
func judgeOtherConnection(all otherWaits) Judgment {
	var zero, alive, falseAcks, stopped int
	for _, w := range all {
		switch {
		case w.Connection == sameConnection: // the control
		case w.Alive:
			alive++
			if w.Returned == 0 {
				zero++
			}
		default:
			stopped++
			if w.Returned > 0 {
				falseAcks++
			}
		}
	}
	instead := fmt.Sprintf("With the replica paused, %d of %d still returned 1 for a write that it lacked: "+
		"the count is too high, not too low", falseAcks, stopped)
	if falseAcks == 0 {
		instead = "With the replica stopped none returned more than the replicas that had the write"
	}
	switch {
	case alive == 0:
		return notRun("no WAIT was sent on another connection")
	case zero == alive:
		return holds("each of %d returned 0. %s", alive, instead)
	case zero > 0:
		return limited("%d of %d returned 0. %s", zero, alive, instead)
	}
	return fails("none of %d returned 0. %s", alive, instead)
}

var bareDelete = Claim{
	ID:        "bare-delete",
	Statement: "After WAIT times out, it is safe to roll the lock back with DEL.",
	Method: "Black-hole replication. A 40 ms lock expires during its `WAIT 1 100`, and a second client acquires it. " +
		"The first rolls back with DEL or with compare-and-delete, and a third client requests the lock.",
	Needs:      []Need{OneReplica},
	Estimate:   7 * time.Second,
	experiment: newExperiment(withStack(env.Spec{Replicas: 1, Network: true}, measureRollbacks), judgeRollbacks),
}

// rollbacks has the effect of each rollback method on the second client's lock.
type rollbacks struct {
	Delete  rollback `json:"del"`
	Compare rollback `json:"compare_and_delete"`
}

type rollback struct {
	Rounds  int `json:"rounds"`  // in which the second client had the lock by then
	Deleted int `json:"deleted"` // in which its lock was deleted
	Third   int `json:"third"`   // in which a third client got it too
	Missed  int `json:"missed"`  // in which the second client did not get the lock
}

// compareAndDelete deletes a key only if it still belongs to its owner.
const compareAndDelete = `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`

func measureRollbacks(ctx context.Context, r *runner, stack *env.Stack) (m rollbacks, err error) {
	const rounds = 20
	if err := blackHole(ctx, stack); err != nil {
		return m, err
	}
	c := dial(stack, stack.Redis.Primary)
	defer c.Close()
	r.watch("rolling back unreplicated locks")
	for i := range rounds {
		name := strconv.Itoa(i)
		err := errors.Join(
			m.Delete.round(ctx, c, "del:"+name, func(key string) error { return c.Del(ctx, key).Err() }),
			m.Compare.round(ctx, c, "compare:"+name, func(key string) error {
				return c.Eval(ctx, compareAndDelete, []string{key}, "first").Err()
			}))
		if err != nil {
			return m, err
		}
	}
	return m, nil
}

// round lets the first client take a lock that expires while the client waits.
func (u *rollback) round(ctx context.Context, c *redis.Client, name string, undo func(key string) error) error {
	const ttl, others = 40 * time.Millisecond, time.Minute
	key := prefix + "undo:" + name
	conn := c.Conn()
	defer conn.Close()
	if err := conn.Do(ctx, "SET", key, "first", "NX", "PX", ttl.Milliseconds()).Err(); err != nil {
		return fmt.Errorf("acquiring the lock: %w", err)
	}
	taken := false
	var both errgroup.Group
	both.Go(func() error {
		n, err := conn.Wait(ctx, 1, waitTimeout).Result()
		if err == nil && n > 0 {
			err = errors.New("a replica that is black-holed acknowledged a write")
		}
		return err
	})
	both.Go(func() (err error) {
		time.Sleep(ttl + 20*time.Millisecond) // while the first still waits
		taken, err = c.SetNX(ctx, key, "second", others).Result()
		return err
	})
	if err := both.Wait(); err != nil {
		return err
	}
	if !taken {
		u.Missed++
		return nil
	}
	u.Rounds++
	if err := undo(key); err != nil {
		return fmt.Errorf("rolling back: %w", err)
	}
	owner, err := c.Get(ctx, key).Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	if owner != "second" {
		u.Deleted++
	}
	third, err := c.SetNX(ctx, key, "third", others).Result()
	if third {
		u.Third++
	}
	return err
}

func (m rollbacks) String() string {
	return fmt.Sprintf("DEL deleted another client's lock in %d of %d rounds (%d double grants); "+
		"compare-and-delete in %d of %d (%d).",
		m.Delete.Deleted, m.Delete.Rounds, m.Delete.Third, m.Compare.Deleted, m.Compare.Rounds, m.Compare.Third)
}

// judgeRollbacks rejects the claim if a single lock of another client was deleted,
// because no rate of that is safe.
func judgeRollbacks(m rollbacks) Judgment {
	const minRounds = 5
	switch {
	case m.Delete.Rounds < minRounds:
		return notRun("the second client got the lock in only %d rounds, need %d", m.Delete.Rounds, minRounds)
	case m.Delete.Deleted == 0:
		return holds("no other client's lock was deleted in %d rounds", m.Delete.Rounds)
	case m.Compare.Deleted > 0:
		return fails("it deletes the next holder's lock; so did compare-and-delete, in %d rounds", m.Compare.Deleted)
	}
	return fails("it deletes the next holder's lock; compare-and-delete does not")
}
