package results

import "fmt"

// Clock is the clock skew before a sharded run: for one shard, its offset from the Redis
// primary; for a merged run, the largest offset between two drivers.
type Clock struct {
	OffsetNS      int64 `json:"offset_ns"`
	UncertaintyNS int64 `json:"uncertainty_ns"` // plus or minus
}

// ShardRate is the rate that this record's driver had to produce, per second.
func (p Plan) ShardRate() float64 {
	if p.Shard > 0 {
		return p.RatePerS / float64(p.Shards)
	}
	return p.RatePerS
}

// Drivers describes the sharding, or returns "" for a single driver.
func (p Plan) Drivers() string {
	switch {
	case p.Shard > 0:
		return fmt.Sprintf("driver %d of %d at %.6g/s", p.Shard, p.Shards, p.ShardRate())
	case p.Shards > 0:
		return fmt.Sprintf("%d drivers", p.Shards)
	}
	return ""
}
