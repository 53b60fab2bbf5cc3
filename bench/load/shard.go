package load

import "fmt"

// Shard is one driver's share of a schedule: the slots whose number modulo Count is Index.
// The zero Shard is the whole schedule.
type Shard struct {
	Index int // from 0
	Count int // number of drivers
}

// MaxShards is how many drivers can share a schedule.
const MaxShards = 1000

func (s Shard) check() error {
	if s != (Shard{}) && (s.Count < 1 || s.Count > MaxShards || s.Index < 0 || s.Index >= s.Count) {
		return fmt.Errorf("shard %d of %d: want 0 <= index < count <= %d", s.Index, s.Count, MaxShards)
	}
	return nil
}

func (s Shard) stride() int64 { return int64(max(s.Count, 1)) }

// Slot returns the number, in the whole schedule, of the shard's n-th slot. Both are counted from 0.
func (s Shard) Slot(n int64) int64 { return int64(s.Index) + n*s.stride() }

func (s Shard) contains(slot int64) bool { return slot%s.stride() == int64(s.Index) }

// countBelow returns how many of the shard's slots have a number below slots.
func (s Shard) countBelow(slots int64) int64 {
	return max(0, (slots-int64(s.Index)+s.stride()-1)/s.stride())
}

// Nth returns the position of a slot among the shard's own slots. It is the inverse of Slot.
func (s Shard) Nth(slot int64) int64 { return slot / s.stride() }
