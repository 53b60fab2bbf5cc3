package latency

import (
	"testing"

	"lockcost/results"
)

func TestPath_Names(t *testing.T) {
	remote := Conditions{Network: results.Network{ReplicaRTTNS: 1e6, ClientRTTNS: 250e3}}
	for _, c := range []struct {
		entry       Entry
		label, file string
	}{
		{Entry{Path: "setnx"}, "setnx", "setnx.hlog"},
		{Entry{Path: "setnx", Conditions: remote}, "setnx@replica=1ms,client=250µs", "setnx.hlog"},
		{Entry{Path: "a", Options: map[string]string{"c": "2", "b": "x/y z"}}, "a:b=x/y z:c=2", "a+b=x_y_z+c=2.hlog"},
		{Entry{Path: "../up"}, "../up", "_up.hlog"},
	} {
		if label, file := c.entry.Label(), c.entry.FileName(); label != c.label || file != c.file {
			t.Errorf("got %q and %q, want %q and %q", label, file, c.label, c.file)
		}
	}
}
