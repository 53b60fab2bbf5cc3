package drill

import (
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/safety"
)

// A synthetic drill of 15 minutes at 1000 locks per second, with a ledger, is recorded, checked and saved in 500 MB.
func TestHistory_Memory(t *testing.T) {
	envtest.Long(t)
	envtest.Weekly(t)
	envtest.SkipUnderRace(t)
	const (
		locks    = 15 * 60 * 1000
		interval = int64(time.Millisecond)
		hold     = int64(2 * time.Second)
		lost     = 500
	)
	d := &safety.Drill{
		TriggerNS: locks / 3 * interval, EndNS: locks * interval, BucketNS: int64(bucketWidth(15*time.Minute, 1000)),
		Changes: []results.PrimaryChange{{LastSeenNS: locks / 2 * interval}},
	}
	writer, err := history.Create(filepath.Join(t.TempDir(), "setnx"))
	if err != nil {
		t.Fatal(err)
	}
	p := &pathRun{history: writer}
	for order := range int64(locks) {
		ns := order * interval
		step := func(result string) *history.Step {
			invoked := ns
			ns += 50_000 + ns*7919%100_003
			return &history.Step{InvokedNS: invoked, ReturnedNS: ns, Result: result}
		}
		holder := history.Op{Client: "first", Order: order, TTLNS: 100 * hold, Acquire: *step(history.Granted)}
		holder.Read = step(history.Unpaid)
		ns += hold
		challenge := history.Op{Client: "second", Order: order, TTLNS: 100 * hold, Acquire: *step(history.Held)}
		holder.Charge = step(history.Charged)
		holder.Release = step(history.Released)
		if order >= locks/2-lost && order < locks/2 {
			challenge.Acquire.Result = history.Granted
		}
		p.record([]history.Op{holder, challenge})
	}
	result, err := p.finish(d)
	if got := result.Events[safety.DoubleGrant]; err != nil || got != lost {
		t.Fatalf("got %d double grants, %v; want %d", got, err, lost)
	}
	var memory runtime.MemStats
	if runtime.ReadMemStats(&memory); memory.Sys > 500e6 {
		t.Errorf("got %d MB, want at most 500", memory.Sys/1e6)
	}
}
