package ledger

import (
	"errors"
	"testing"
	"time"
)

func TestStoreIntent_OrderKeepsItsFirst(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		if o := mustRead(t, ReadingIntents(f.Conditional()), 1, 0); o.Intent != "" {
			t.Errorf("a new order has the intent %q", o.Intent)
		}
		if o := mustRead(t, ReadingOrderIntents(f.Conditional(), "pi_"), 1, 0); o.Intent != "pi_1" {
			t.Errorf("an order that was created with its intent has %q", o.Intent)
		}
		for _, intent := range []string{"first", "second", "first"} {
			if stored, err := f.StoreIntent(t.Context(), 1, intent); stored != "first" || err != nil {
				t.Errorf("storing %s: got %q, %v; want the first", intent, stored, err)
			}
		}
		for _, g := range []Guard{f.Conditional(), f.Token(), f.Claim(time.Hour)} {
			if o := mustRead(t, ReadingIntents(g), 1, 1); o.Intent != "first" {
				t.Errorf("%T has read the intent %q, want the first", g, o.Intent)
			}
		}
		if _, err := f.StoreIntent(t.Context(), -1, "first"); !errors.Is(err, ErrUnknownOrder) {
			t.Errorf("got %v, want ErrUnknownOrder", err)
		}
	})
}
