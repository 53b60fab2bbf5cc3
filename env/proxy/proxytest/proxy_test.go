package proxytest

import (
	"testing"

	"lockcost/env"
	"lockcost/env/process/processtest"
)

func TestProxy_Cuts(t *testing.T) {
	addr := processtest.Redis(t)
	p := New(t, addr)
	c := env.Redis{}.Client(p.Addr())
	defer c.Close()
	// A failed INCR returns 0. The next one shows whether it was executed.
	want := func(replies ...int64) {
		t.Helper()
		for _, want := range replies {
			_ = c.Ping(t.Context()) // connects
			if got, err := c.Incr(t.Context(), "n").Result(); got != want {
				t.Fatalf("INCR = %d, %v; want %d", got, err, want)
			}
		}
	}
	want(1)
	fired := p.CutReply(4)
	want(2, 0, 4)
	<-fired
	fired = p.CutRequest(2)
	want(0, 5)
	<-fired
	p.CutReply(2)
	p.Heal()
	want(6)
	p.Close()
	want(0)
}
