package text

import (
	"testing"

	"lockcost/results"
)

func TestClient(t *testing.T) {
	yes, no := new(true), new(false)
	for want, c := range map[string]results.Client{
		"Observed: a sends WAIT, renews its lease of 1.5s and releases only its own lock.": {
			Name: "a", Waits: yes, LeaseNS: new(int64(1.5e9)), Renews: yes, ChecksOwner: yes,
		},
		"Observed: b takes locks that never expire and releases only its own lock. It is unknown whether it sends WAIT.": {
			Name: "b", LeaseNS: new(int64(0)), Renews: no, ChecksOwner: yes,
		},
		"Observed: c sends no WAIT, has a lease of 1m0s and releases only its own lock. " +
			"It is unknown whether it renews its lease.": {
			Name: "c", Waits: no, LeaseNS: new(int64(60e9)), ChecksOwner: yes,
		},
	} {
		if got := client(c); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
