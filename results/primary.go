package results

// PrimaryChange is the evidence that another Redis process took over as the primary.
type PrimaryChange struct {
	Shard int          `json:"shard"` // index in slot order; 0 without a cluster
	From  RedisProcess `json:"from"`
	To    RedisProcess `json:"to"`
	// The change happened between LastSeenNS, when From was still the primary, and SeenNS.
	LastSeenNS int64 `json:"last_seen_ns"`
	SeenNS     int64 `json:"seen_ns"`
	// DemotedNS is when From no longer answered as a primary; 0 if it still did at the end.
	DemotedNS int64 `json:"demoted_ns"`
	// Restart means that To started after LastSeenNS, so it is not a promoted replica.
	Restart bool `json:"restart"`
}

// RedisProcess identifies a running Redis server.
type RedisProcess struct {
	Addr  string `json:"address"`          // the proxy's address, if there is a proxy
	RunID string `json:"run_id,omitempty"` // "" if the server does not report one
}
