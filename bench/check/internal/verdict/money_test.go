package verdict

import (
	"testing"

	"lockcost/bench/check/internal/provider"
)

func TestMoneyHarm(t *testing.T) {
	run := func(state string, paid, held int64, payments, refunds int) Serial {
		return Serial{State: state, Money: provider.Money{Paid: paid, Held: held}, Payments: payments, Refunds: refunds}
	}
	pays, authorizes, refunds := run("done", 100, 0, 1, 0), run("done", 0, 100, 0, 0), run("done", -100, 0, 0, 1)
	for name, test := range map[string]struct {
		serial, actual Serial
		want           string
	}{
		"a duplicate that is refunded":    {pays, run("done", 100, 0, 2, 1), ""},
		"a duplicate that is kept":        {pays, run("done", 200, 0, 2, 0), chargedTwice},
		"the only payment is refunded":    {pays, run("done", 0, 0, 1, 1), notPaid},
		"a part is captured":              {pays, run("done", 80, 0, 1, 0), wrongAmount},
		"a payment without a record":      {pays, run("new", 100, 0, 1, 0), notRecorded},
		"a hold without a record":         {pays, run("new", 0, 100, 0, 0), holdLeftOpen},
		"a hold beside the payment":       {pays, run("done", 100, 100, 1, 0), holdLeftOpen},
		"only the state is wrong":         {pays, run("twice", 100, 0, 1, 0), ""},
		"nothing has happened":            {pays, run("new", 0, 0, 0, 0), ""},
		"two holds":                       {authorizes, run("done", 0, 200, 0, 0), holdLeftOpen},
		"a record without a hold":         {authorizes, run("done", 0, 0, 0, 0), notPaid},
		"two refunds":                     {refunds, run("done", -200, 0, 0, 2), refundedTwice},
		"a record without a refund":       {refunds, run("done", 0, 0, 0, 0), notRefunded},
		"a refund without a record":       {refunds, run("new", -100, 0, 0, 1), notRecorded},
		"the browser's payment, refunded": {run("done", 0, 0, 0, 0), run("done", -100, 0, 0, 1), notPaid},
	} {
		if got, _ := moneyHarm(test.actual, []Serial{test.serial}, test.actual.State == "new"); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
