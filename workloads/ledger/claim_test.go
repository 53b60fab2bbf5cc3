package ledger

import (
	"errors"
	"testing"
	"time"

	"lockcost/env/envtest"
)

func TestClaim_Pending(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		g := f.Claim(time.Hour)
		first := mustRead(t, g, 1, 0)
		if _, err := g.Read(t.Context(), 1, 0); !errors.Is(err, ErrClaimed) {
			t.Errorf("second Read: %v, want ErrClaimed", err)
		}
		mustCharge(t, g, first, 0, Charged)
		if o := mustRead(t, g, 1, 0); !o.Paid {
			t.Error("the order is unpaid after its charge")
		}
	})
}

// Both holders pay, and the ledger takes the charge that comes first.
func TestClaim_Expired(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		g := f.Claim(50 * time.Millisecond)
		first := mustRead(t, g, 1, 0)
		var second Order
		envtest.Eventually(t, "the claim expires", func() (err error) {
			second, err = g.Read(t.Context(), 1, 0)
			return err
		})
		mustCharge(t, g, first, 0, Charged)
		mustCharge(t, g, second, 0, Duplicate)
	})
}

func TestClaim_Concurrent(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		const holders = 8
		got := concurrently(t, holders, func(int) (Outcome, error) {
			if _, err := f.Claim(time.Hour).Read(t.Context(), 1, 0); !errors.Is(err, ErrClaimed) {
				return Charged, err
			}
			return Duplicate, nil
		})
		if got[Charged] != 1 {
			t.Errorf("%d of %d holders may pay, want 1", got[Charged], holders)
		}
	})
}
