package report

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestMake_OneFailover(t *testing.T) {
	sources := []Source{failoverSource(&results.Failover{
		Scenarios: []results.Scenario{resultstest.Crash(100*time.Millisecond, 50, 48)},
	})}
	resultstest.Golden(t, "crash.md.txt", markdownOf(t, Make(sources, Options{})))
}

func TestMake_KeepsTopologiesApart(t *testing.T) {
	cluster := failoverSource(resultstest.Failover("a", resultstest.Events{results.RecordedTwice: 1}))
	cluster.failover.Environment.ClusterShards = 3
	clusterRun := runSource(measured(loopback, costs{"b": 50}))
	clusterRun.run.Environment.ClusterShards = 3

	r := Make([]Source{cluster, clusterRun, guarded("a"), guarded("b")}, Options{})
	if !r.path("a").Prevents(results.RecordedTwice) || len(r.Runs) > 0 {
		t.Errorf("Sentinel: got %+v and %d runs, want nothing from the cluster", r.path("a"), len(r.Runs))
	}
	if a, b := r.Cluster.path("a"), r.Cluster.path("b"); a.Prevents(results.RecordedTwice) || b.Trials > 0 {
		t.Errorf("cluster: got %+v and %+v, want a unsafe and b untested", a, b)
	}
	resultstest.Golden(t, "two-topologies.md.txt", markdownOf(t, r))
}

func TestMake_HeadingsDistinctAndClusterLast(t *testing.T) {
	var sources []Source
	for _, dir := range []string{"cluster", "first", "second"} {
		s := runSource(measured(loopback, costs{"a": 50}))
		s.Dir = dir
		sources = append(sources, s)
	}
	sources[0].run.Environment.ClusterShards = 3
	var titles []string
	for _, s := range Make(append(sources, guarded("a")), Options{}).findings((*Report).matrixTables) {
		if slices.Contains(titles, s.Title) {
			t.Errorf("heading %q is repeated", s.Title)
		}
		titles = append(titles, s.Title)
	}
	onCluster := func(title string) bool { return strings.HasPrefix(title, "Redis Cluster") }
	if rest := slices.DeleteFunc(titles[slices.IndexFunc(titles, onCluster):], onCluster); len(rest) != 1 {
		t.Errorf("got %q after the first section on Redis Cluster, want only what is not measured", rest)
	}
}
