package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// Requirements lists what a path needs from Redis.
type Requirements struct {
	Path     string // path name, for error messages
	Replicas int    // how many must acknowledge; 0 if the path does not wait
	Tokens   bool   // the path mints tokens in Redis
	// WaitAOF is set if the path uses WAITAOF instead of WAIT.
	WaitAOF bool
	// Scriptless is set if the path can do without scripts.
	Scriptless bool
	Prefix     string // key prefix
}

// Check verifies that every primary meets a path's requirements. Its error is one line
// with the server, the problem and a suggested fix. Its probe keys are deleted, or expire
// after 10 s if it is interrupted.
func Check(ctx context.Context, client *Client, needs Requirements) error {
	_, clustered := client.router.(*cluster)
	if err := client.forEachPrimary(ctx, func(n *node, tag string) error {
		return n.check(ctx, needs, needs.Prefix+"check"+tag, clustered)
	}); err != nil {
		return err
	}
	for n, tags := range client.router.tags() {
		if err := client.checkExclusion(ctx, n, needs.Prefix+"check:"+client.newOwner()+tags[0]); err != nil {
			return err
		}
	}
	return nil
}

// checkExclusion requests the same lock on every connection to n, and fails if more than one gets it or if one
// reaches a replica. That can happen behind a load balancer.
func (c *Client) checkExclusion(ctx context.Context, n *node, key string) error {
	var grants, readOnly atomic.Int64
	err := n.eachConnection(ctx, c.PoolSize(), func(attempt context.Context, conn *redis.Conn) (func(), error) {
		switch err := conn.Do(attempt, "set", key, "1", "nx", "px", probeTTL.Milliseconds()).Err(); {
		case err == nil:
			grants.Add(1)
			return func() { conn.Del(context.WithoutCancel(ctx), key) }, nil
		case replyCode(err) == "READONLY":
			readOnly.Add(1)
		case !errors.Is(err, redis.Nil) && !slotMoved(err):
			return nil, err
		}
		return nil, nil
	})
	switch {
	case grants.Load() > 1:
		return fmt.Errorf("%w: Redis at %s granted one key to %d connections at once, so it leads to several primaries; "+
			"route it to one, or give the address of the Sentinels or of a Cluster node",
			lock.ErrNotExclusive, n.name, grants.Load())
	case readOnly.Load() > 0:
		return fmt.Errorf("%d of %d connections to Redis at %s reach a read-only replica: route them all to the primary",
			readOnly.Load(), c.PoolSize(), n.name)
	}
	return err
}

// check verifies one primary, which must own key.
func (n *node) check(ctx context.Context, needs Requirements, key string, clustered bool) error {
	switch u := n.unavailable; {
	case !needs.Scriptless && u[env.CmdEval] != "":
		return n.lacks(needs, string(env.CmdEval), u[env.CmdEval])
	case needs.WaitAOF && u[env.CmdInfo] != "": // checkAOF needs INFO
		return n.lacks(needs, string(env.CmdInfo), u[env.CmdInfo])
	case !needs.WaitAOF && needs.Replicas > 0 && u[env.CmdWait] != "":
		return n.lacks(needs, string(env.CmdWait), u[env.CmdWait])
	}
	var fields map[string]string
	if n.unavailable[env.CmdInfo] == "" {
		info, err := n.Info(ctx).Result()
		if err != nil {
			return n.explainACL(fmt.Errorf("INFO of %s: %w", n.name, err), "INFO")
		}
		fields = env.ParseInfo(info)
	}
	if fields["cluster_enabled"] == "1" && !clustered {
		return fmt.Errorf("%s is a Redis Cluster node, but was given as a standalone server", n.name)
	}
	if needs.WaitAOF {
		if err := n.checkAOF(needs, fields); err != nil {
			return err
		}
	}
	if err := n.checkCommands(ctx, needs, key, clustered); err != nil {
		if advice := env.SyncAdvice(fields); advice != "" && replyCode(err) == "NOREPLICAS" {
			return fmt.Errorf("%s has fewer replicas online than min-replicas-to-write: %s", n.name, advice)
		}
		return err
	}
	if needs.Tokens && !clustered {
		if err := n.checkUnsharded(ctx, needs, key); err != nil {
			return err
		}
	}
	if online := env.OnlineReplicas(fields); fields["connected_slaves"] != "" && online < needs.Replicas {
		return lock.Unsupportedf("too few replicas are online: %s needs %d, and %s has %d; %s",
			needs.Path, needs.Replicas, n.name, online, cmp.Or(env.SyncAdvice(fields), "start more"))
	}
	return nil
}

