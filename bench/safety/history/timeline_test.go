package history

import (
	"slices"
	"testing"

	"lockcost/results/safety"
)

const ms = int64(1_000_000)

func TestTimeline_AlignedAtFault(t *testing.T) {
	trials := []History{
		{Header: Header{FaultNS: 150 * ms, EndNS: 350 * ms}, Ops: []Op{
			grant(1, 0, 49*ms, 1, never),             // in the bucket from −200 ms
			grant(1, 0, 50*ms, 1, never),             // −100 ms exactly
			attempt(1, 100*ms, 150*ms-1, Held),       // just before the fault
			attempt(1, 100*ms, 150*ms, "redis-x"),    // at the fault
			attempt(1, 100*ms, 349*ms, Unreplicated), // 199 ms
			grant(1, 100*ms, 350*ms, 1, never),       // when the trial had ended
		}},
		{Header: Header{FaultNS: 20 * ms, EndNS: 321 * ms}, Ops: []Op{
			grant(1, 0, 5*ms, 1, never),
			grant(1, 0, 320*ms, 1, never), // 300 ms
		}},
		{Header: Header{FaultNS: -1, EndNS: 9000 * ms}, Ops: []Op{grant(1, 0, 10, 1, never)}},
	}
	want := []safety.Bucket{
		{AtNS: -200 * ms, Trials: 1, Granted: 1},
		{AtNS: -100 * ms, Trials: 2, Granted: 2, Held: 1},
		{AtNS: 0, Trials: 2, Failed: 1},
		{AtNS: 100 * ms, Trials: 2, Failed: 1},
		{AtNS: 200 * ms, Trials: 1},
		{AtNS: 300 * ms, Trials: 1, Granted: 1},
	}
	var got []safety.Bucket
	for _, trial := range trials {
		got = trial.AddTo(got, BucketWidth)
	}
	if !slices.Equal(got, want) {
		t.Errorf("buckets\n%+v\nwant\n%+v", got, want)
	}
}
