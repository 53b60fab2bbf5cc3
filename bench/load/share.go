package load

import "fmt"

// Share is one driver's share of a schedule: the slots whose number modulo Count is Index.
// The zero Share is the whole schedule.
type Share struct {
	Index int // from 0
	Count int // number of drivers
}

// MaxDrivers is how many drivers can share a schedule.
const MaxDrivers = 100

func (s Share) check() error {
	if s != (Share{}) && (s.Count < 1 || s.Count > MaxDrivers || s.Index < 0 || s.Index >= s.Count) {
		return fmt.Errorf("share %d of %d: want 0 <= index < count <= %d", s.Index, s.Count, MaxDrivers)
	}
	return nil
}

func (s Share) stride() int64 { return int64(max(s.Count, 1)) }

// Slot returns the number, in the whole schedule, of the share's n-th slot. Both are counted from 0.
func (s Share) Slot(n int64) int64 { return int64(s.Index) + n*s.stride() }

func (s Share) contains(slot int64) bool { return slot%s.stride() == int64(s.Index) }

// countBelow returns how many of the share's slots have a number below slots.
func (s Share) countBelow(slots int64) int64 {
	return max(0, (slots-int64(s.Index)+s.stride()-1)/s.stride())
}

// Nth returns the position of a slot among the share's own slots. It is the inverse of Slot.
func (s Share) Nth(slot int64) int64 { return slot / s.stride() }
