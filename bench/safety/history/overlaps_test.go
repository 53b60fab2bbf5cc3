package history

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestOverlaps(t *testing.T) {
	failedRelease := func(o *Op) { o.Release.Result = "redis-timeout" }
	// notified returns a holder that outlives its lease and learns of it, and the next holder.
	notified := func(ns int64, charge *Step) []Op {
		first := with(grant(1, 0, 1, 10, 50), func(o *Op) { o.NotifiedNS, o.Read, o.Charge = ns, step(2, 3, Unpaid), charge })
		return []Op{first, grant(1, 20, 21, 10, 30)}
	}
	tests := []struct {
		name             string
		ops              []Op
		double, outlived int64
	}{
		{"no operations", nil, 0, 0},
		{"one after the other", []Op{grant(1, 0, 10, 100, 50), grant(1, 60, 70, 100, 90)}, 0, 0},
		{"granted within the other's hold", []Op{grant(1, 0, 10, 100, 50), grant(1, 20, 30, 100, 40)}, 1, 0},
		{"recorded in the other order", []Op{grant(1, 20, 30, 100, 40), grant(1, 0, 10, 100, 50)}, 1, 0},
		{"different orders", []Op{grant(1, 0, 10, 100, 50), grant(2, 20, 30, 100, 40)}, 0, 0},
		{"refused within the other's hold", []Op{grant(1, 0, 10, 100, 50), attempt(1, 20, 30, Held)}, 0, 0},
		{"unreplicated within the other's hold", []Op{grant(1, 0, 10, 100, 50), attempt(1, 20, 30, Unreplicated)}, 0, 0},
		{"failed within the other's hold", []Op{grant(1, 0, 10, 100, 50), attempt(1, 20, 30, "redis-timeout")}, 0, 0},

		{"release invoked just before the other's return", []Op{grant(1, 0, 10, 100, 29), grant(1, 20, 30, 100, 40)}, 0, 0},
		{"release invoked at the other's return", []Op{grant(1, 0, 10, 100, 30), grant(1, 20, 30, 100, 40)}, 0, 0},
		{"release invoked just after the other's return", []Op{grant(1, 0, 10, 100, 31), grant(1, 20, 30, 100, 40)}, 1, 0},
		{"release failed, invoked before", []Op{with(grant(1, 0, 10, 100, 25), failedRelease), grant(1, 20, 30, 100, 40)}, 0,
			0},
		{"release failed, invoked after", []Op{with(grant(1, 0, 10, 100, 35), failedRelease), grant(1, 20, 30, 100, 40)}, 1,
			0},
		{"no release recorded, within the lease", []Op{grant(1, 0, 10, 100, never), grant(1, 20, 30, 100, 40)}, 1, 0},
		{"no release recorded, after the lease", []Op{grant(1, 0, 10, 100, never), grant(1, 90, 110, 100, 140)}, 0, 0},

		{"just within the lease", []Op{grant(1, 0, 10, 100, 500), grant(1, 20, 99, 100, 120)}, 1, 0},
		{"at the earliest lease expiry", []Op{grant(1, 0, 10, 100, 500), grant(1, 20, 100, 100, 120)}, 0, 1},
		{"past the lease, working until a step returned", []Op{
			with(grant(1, 0, 10, 100, never), func(o *Op) { o.Read, o.Charge = step(11, 12, Unpaid), step(13, 131, Charged) }),
			grant(1, 110, 130, 100, 140)}, 0, 1},
		{"past the lease, still reading", []Op{
			with(grant(1, 0, 10, 100, never), func(o *Op) { o.Read = step(11, 131, "connection") }),
			grant(1, 110, 130, 100, 140)}, 0, 1},
		{"past the lease, finished before the next grant", []Op{
			with(grant(1, 0, 10, 100, never), func(o *Op) { o.Read = step(11, 130, "connection") }),
			grant(1, 110, 130, 100, 140)}, 0, 0},
		{"no guaranteed TTL", []Op{grant(1, 0, 10, 0, 50), grant(1, 20, 30, 0, 40)}, 0, 1},
		{"infinite lease", []Op{grant(1, 5, 10, math.MaxInt64, never), grant(1, 1000, 2000, 100, 3000)}, 1, 0},

		// The first grant returns last: its lease ended at 100, before the other was requested at
		// 112.
		{"a reply later than its lease", []Op{grant(1, 0, 120, 100, 130), grant(1, 112, 115, 100, 150)}, 0, 1},
		{"both in flight at once", []Op{grant(1, 0, 30, 100, 50), grant(1, 10, 20, 100, 60)}, 1, 0},
		{"returned at the same moment", []Op{grant(1, 0, 30, 100, 50), grant(1, 10, 30, 100, 60)}, 1, 0},
		{"returned at the same moment, one released at once", []Op{grant(1, 0, 30, 100, 30), grant(1, 10, 30, 100, 60)}, 0,
			0},

		{"never notified", notified(0, nil), 0, 1},
		{"notified before the next grant", notified(9, nil), 0, 0},
		{"notified before, and aborted", notified(9, step(40, 40, Lost)), 0, 0},
		{"notified before, with a charge sent", notified(9, step(8, 25, Charged)), 0, 1},
		{"notified after the next grant", notified(25, nil), 0, 1},

		{"three within one hold", []Op{
			grant(1, 0, 10, 100, 90), grant(1, 20, 30, 100, 80), grant(1, 40, 50, 100, 70)}, 2, 0},
		{"the third overlaps only the first", []Op{
			grant(1, 0, 10, 100, 90), grant(1, 20, 30, 100, 35), grant(1, 40, 50, 100, 70)}, 2, 0},
		{"the third overlaps none", []Op{
			grant(1, 0, 10, 100, 38), grant(1, 20, 30, 100, 35), grant(1, 40, 50, 100, 70)}, 1, 0},
		{"one double grant and one outlived lease", []Op{
			grant(1, 0, 10, 50, 500), grant(1, 60, 70, 100, 500), grant(1, 80, 90, 100, 500)}, 1, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			want := Overlap{DoubleGrants: test.double, OutlivedLeases: test.outlived}
			if got := Overlaps(test.ops); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

// Overlaps must report a double grant exactly if no linearization exists.
func TestOverlaps_MatchesBruteForce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const maxTime = 8
	pairGrant := func() Op {
		invoked := random.Int64N(maxTime)
		returned := invoked + random.Int64N(maxTime)
		release := returned + random.Int64N(maxTime)
		if random.IntN(5) == 0 {
			release = never
		}
		return grant(1, invoked, returned, 1+random.Int64N(maxTime), release)
	}
	var flagged int
	const pairs = 50_000
	for range pairs {
		g, h := pairGrant(), pairGrant()
		got := Overlaps([]Op{g, h}).DoubleGrants == 1
		if want := !linearizable(g, h) && !linearizable(h, g); got != want {
			t.Fatalf("double grant = %v, want %v\n%s", got, want, formatOps([]Op{g, h}))
		}
		if got {
			flagged++
		}
	}
	if flagged < pairs/20 || flagged > pairs*19/20 {
		t.Errorf("%d of %d pairs flagged, want a mix", flagged, pairs)
	}
}

// linearizable reports whether a correct server can have granted g and then h.
func linearizable(g, h Op) bool {
	for wrote := g.Acquire.InvokedNS; wrote <= g.Acquire.ReturnedNS; wrote++ {
		gone := wrote + g.TTLNS
		if g.Release != nil {
			gone = min(gone, g.Release.InvokedNS) // reached the server at once
		}
		for next := h.Acquire.InvokedNS; next <= h.Acquire.ReturnedNS; next++ {
			if next >= wrote && next >= gone {
				return true
			}
		}
	}
	return false
}
