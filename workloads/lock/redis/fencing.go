package redis

// CounterKey returns the key of the fencing counter for prefix. On a cluster, each slot has
// its own counter, whose key is this one followed by the slot's env.SlotTag.
func CounterKey(prefix string) string { return prefix + "fencing-counter" }

// CounterKeys returns every counter that NewFencing may have created for prefix.
func (c *Client) CounterKeys(prefix string) []string {
	var keys []string
	for _, tags := range c.router.tags() {
		for _, tag := range tags {
			keys = append(keys, CounterKey(prefix)+tag)
		}
	}
	return keys
}

// fencingScript takes the lock and mints its token. It replies nil if the lock is
// held.
var fencingScript = newScript(`
if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
	return redis.call('INCR', KEYS[2])
end
return false`)

// NewFencing returns the lock of NewSetNX with a fencing token for each grant, so that a
// resource can reject a stale holder. Tokens come from a counter without a TTL; see
// [CounterKey].
//
// A script's keys must share a hash slot, so a cluster has up to 16,384 counters, and only
// tokens of the same lock are comparable. While a slot migrates, Redis rejects the script
// with TRYAGAIN.
//
// The counter is replicated no better than the lock: after a failover, a token can be
// issued twice. [lock.WithMinter] takes tokens from another source.
func NewFencing(client *Client, prefix string) *Locker {
	return &Locker{client: client, script: &fencingScript, counter: CounterKey(prefix)}
}

// NewFencingWait is NewFencing with the WAIT of NewSetNXWait. An acknowledgment covers
// both the lock and its token. A rollback leaves a gap in the tokens.
//
// A failover to a replica that had not acknowledged loses both, and the token is issued
// again.
func NewFencingWait(client *Client, prefix string, options WaitOptions) (*Locker, error) {
	return NewFencing(client, prefix).withWait("fencing with WAIT", options)
}
