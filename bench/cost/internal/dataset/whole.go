package dataset

import (
	"math/bits"

	"lockcost/bench/load"
)

// wholeJobs numbers the whole jobs among a driver's arrivals, which alone get an order. It is nil if all are whole.
// The order of a job is looked up while the job is timed, so that takes constant time.
type wholeJobs []block

// A block describes blockSize arrivals.
type block struct {
	before int64  // how many whole jobs precede them
	whole  uint64 // has a bit for each, which is set for a whole job
}

const blockSize = 64

func findWholeJobs(p load.Plan, arrivals int64) wholeJobs {
	if p.PartialRatio == 0 {
		return nil
	}
	blocks := make(wholeJobs, arrivals/blockSize+2) // the last is empty, and stands for all that follow
	for i := range arrivals {
		if !p.Partial(p.Share.Slot(i)) {
			blocks[i/blockSize].whole |= 1 << (i % blockSize)
		}
	}
	for i, b := range blocks[:len(blocks)-1] {
		blocks[i+1].before = blocks[i].before + int64(bits.OnesCount64(b.whole))
	}
	return blocks
}

// among returns how many of the first n arrivals are whole jobs.
func (w wholeJobs) among(n int64) int64 {
	if w == nil || n < 0 {
		return n
	}
	b := w[min(n/blockSize, int64(len(w)-1))]
	return b.before + int64(bits.OnesCount64(b.whole&(1<<(n%blockSize)-1)))
}
