package redis

import "fmt"

// Form selects the command that NewSetNX sends.
type Form string

const (
	FormCommand Form = "command" // SET key owner NX PX ttl
	FormScript  Form = "script"  // SETNX and PEXPIRE in one script
)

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
// the promoted replica grants the lock again. An empty form means FormCommand.
func NewSetNX(client *Client, form Form) (*Locker, error) {
	switch form {
	case "", FormCommand:
		return &Locker{client: client}, nil
	case FormScript:
		return &Locker{client: client, script: &setnxScript}, nil
	}
	return nil, fmt.Errorf("setnx has no form %q, only %s and %s", form, FormCommand, FormScript)
}
