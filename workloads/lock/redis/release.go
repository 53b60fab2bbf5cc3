package redis

import (
	"context"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// release is a way to delete a key only if it has our owner value. A plain DEL could delete the next holder's lock.
type release string

const (
	byScript  release = ""
	byDelex   release = "DELEX"   // https://redis.io/docs/latest/commands/delex/
	byDelifeq release = "DELIFEQ" // https://valkey.io/commands/delifeq/
)

var releaseScript = newScript(`
if redis.call('GET', KEYS[1]) == ARGV[1] then
	return redis.call('DEL', KEYS[1])
end
return 0`)

// run deletes key if owner holds it, and reports whether it did.
func (r release) run(ctx context.Context, c *Client, key, owner string) (deleted bool, err error) {
	var cmd *redis.Cmd
	switch r {
	case byDelex:
		cmd, err = c.do(ctx, key, nil, "delex", key, "ifeq", owner)
	case byDelifeq:
		cmd, err = c.do(ctx, key, nil, "delifeq", key, owner)
	default:
		cmd, err = c.eval(ctx, key, nil, releaseScript, 1, key, owner)
	}
	return cmd.Val() == int64(1), err
}

// ReleaseWithCommand makes l release its locks with DELEX (Redis 8.4) or DELIFEQ (Valkey 9) instead of a script, and
// returns the name of that command. It tries them on a key below prefix that does not exist. If the server has neither,
// the error is a lock.ErrUnsupported. Call it before the first TryLock.
func (l *Locker) ReleaseWithCommand(ctx context.Context, prefix string) (command string, err error) {
	c, key := l.client, prefix+"absent"
	n, err := c.enter(ctx, key)
	if err != nil {
		return "", err
	}
	defer n.leave()
	for _, r := range []release{byDelex, byDelifeq} {
		switch _, err := r.run(ctx, c, key, ""); {
		case err == nil:
			l.release = r
			return string(r), nil
		case !env.IsDisconnect(err) && !strings.Contains(err.Error(), "unknown command"):
			return "", c.router.route(key).explainACL(fmt.Errorf("%s on %s: %w", r, c.name, err), string(r))
		}
	}
	return "", lock.Unsupportedf("a release without a script needs DELEX (Redis 8.4) or DELIFEQ (Valkey 9), and %s has "+
		"neither", c.name)
}

// UsesScripts reports whether l runs a script to take or to release a lock.
func (l *Locker) UsesScripts() bool { return l.script != nil || l.release == byScript }
