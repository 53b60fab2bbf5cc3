package drill

import (
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/results"
)

// BenchmarkHistory records, checks and saves a synthetic drill of 15 minutes at 1000 locks
// per second, with a ledger. It fails above 500 MB or 10 s. A real drill spreads all of this
// time over its run, except for finish-s.
func BenchmarkHistory(b *testing.B) {
	const (
		locks    = 15 * 60 * 1000
		interval = int64(time.Millisecond)
		hold     = int64(2 * time.Second)
		lost     = 500
	)
	d := &results.Drill{
		TriggerNS: locks / 3 * interval, EndNS: locks * interval, BucketNS: int64(bucketWidth(15*time.Minute, 1000)),
		Changes: []results.PrimaryChange{{LastSeenNS: locks / 2 * interval}},
	}
	for b.Loop() {
		writer, err := history.Create(filepath.Join(b.TempDir(), "setnx"))
		if err != nil {
			b.Fatal(err)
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
		start := time.Now()
		result, err := p.finish(d)
		if got := result.Events[results.DoubleGrant]; err != nil || got != lost {
			b.Fatalf("got %d double grants, %v; want %d", got, err, lost)
		}
		b.ReportMetric(time.Since(start).Seconds(), "finish-s")
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.Sys)/1e6, "peak-MB")
	if elapsed := b.Elapsed() / time.Duration(b.N); memory.Sys > 500e6 || elapsed > 10*time.Second {
		b.Errorf("got %d MB and %v, want at most 500 MB and 10s", memory.Sys/1e6, elapsed)
	}
}
