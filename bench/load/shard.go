package load

import "fmt"

// Shard is one driver's part of a schedule that several drivers share: every
// Of-th slot, starting with slot Index. Together they run each slot once. The
// zero Shard is the whole schedule.
type Shard struct {
	Index int // from 0
	Count int // how many drivers there are
}

// MaxShards is how many drivers can share a schedule.
const MaxShards = 1000

func (s Shard) check() error {
	if s != (Shard{}) && (s.Count < 1 || s.Count > MaxShards || s.Index < 0 || s.Index >= s.Count) {
		return fmt.Errorf("shard %d of %d: there may be 1 to %d, counted from 0", s.Index, s.Count, MaxShards)
	}
	return nil
}

// stride is the distance from one slot of this part to the next.
func (s Shard) stride() int64 { return int64(max(s.Count, 1)) }

// Slot returns the number, in the whole schedule, of this part's n-th slot,
// counted from 0.
func (s Shard) Slot(n int64) int64 { return int64(s.Index) + n*s.stride() }

// contains tells whether a slot is in the part.
func (s Shard) contains(slot int64) bool { return slot%s.stride() == int64(s.Index) }

// countBelow returns how many of the first slots belong to this part.
func (s Shard) countBelow(slots int64) int64 {
	return max(0, (slots-int64(s.Index)+s.stride()-1)/s.stride())
}

// Nth is the inverse of Slot.
func (s Shard) Nth(slot int64) int64 { return slot / s.stride() }
