package results

import (
	"fmt"

	"lockcost/results/units"
)

// Clock compares the clocks of several drivers just before a run. For one driver,
// OffsetNS is how far its clock was ahead of the clock of the primary Redis. For a
// merged run, it is the largest difference between two drivers, which is also how
// far apart they began.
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

// Drivers says which drivers made the load, or "" for a single driver.
func (p Plan) Drivers() string {
	switch {
	case p.Shard > 0:
		return fmt.Sprintf("driver %d of %d, which makes %.6g/s of it", p.Shard, p.Shards, p.ShardRate())
	case p.Shards > 0:
		return fmt.Sprintf("%d drivers", p.Shards)
	}
	return ""
}

// String describes the clocks of a merged run.
func (c Clock) String() string {
	return fmt.Sprintf("%s apart (± %s)", units.Duration(c.OffsetNS), units.Duration(c.UncertaintyNS))
}
