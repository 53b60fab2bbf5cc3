package text

import "testing"

func TestForms_SayWhatWasSent(t *testing.T) {
	const after, pipeline = " is “SETNX, then WAIT 2 50”.", " is “SETNX + WAIT 2 50 in a pipeline”."
	for _, c := range []struct {
		name   string
		shared bool
		want   string
	}{
		{"setnx-wait", false, pipeline},
		{"setnx-wait", true, after},
		{"setnx-wait:pool=shared", false, after},
		{"setnx-wait:pool=12", true, after},
		{"setnx-wait:round-trips=1", true, pipeline},
		{"setnx-wait:round-trips=2", false, after},
		{"idempotent:key=marker", false, " is “insert before the payment”."},
		{"setnx:guard=unique", false, " is “insert after the payment”."},
	} {
		if got := Forms([]string{"ping", "setnx", c.name}, c.shared, "WAIT 2 50"); got != "The path "+c.name+c.want {
			t.Errorf("%s, shared %v: got %q, want that it%s", c.name, c.shared, got, c.want)
		}
	}
	if got := Forms([]string{"fencing", "waitaof", "etcd:guard=unique", "combined"}, false, "WAIT"); got != "" {
		t.Errorf("got %q, want no label for paths that do something else", got)
	}
}

func TestOwnLabel_NamesOptionsInWords(t *testing.T) {
	for name, want := range map[string]string{
		"setnx":                                  "plain SETNX",
		"idempotent:key=marker":                  "insert before the payment",
		"setnx-wait:pool=shared":                 "SETNX, then WAIT (shared connection)",
		"setnx-wait:pool=13":                     "SETNX + WAIT in a pipeline (pool of 13)",
		"setnx:poll=100ms:pool=4":                "plain SETNX with a retry every 100ms (pool of 4)",
		"fencing:release=command:token=ledger":   "fencing token with a release command and tokens from the ledger",
		"idempotent:key=marker:provider-key=yes": "insert before the payment + idempotency key",
		"setnx-wait:guard=conditional":           "SETNX + WAIT in a pipeline + conditional UPDATE",
		"etcd:guard=version:provider-key=intent": "etcd + version guard + payment intent",
		"redisson:lock=fair":                     "redisson with lock=fair",
		"combined":                               "combined",
		"waitaof:round-trips=2":                  "waitaof in two round trips",
	} {
		if got := OwnLabel(name).Name; got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
