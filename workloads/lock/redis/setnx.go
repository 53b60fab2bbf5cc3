package redis

// setnxScript is how locks were written before SET accepted NX and PX
// together. The script makes it atomic. It replies nil if the lock is held.
var setnxScript = newScript(`
if redis.call('SETNX', KEYS[1], ARGV[1]) == 1 then
	redis.call('PEXPIRE', KEYS[1], ARGV[2])
	return 1
end
return false`)

// NewSetNX returns the standard Redis lock: a key with a TTL, set only if it does not
// exist, and acknowledged by the primary only. If the primary fails before replicating it,
// the promoted replica grants the lock again.
func NewSetNX(client *Client) *Locker { return &Locker{client: client} }

// NewSetNXScript returns the same lock, written by setnxScript instead of SET NX PX.
func NewSetNXScript(client *Client) *Locker { return &Locker{client: client, script: &setnxScript} }
