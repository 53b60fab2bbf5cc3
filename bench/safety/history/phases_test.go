package history

import (
	"reflect"
	"testing"

	"lockcost/results"
)

const ms = int64(1_000_000)

func TestPhases_SplitByInvocation(t *testing.T) {
	ops := []Op{
		grant(1, 99, 400, 1, never),                                          // before, though it returned after
		grant(2, 100, 101, 1, never),                                         // at the fault
		grant(3, 199, 500, 1, never),                                         // during
		with(grant(4, 200, 203, 1, never), func(o *Op) { o.IntendedNS = 0 }), // at the end of during
		attempt(5, 50, 60, Held), attempt(5, 150, 160, "x"), attempt(5, 250, 260, Unreplicated),
	}
	got := Phases(History{Ops: ops, Header: Header{FaultNS: 100, RecoveryNS: 200, EndNS: 1000}})
	want := map[results.Phase][3]int64{ // count, min and max latency
		results.Before: {1, 301, 301}, results.During: {2, 1, 301}, results.After: {1, 3, 3},
	}
	for phase, w := range want {
		if s := got[phase]; [3]int64{s.Count, s.MinNS, s.MaxNS} != w {
			t.Errorf("%s: %+v, want count, min, max %v", phase, s, w)
		}
	}
	if p := got[results.After].P50NS; p != nil {
		t.Errorf("got P50 %d from one sample, want none", *p)
	}
	if got := Phases(History{Ops: ops, Header: Header{FaultNS: -1, EndNS: 1000}}); len(got) != 1 ||
		got[results.Before].Count != 4 {
		t.Errorf("without a fault: %+v, want all 4 before", got)
	}
	if got := Phases(History{}); len(got) != 0 {
		t.Errorf("Phases(History{}) = %+v, want none", got)
	}
}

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
	want := []results.Bucket{
		{AtNS: -200 * ms, Trials: 1, Granted: 1},
		{AtNS: -100 * ms, Trials: 2, Granted: 2, Held: 1},
		{AtNS: 0, Trials: 2, Failed: 1},
		{AtNS: 100 * ms, Trials: 2, Failed: 1},
		{AtNS: 200 * ms, Trials: 1},
		{AtNS: 300 * ms, Trials: 1, Granted: 1},
	}
	if got := Timeline(trials, BucketWidth); !reflect.DeepEqual(got, want) {
		t.Errorf("buckets\n%+v\nwant\n%+v", got, want)
	}
	if got := Timeline(trials[2:], BucketWidth); got != nil {
		t.Errorf("buckets %+v of a trial without a fault", got)
	}
	if got := Timeline(nil, BucketWidth); got != nil {
		t.Errorf("Timeline(nil) = %+v, want nil", got)
	}
}
