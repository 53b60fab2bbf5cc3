package cost

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
)

func announcedTime(t *testing.T, announcement string) time.Duration {
	t.Helper()
	var seconds time.Duration
	_, rest, _ := strings.Cut(announcement, "for about ")
	if _, err := fmt.Sscanf(rest, "%d second", &seconds); err != nil {
		t.Fatalf("got %q, want a number of seconds", announcement)
	}
	return seconds * time.Second
}

// Any SLO of a path without a lock applies to its job, so the rounds grow until the whole jobs can decide it.
func TestAnnouncement_CountsLongerRounds(t *testing.T) {
	p := testPlanner(t, "row-lock")
	p.Rate, p.JobRate, p.Rounds, p.Duration = 4000, 400, 20, 200*time.Millisecond
	p.SLOs = []latency.SLO{{Span: latency.SpanAcquire, Percentile: results.P999}}
	p.ownServers, p.fixedJobRate = false, true
	_, _, entries := play(t, p, "", "")
	var sent time.Duration
	for _, c := range latency.Comparisons(entries) {
		sent += time.Duration(c.Rounds()) * (p.Warmup + time.Duration(len(c.Entries))*p.duration(c))
	}
	got := p.Announcement(&env.Stack{})
	if length := announcedTime(t, got); length < sent || length > sent*4/3 || !strings.Contains(got, "Only 400 a second") {
		t.Errorf("got %q, want about %v, and the rate of the ledger", got, sent)
	}
}

func TestAnnouncement_LeavesOutSkippedPaths(t *testing.T) {
	t.Parallel()
	plan := runPlan(t, "setnx", "setnx-wait", "setnx-then-wait")
	plan.SkipUnsupported, plan.Rounds, plan.Duration = true, 20, time.Second
	stack := costtest.Connect(t, processtest.Redis(t)) // it has no replica
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var got string
	_, _ = plan.Run(ctx, stack, costtest.NewDir(t), nil, func(now experiment.Progress) {
		if now.Announcement != "" {
			got = now.Announcement
			stop()
		}
	})
	const sent = 40 * time.Second // by ping and setnx
	if length := announcedTime(t, got); length < sent || length > sent*4/3 {
		t.Errorf("got %q, want about %v", got, sent)
	}
}

func TestPlan_CheckJobRateOn(t *testing.T) {
	advisory := costtest.Find(t, "postgres-advisory").Service().ServerKind
	for _, c := range []struct {
		path, postgres string
		jobRate        float64
		refused        bool
	}{
		{path: "fencing", jobRate: 20},
		{path: "row-lock", jobRate: 20},
		{path: "fencing:token=ledger"},
		{path: "fencing:token=ledger", jobRate: 200},
		{path: "fencing:token=ledger", jobRate: 20, refused: true},
		{path: "postgres-advisory", postgres: "postgres://u@locks/postgres", jobRate: 20},
		{path: "postgres-advisory", postgres: "postgres://u@orders:5432/postgres", jobRate: 20, refused: true},
	} {
		plan := runPlan(t, c.path)
		plan.JobRate = c.jobRate
		err := plan.CheckJobRateOn(external.Backend{
			Ledger: "postgres://u@orders/shop", Services: map[*env.ServerKind][]string{advisory: {c.postgres}},
		})
		if (err != nil) != c.refused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
