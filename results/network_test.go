package results

import (
	"testing"
	"time"
)

func TestDistanceInLabels(t *testing.T) {
	const ms = int64(time.Millisecond)
	for want, p := range map[string]Path{
		"setnx":                   {Path: "setnx"},
		"setnx-wait@1ms":          {Path: "setnx-wait", ReplicaRTTNS: ms},
		"setnx@client=250µs":      {Path: "setnx", ClientRTTNS: ms / 4},
		"a:b=c@10ms,client=1.5ms": {Path: "a", Options: map[string]string{"b": "c"}, ReplicaRTTNS: 10 * ms, ClientRTTNS: 3 * ms / 2},
	} {
		if got := p.Label(); got != want {
			t.Errorf("label %q, want %q", got, want)
		}
		if path, d := splitDistance(want); path != p.Name() || d != p.Distance() {
			t.Errorf("%q split into %q and %+v", want, path, d)
		}
	}
	for _, label := range []string{"setnx@", "setnx@home", "setnx@client=far", "setnx@-1ms"} {
		if path, d := splitDistance(label); path != label || d != (Distance{}) {
			t.Errorf("%q split into %q and %+v", label, path, d)
		}
	}
}
func TestTripThatIsOffIsRemarkedOn(t *testing.T) {
	const us = int64(time.Microsecond)
	for _, c := range []struct {
		asked, seen int64
		remark      bool
	}{{0, 0, false}, {1000 * us, 1050 * us, false}, {1000 * us, 950 * us, false}, {1000 * us, 1051 * us, true}, {1000 * us, 900 * us, true}} {
		if got := (Trip{AskedNS: c.asked, P50NS: c.seen}).Remark("the replica's"); (got != "") != c.remark {
			t.Errorf("asked %d, seen %d: %q", c.asked, c.seen, got)
		}
	}
}
