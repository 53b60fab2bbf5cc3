package redis

// CounterKey returns the key of the token counter for a prefix.
func CounterKey(prefix string) string { return prefix + "fencing-counter" }

// fencingScript takes the lock and mints its token. It replies nil if the lock is
// held.
var fencingScript = newScript(`
if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
	return redis.call('INCR', KEYS[2])
end
return false`)

// NewFencing returns the lock of NewSetNX with a fencing token for each grant,
// from a counter in the same Redis. Others can use it to refuse a holder that is
// not the latest. The counter is the key CounterKey(prefix), which has no TTL
// and stays until Remove.
//
// The counter is replicated no better than the lock. A failover can reset it,
// and then the same token is given twice. lock.WithMinter uses tokens from
// another source.
func NewFencing(client *Client, prefix string) *Locker {
	return &Locker{client: client, command: lockCommand{script: &fencingScript, counter: CounterKey(prefix)}}
}

// NewFencingWait is NewFencing with the WAIT of NewSetNXWait. An acknowledgement covers
// both the lock and its token. A rollback leaves a gap in the tokens.
//
// A failover to a replica that had not acknowledged loses both, and the token is issued
// again.
func NewFencingWait(client *Client, prefix string, options WaitOptions) (*Locker, error) {
	wait, err := options.wait("fencing with WAIT", client)
	if err != nil {
		return nil, err
	}
	l := NewFencing(client, prefix)
	l.wait = wait
	return l, nil
}