func (n *node) lacks(needs Requirements, command string, reason env.Reason) error {
	return lock.Unsupportedf("%s needs %s, which %s lacks (%s)", needs.Path, command, n.name, reason)
}

// checkUnsharded returns an error if n is a proxy that shards keys over several servers. twemproxy routes a script
// by its first key, so each backend would get its own fencing counter, and a lock's tokens could decrease whenever
// the lock moves to another backend.
func (n *node) checkUnsharded(ctx context.Context, needs Requirements, key string) error {
	const samples = 32
	cmds := []redis.Cmder{probeSet(ctx, key)}
	for range samples {
		cmds = append(cmds, redis.NewCmd(ctx, "eval", "return redis.call('GET', KEYS[2])", 2, key+rand.Text(), key))
	}
	send(ctx, n.Pipeline(), append(cmds, redis.NewCmd(ctx, "del", key)))
	for _, cmd := range cmds {
		if errors.Is(cmd.Err(), redis.Nil) || replyCode(cmd.Err()) == "CROSSSLOT" {
			return lock.Unsupportedf("%s needs one token counter, but %s shards its keys; try token=ledger", needs.Path, n.name)
		}
	}
	return n.probeError(cmds, needs)
}

// checkAOF fails if the server lacks WAITAOF or an append-only file. Valkey
// reports the version of Redis that it is compatible with.
func (n *node) checkAOF(needs Requirements, fields map[string]string) error {
	if version := fields["redis_version"]; versionBefore(version, 7, 2) {
		return lock.Unsupportedf("WAITAOF needs Redis 7.2 or later; %s is %s; "+
			"try a newer one (--redis-server), or --paths without %s", n.name, version, needs.Path)
	}
	if fields["aof_enabled"] == "0" {
		return lock.Unsupportedf("%s waits for an append-only file, and %s has none: it needs appendonly yes; "+
			"try CONFIG SET appendonly yes", needs.Path, n.name)
	}
	return nil
}

// versionBefore reports whether version is known to be older than major.minor.
func versionBefore(version string, major, minor int) bool {
	var a, b int
	if n, _ := fmt.Sscanf(version, "%d.%d", &a, &b); n != 2 {
		return false
	}
	return a < major || a == major && b < minor
}

// checkCommands tries every command that the path uses on a probe key.
func (n *node) checkCommands(ctx context.Context, needs Requirements, key string, clustered bool) error {
	var first []redis.Cmder
	if clustered {
		first = append(first, redis.NewCmd(ctx, "asking"))
	}
	set := probeSet(ctx, key)
	first = append(first, redis.NewCmd(ctx, "ping"), set)
	conn := n.Conn() // behind a load balancer, another one could leave the key on another server
	defer conn.Close()
	send(ctx, conn.Pipeline(), first)
	if set.Err() != nil && replyCode(set.Err()) == "" {
		return n.probeError(first, needs)
	}
	rest := n.probes(ctx, needs, key, set.Err() == nil)
	send(ctx, conn.Pipeline(), rest)
	return n.probeError(append(first, rest...), needs)
}

const probeTTL = 10 * time.Second

func probeSet(ctx context.Context, key string) redis.Cmder {
	return redis.NewCmd(ctx, "set", key, "1", "px", probeTTL.Milliseconds())
}

// probes returns the remaining commands that the path's lockers send, directly or in scripts. SETNX and INCR could
// create a key that never expires. They are therefore included only if settable says that SET is allowed, and they
// follow a SET that gives the key a TTL. So no key is left behind, even if a command is refused or the connection
// breaks.
func (n *node) probes(ctx context.Context, needs Requirements, key string, settable bool) []redis.Cmder {
	var cmds []redis.Cmder
	if settable {
		cmds = append(cmds, probeSet(ctx, key), redis.NewCmd(ctx, "setnx", key, "1"))
	}
	cmds = append(cmds,
		redis.NewCmd(ctx, "get", key),
		redis.NewCmd(ctx, "pexpire", key, probeTTL.Milliseconds()),
	)
	if n.unavailable[env.CmdScript] == "" {
		cmds = append(cmds, redis.NewCmd(ctx, "script", "load", releaseScript.source))
	}
	if n.unavailable[env.CmdEval] == "" {
		cmds = append(cmds,
			redis.NewCmd(ctx, "eval", releaseScript.source, 1, key, ""),
			redis.NewCmd(ctx, "evalsha", releaseScript.sha, 1, key, ""),
		)
	}
	switch { // with 0 replicas, neither command waits
	case needs.WaitAOF:
		cmds = append(cmds, redis.NewCmd(ctx, "waitaof", 0, 0, 1))
	case needs.Replicas > 0:
		cmds = append(cmds, redis.NewCmd(ctx, "wait", 0, 1))
	}
	if needs.Tokens && settable {
		cmds = append(cmds, redis.NewCmd(ctx, "incr", key))
	}
	return append(cmds, redis.NewCmd(ctx, "del", key), redis.NewCmd(ctx, "unlink", key))
}

