package load

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"lockcost/env/timer"
)

// simulate returns a minute of operations at 1000 a second, which take 1 ms unless the server stalls or there is a
// burst of noise. The bursts take 5 % of the time. If scripted is set, another one begins with each stall.
func simulate(stall, every time.Duration, scripted bool) (all []timing, noise disturbances) {
	const ms = time.Millisecond
	random, start := rand.New(rand.NewPCG(1, 2)), time.Now()
	var moments []Moment
	var burstEnd time.Duration
	for due := time.Duration(0); due < time.Minute; due += ms {
		if due >= burstEnd && (random.IntN(220) == 0 || scripted && due%every == 0) {
			burstEnd = due + time.Duration(2+random.IntN(19))*ms
			moments = append(moments, Moment{start.Add(due), start.Add(burstEnd), burstEnd - due, true})
		}
		all = append(all, timing{due: due, latency: ms + max(stall-due%every, min(burstEnd-due, 3*ms), 0)})
	}
	return all, acquireSensitivity.disturbances(moments, start)
}

func TestPickQuiet_LeavesOutNoise(t *testing.T) {
	all, noise := simulate(0, time.Second, false)
	quiet, disturbed := pickQuiet(all, noise, serverStalls(all, noise))
	slow := slices.ContainsFunc(quiet, func(t timing) bool { return t.latency > time.Millisecond })
	if slow || len(quiet)+disturbed != len(all) || disturbed > len(all)/7 {
		t.Errorf("kept %d of %d, with %d disturbed and slow = %v; want most, and no slow one",
			len(quiet), len(all), disturbed, slow)
	}
	if quiet, _ = pickQuiet(all, nil, nil); len(quiet) != len(all) {
		t.Errorf("kept %d of %d without any evidence of noise", len(quiet), len(all))
	}
}

func TestPickQuiet_StallsKeepTheirShare(t *testing.T) {
	for stall, every := range map[time.Duration]time.Duration{30e6: time.Second, 450e6: 9 * time.Second} {
		share := func(all []timing) float64 {
			slow := slices.DeleteFunc(slices.Clone(all), func(t timing) bool { return t.latency < stall/2 })
			return float64(len(slow)) / float64(len(all))
		}
		for _, scripted := range []bool{false, true} {
			all, noise := simulate(stall, every, scripted)
			quiet, _ := pickQuiet(all, noise, serverStalls(all, noise))
			if got, want := share(quiet), share(all); math.Abs(got-want) > want/20 {
				t.Errorf("stalls of %v, scripted = %v: their share is %.4f, want %.4f", stall, scripted, got, want)
			}
		}
	}
}

// A job that pays for 200 ms is disturbed by a burst at its end, but not by one while it waits.
func TestPickQuiet_LongJob(t *testing.T) {
	for at, want := range map[time.Duration]int{0: 0, 100e6: 1, 195e6: 0} {
		quiet, _ := pickQuiet([]timing{{latency: 200e6}}, disturbances{{period: period{at, at + 2e6}}}, nil)
		if len(quiet) != want {
			t.Errorf("with a burst after %v, %d jobs were kept, want %d", at, len(quiet), want)
		}
	}
}

// A script takes 40 ms to start, and then stalls the lock server. That could explain any delay at the ledger.
func TestCollector_StallAfterABurst(t *testing.T) {
	const ms, burst = time.Millisecond, 40 * time.Millisecond
	for _, stall := range []time.Duration{30 * ms, 960 * ms} {
		d := newDriver(t.Context(), Plan{Rate: 1000, NewTimer: timer.New}, make([]Job, 1))
		c, err := newCollector(d)
		if err != nil {
			t.Fatal(err)
		}
		defer c.timer.Close()
		for due := time.Duration(0); due < time.Second; due += ms {
			s := sample{intended: due, started: due, done: due + ms}
			if due >= burst {
				s.done = max(s.done, burst+stall)
			}
			c.add(s, nil)
		}
		exit := d.clock.Base.Add(burst + stall)
		c.addQuiet([]Moment{{d.clock.Base, d.clock.Base.Add(burst), burst, true}, {exit, exit.Add(ms), ms, true}})
		for _, i := range []int{spanAcquireQuiet, spanJobQuiet} {
			span := c.recorders[0].spans[i]
			slices.Sort(span.samples)
			if p99 := time.Duration(span.samples[len(span.samples)*99/100]); (p99 - (stall - 10*ms)).Abs() > 2*ms {
				t.Errorf("a stall of %v gives %s a P99 of %v, want 10 ms less", stall, span.name, p99)
			}
		}
	}
}
