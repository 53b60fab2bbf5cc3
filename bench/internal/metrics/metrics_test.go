package metrics_test

import (
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"lockcost/bench"
	"lockcost/bench/internal/metrics"
	"lockcost/bench/load"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/workloads"
)

func TestMain(m *testing.M) {
	reexec.Main(bench.Subprocesses()...)
	m.Run()
}

// families is a parsed scrape.
type families map[string]*dto.MetricFamily

func scrape(t *testing.T, url string) families {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Error(err)
		return nil
	}
	defer response.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	found, err := parser.TextToMetricFamilies(response.Body)
	if err != nil {
		t.Error(err)
	}
	return found
}

// find returns the family's metric with these label values.
func (f families) find(name string, values ...string) *dto.Metric {
	for _, m := range f[name].GetMetric() {
		var have []string
		for _, l := range m.GetLabel() {
			have = append(have, l.GetValue())
		}
		matches := true
		for _, v := range values {
			matches = matches && strings.Contains(" "+strings.Join(have, " ")+" ", " "+v+" ")
		}
		if matches {
			return m
		}
	}
	return nil
}

func TestServer_MatchesRecord(t *testing.T) {
	envtest.Long(t)
	path, err := workloads.Find("setnx")
	if err != nil {
		t.Fatal(err)
	}
	plan := bench.DefaultPlan()
	plan.Paths = []workloads.Path{path}
	plan.Ledger = false
	plan.Rate = 200
	plan.Duration = 2 * time.Second
	plan.Warmup = 200 * time.Millisecond
	plan.Rounds = 1
	plan.Seed = 1
	plan.Keys = 1 // so that some are refused
	plan.Hold = 8 * time.Millisecond
	stack := processtest.Start(t, plan.Spec())
	dir, err := store.Runs.Create(t.TempDir() + "/run")
	if err != nil {
		t.Fatal(err)
	}
	server, err := metrics.Serve("127.0.0.1:0", "abc")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	var scraping sync.WaitGroup
	done := make(chan struct{})
	live := false
	scraping.Go(func() {
		last := 0.0
		for {
			select {
			case <-done:
				return
			case <-time.After(100 * time.Millisecond):
			}
			now := scrape(t, server.URL())
			n := now.find("lockcost_operations_total", "setnx", "granted").GetCounter().GetValue()
			if n < last {
				t.Errorf("a counter went from %v to %v", last, n)
			}
			last = n
			live = live || n > 0
		}
	})
	record, err := bench.Run(t.Context(), plan, stack, dir, nil, server.Watch)
	close(done)
	scraping.Wait()
	if err != nil {
		t.Fatal(err)
	}
	if !live {
		t.Error("no scrape saw operations during the run")
	}
	now := scrape(t, server.URL())
	for _, p := range record.Paths {
		r := p.Runs[0]
		for outcome, want := range map[string]int64{"granted": r.Granted, "held": r.Held, "expired": r.Expired} {
			if n := now.find("lockcost_operations_total", p.Path, outcome).GetCounter().GetValue(); n != float64(want) {
				t.Errorf("%s: %v operations were %s, and %d in the record", p.Path, n, outcome, want)
			}
		}
		if n := now.find("lockcost_runs_total", p.Path, string(r.Verdict)).GetCounter().GetValue(); n != 1 {
			t.Errorf("%s: %v runs with the verdict %s", p.Path, n, r.Verdict)
		}
		for span, name := range map[results.SpanName]string{results.SpanAcquire: "lockcost_acquire_seconds",
			results.SpanLag: "lockcost_lag_seconds"} {
			h := now.find(name, p.Path).GetHistogram()
			want := r.Spans[span]
			if h.GetSampleCount() != uint64(want.Count) || h.GetSampleSum() > 1e-9*float64(want.Count)*(float64(want.MeanNS)+
				1) || h.GetSampleSum() < 1e-9*float64(want.Count)*(float64(want.MeanNS)-1) {
				t.Errorf("%s, %s: %d samples of %v s, and in the record %d of mean %d ns",
					p.Path, span, h.GetSampleCount(), h.GetSampleSum(), want.Count, want.MeanNS)
			}
		}
	}
	if remaining := now.find("lockcost_rounds_left").GetGauge().GetValue(); remaining != 0 {
		t.Errorf("lockcost_rounds_left = %v, want 0", remaining)
	}
	if problems, err := promlint.NewWithMetricFamilies(slices.Collect(maps.Values(now))).Lint(); err != nil ||
		len(problems) > 0 {
		t.Errorf("promlint: got problems %v and error %v, want neither", problems, err)
	}
}

// Upper bucket bounds are inclusive.
func TestServer_Buckets(t *testing.T) {
	in := bench.Interval{Interval: load.Interval{Completed: 7,
		Samples: map[results.SpanName][]int64{results.SpanAcquire: {1, 50_000, 50_001, 100_000, 20_000_000_000}},
		Failed:  map[string]int64{"redis-timeout": 2}}}
	server, err := metrics.Serve("127.0.0.1:0", "abc")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	server.Watch(bench.Progress{Path: "setnx", Interval: &in})
	now := scrape(t, server.URL())
	h := now.find("lockcost_acquire_seconds", "setnx").GetHistogram()
	if h.GetSampleCount() != 5 || h.GetBucket()[3].GetCumulativeCount() != 2 ||
		h.GetBucket()[4].GetCumulativeCount() != 4 {
		t.Errorf("got %v, want 5 samples, with cumulative counts of 2 and 4 in buckets 3 and 4", h)
	}
	if n := now.find("lockcost_errors_total", "setnx", "redis-timeout").GetCounter().GetValue(); n != 2 {
		t.Errorf("got %v errors, want 2", n)
	}
}

func TestServe_Addresses(t *testing.T) {
	for text, want := range map[string]string{"0": "http://127.0.0.1:", ":0": "http://127.0.0.1:",
		"127.0.0.2:0": "http://127.0.0.2:"} {
		server, err := metrics.Serve(text, "")
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if url := server.URL(); !strings.HasPrefix(url, want) {
			t.Errorf("Serve(%q): got URL %s, want the prefix %s", text, url, want)
		}
		server.Close()
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for text, want := range map[string]string{
		"": "invalid port", "host": "invalid port", "1.2.3.4:": "invalid port", "1.2.3.4:99999": "invalid port",
		"::1:5:x":             "invalid address",
		taken.Addr().String(): "address already in use",
	} {
		if _, err := metrics.Serve(text, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Serve(%q) = %v, want an error containing %q", text, err, want)
		}
	}
}