// send pipelines cmds, each of which records its own error.
func send(ctx context.Context, pipe redis.Pipeliner, cmds []redis.Cmder) {
	_ = pipe.BatchProcess(ctx, cmds...)
	_, _ = pipe.Exec(ctx)
}

// probeError lists all commands denied by the ACL, or else returns the first other error.
func (n *node) probeError(cmds []redis.Cmder, needs Requirements) error {
	var denied []string
	var failed error
	for _, cmd := range cmds {
		switch err := cmd.Err(); {
		case err == nil || errors.Is(err, redis.Nil):
		case slotMoved(err): // Redis checks the ACL before it redirects
		case !redis.IsPermissionError(err):
			failed = cmp.Or(failed, n.commandError(cmd, needs))
		case env.IsKeyDenied(err):
			return n.keyError()
		default:
			denied = append(denied, aclName(cmd))
		}
	}
	if denied != nil { // a missing permission may also explain a failed script
		return n.permissionError(denied...)
	}
	return failed
}

// rejectionHints explains the error codes of a server that rejects writes.
var rejectionHints = map[string]string{
	"CLUSTERDOWN": "considers the cluster down: see redis-cli --cluster check",
	"OOM":         "has reached its maxmemory: raise the limit or free memory",
	"NOREPLICAS":  "has fewer replicas online than min-replicas-to-write: start replicas or lower the setting",
	"MISCONF":     "rejects writes because persistence failed: see its log, or stop-writes-on-bgsave-error",
	"READONLY":    "is a read-only replica: give its primary's address, or the Sentinels'",
	"MASTERDOWN":  "is a replica that has lost its primary: give the primary's address, or the Sentinels'",
}

// commandError returns the error for a command that failed or got no reply.
func (n *node) commandError(cmd redis.Cmder, needs Requirements) error {
	err := cmd.Err()
	if why, ok := rejectionHints[replyCode(err)]; ok {
		return fmt.Errorf("%s cannot run %s: it %s (%w)", n.name, aclName(cmd), why, err)
	}
	if replyCode(err) == "" || !strings.Contains(err.Error(), "unknown command") {
		return fmt.Errorf("%s cannot run %s: %w", n.name, aclName(cmd), err)
	}
	switch cmd.Name() {
	case "wait", "waitaof", "incr":
		return n.lacks(needs, aclName(cmd), env.Unknown)
	}
	return fmt.Errorf("lockcost needs %s, which %s lacks (%s)", aclName(cmd), n.name, env.Unknown)
}

// explainACL replaces a NOPERM error with one that names the missing permission.
func (n *node) explainACL(err error, command string) error {
	switch {
	case env.IsKeyDenied(err):
		return n.keyError()
	case redis.IsPermissionError(err):
		return n.permissionError(command)
	}
	return err
}

func (n *node) keyError() error {
	return fmt.Errorf("user %s may not use the keys %slockcost:* on %s; set --key-prefix to a prefix that it may use, "+
		"or try ACL SETUSER %[1]s ~%[2]slockcost:*", n.user, n.keyPrefix, n.name)
}

func (n *node) permissionError(commands ...string) error {
	grants := make([]string, len(commands))
	for i, command := range commands {
		grants[i] = "+" + strings.ReplaceAll(strings.ToLower(command), " ", "|")
	}
	return fmt.Errorf("user %s has no permission to run %s on %s; try ACL SETUSER %s %s",
		n.user, strings.Join(commands, ", "), n.name, n.user, strings.Join(grants, " "))
}

// aclName returns a command's name as in ACL rules, with its subcommand.
func aclName(cmd redis.Cmder) string {
	name := strings.ToUpper(cmd.Name())
	if name == "SCRIPT" {
		name += " LOAD"
	}
	return name
}
