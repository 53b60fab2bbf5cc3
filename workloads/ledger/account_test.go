package ledger

import (
	"context"
	"testing"
	"time"
)

// Two jobs read the same account before either charges its own order.
func TestOnAccount_OverlappingJobs(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		all, account := guards(f.DB), int64(0)
		if err := f.admin.SeedAccounts(t.Context(), 1, len(all)); err != nil {
			t.Fatal(err)
		}
		for name, g := range all {
			account++
			g = OnAccount(g, account)
			first := mustRead(t, g, 3*account, 1)
			var wantLost int64
			switch {
			case name == "row lock":
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				if _, err := g.Read(ctx, 3*account+1, 2); !IsTimeout(err) {
					t.Errorf("%s: the second read returned %v, want it to wait", name, err)
				}
				cancel()
				mustCharge(t, g, first, 1, Charged)
			case guardCases[name].rejectsStale:
				mustCharge(t, g, mustRead(t, g, 3*account+1, 2), 2, Charged)
				mustCharge(t, g, first, 1, Stale)
			default:
				mustCharge(t, g, mustRead(t, g, 3*account+1, 2), 2, Charged)
				mustCharge(t, g, first, 1, Charged)
				wantLost = 1
			}
			mustCharge(t, g, mustRead(t, g, 3*account+2, 3), 3, Charged) // does not hide the loss
			if lost, err := f.admin.LostUpdates(t.Context(), account, 1); lost != wantLost || err != nil {
				t.Errorf("%s: got %d lost updates, %v; want %d", name, lost, err, wantLost)
			}
		}
	})
}
