package failover

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/results/safety"
	"lockcost/workloads"
)

func findPath(t *testing.T, path string) workloads.Path {
	t.Helper()
	p, err := workloads.Find(path)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func newPlan(t *testing.T, change func(*Plan)) Plan {
	p := DefaultPlan()
	p.Paths = []workloads.Path{findPath(t, "setnx")}
	p.Scenarios = For(env.TopologySentinel, p.Paths)
	if change != nil {
		change(&p)
	}
	return p
}

// cellOf returns the first variant of a scenario that applies to a path.
func cellOf(t *testing.T, p Plan, scenario, label string) *cell {
	t.Helper()
	path := findPath(t, label)
	found, err := Find(scenario, []workloads.Path{path})
	if err != nil {
		t.Fatal(err)
	}
	return p.cell(found[0], path)
}

func TestPlan_Invalid(t *testing.T) {
	if err := newPlan(t, nil).Validate(); err != nil {
		t.Fatalf("the defaults: %v", err)
	}
	for flag, change := range map[string]func(*Plan){
		"--scenario":        func(p *Plan) { p.Scenarios = nil },
		"--paths":           func(p *Plan) { p.Paths = nil },
		"--paths ping":      func(p *Plan) { p.Paths = append(p.Paths, findPath(t, "ping")) },
		"--trials":          func(p *Plan) { p.Trials = 0 },
		"--trials 1001":     func(p *Plan) { p.Trials = 1001 },
		"--rate NaN":        func(p *Plan) { p.Rate = math.NaN() },
		"--rate 1":          func(p *Plan) { p.Rate = 1 },
		"--down-after 1ms":  func(p *Plan) { p.DownAfter = time.Millisecond },
		"--replica-rtt":     func(p *Plan) { p.ReplicaRTT = -1 },
		"--hold -1s":        func(p *Plan) { p.Hold = -time.Second },
		"--hold: only":      func(p *Plan) { p.Hold, p.Scenarios = time.Second, p.Scenarios[:1] },
		"--ttl 4s":          func(p *Plan) { p.TTL = 4 * time.Second },
		"--replicas 0":      func(p *Plan) { p.Replicas = 0 },
		"--nodes sentinel":  func(p *Plan) { p.Sentinels = 0 },
		"--wait-timeout":    func(p *Plan) { p.WaitTimeout = 500 * time.Microsecond },
		"--attempt-timeout": func(p *Plan) { p.OpTimeout = 0 },
		"--parallel":        func(p *Plan) { p.Parallel = -1 },
		"--down-after 30s":  func(p *Plan) { p.DownAfter, p.TTL = 30*time.Second, time.Minute },
		"--ttl 10s": func(p *Plan) { // no-majority holds its locks for longer
			p.Paths, p.TTL = []workloads.Path{findPath(t, "redlock")}, 10*time.Second
			p.Scenarios = For(env.TopologySentinel, p.Paths)
		},
	} {
		if err := newPlan(t, change).Validate(); err == nil || !strings.Contains(err.Error(), flag) {
			t.Errorf("Validate() = %v, want an error containing %q", err, flag)
		}
	}
}

func TestPlan_DefaultDownAfterWithShortHold(t *testing.T) {
	p := newPlan(t, func(p *Plan) {
		p.Scenarios, _ = Find(steadyName, p.Paths)
		p.DownAfter, p.Hold, p.TTL = 30*time.Second, 100*time.Millisecond, 10*time.Second
	})
	if err := p.Validate(); err != nil {
		t.Error(err)
	}
}

func TestFind_NameAndVariant(t *testing.T) {
	for name, want := range map[string]int{"crash-steady": 1, "paused-holder": 3,
		"partition:min-replicas": 1, "planned-failover": 2} {
		if found, err := Find(name, workloads.All()); err != nil || len(found) != want {
			t.Errorf("%s: %d scenarios, want %d: %v", name, len(found), want, err)
		}
	}
	for name, names := range map[string]string{"crash": "crash-steady", "partition:total": "min-replicas",
		"": "crash-steady"} {
		if _, err := Find(name, workloads.All()); err == nil || !strings.Contains(err.Error(), names) {
			t.Errorf("%q: got %v, want an error that mentions %s", name, err, names)
		}
	}
	labels := map[string]bool{}
	for _, s := range Catalog() {
		if labels[s.Label()] {
			t.Errorf("%s is in the catalog twice", s.Label())
		}
		labels[s.Label()] = true
		if s.Summary == "" || s.Fault == nil || s.Needs.Replicas < 1 && s.applies(findPath(t, "setnx")) {
			t.Errorf("%s lacks a summary, a fault or a replica", s.Label())
		}
	}
}

func TestPlan_ReplicasAndRTT(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		p := newPlan(t, func(p *Plan) { p.Replicas, p.ReplicaRTT = replicas, time.Millisecond })
		for _, c := range p.cells() {
			if got, want := c.spec().Replicas, max(replicas, c.scenario.Needs.Replicas); got != want {
				t.Errorf("%s: got %d replicas, want %d", c.label(), got, want)
			}
			if c.spec().Replicas != replicas && c.entry().Class != "" {
				t.Errorf("%s: got class %q, want none for another number of replicas", c.label(), c.entry().Class)
			}
			if (c.rtt > 0) != (c.scenario.Name == steadyName) {
				t.Errorf("%s: got RTT %v, want one only in %s", c.label(), c.rtt, steadyName)
			}
			if c.load.Hold > p.outlastingHold(2*time.Second) || c.load.Second >= c.load.Hold {
				t.Errorf("%s: got hold %v, second request after %v", c.label(), c.load.Hold, c.load.Second)
			}
		}
	}
}

func TestFind_LockService(t *testing.T) {
	for _, c := range []struct {
		scenario, path string
		applies        bool
	}{
		{"crash-steady", "setnx", true},
		{"crash-steady", "combined", true},
		{"crash-steady", "fencing:token=etcd", true}, // the locks are in Redis
		{"crash-steady", "etcd", false},
		{"crash-steady", "optimistic", false},
		{"leader-killed", "etcd", true},
		{"leader-killed", "fencing:token=etcd", false},
		{"leader-isolated", "zookeeper", true},
		{"leader-killed", "redlock", false},
		{"node-empty", "redlock", true},
		{"server-restarted", "zookeeper", false},
		{"holder-cut-off", "setnx", false},
		{"holder-cut-off", "watchdog", true},
		{"holder-cut-off", "zookeeper", true},
		{"holder-cut-off", "optimistic", false},
		{"paused-holder", "optimistic", true},
		{"paused-holder", "redlock", true},
	} {
		paths := []workloads.Path{findPath(t, c.path)}
		found, err := Find(c.scenario, paths)
		if (err == nil) != c.applies {
			t.Errorf("%s for %s: got error %v, want applies = %v", c.scenario, c.path, err, c.applies)
		}
		if err != nil && !strings.Contains(err.Error(), "applies only to") {
			t.Errorf("%s for %s: got %v, want the supported paths", c.scenario, c.path, err)
		}
		p := newPlan(t, func(p *Plan) { p.Paths, p.Scenarios = paths, found })
		for _, cell := range p.cells() {
			if spec := cell.spec(); spec.Ledger || spec.NoRedis == slices.Contains(paths[0].Services(), workloads.Redis) {
				t.Errorf("%s starts %+v, want no ledger, and Redis only if the path uses it", cell.label(), spec)
			}
		}
	}
	p := newPlan(t, func(p *Plan) { p.Paths = append(p.Paths, findPath(t, "optimistic")) })
	p.Scenarios = slices.DeleteFunc(p.Scenarios, func(s Scenario) bool { return s.Needs.NoLoad })
	if err := p.Validate(); err == nil || !strings.Contains(err.Error(), "optimistic") {
		t.Errorf("got %v, want an error about optimistic", err)
	}
}

// The guaranteed TTL must be a lower bound, or the checkers would report false positives.
func TestCell_GuaranteedTTL(t *testing.T) {
	p := newPlan(t, nil)
	for _, c := range []struct {
		scenario, path     string
		ttl, guaranteedTTL time.Duration
	}{
		{"holder-cut-off", "watchdog", holderTTL, holderTTL},
		{"holder-cut-off", "etcd", holderSession, holderSession / 3},
		{"leader-killed", "zookeeper", p.TTL, p.TTL / 3},
		{"node-killed", "redlock", p.TTL, p.TTL},
		{"paused-holder", "optimistic", holderTTL, 0},
	} {
		cell := cellOf(t, p, c.scenario, c.path)
		if cell.ttl() != c.ttl || cell.guaranteedTTL() != c.guaranteedTTL {
			t.Errorf("%s: got TTL %v, guaranteed %v; want %v and %v", cell.label(), cell.ttl(), cell.guaranteedTTL(), c.ttl,
				c.guaranteedTTL)
		}
	}
}

func TestPlan_ShortHold(t *testing.T) {
	p := newPlan(t, func(p *Plan) { p.Hold = 5 * time.Millisecond })
	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	for _, c := range p.cells() {
		steady := c.scenario.Name == steadyName
		if steady && c.load.Hold != p.Hold || !steady && c.load.Hold < time.Second {
			t.Errorf("%s: hold = %v, want %v only in %s", c.label(), c.load.Hold, p.Hold, steadyName)
		}
	}
}

// A holder with a fixed TTL cannot fail this test, so it must not pass it either.
func TestCoverage_HolderCutOffNeedsRenewal(t *testing.T) {
	for path, applies := range map[string]bool{"setnx": false, "redlock": false, "watchdog": true, "row-lock": true} {
		c := newPlan(t, nil).coverage(findPath(t, path))[safety.ClassHolderCutOff]
		if (c.NotApplicable == "") != applies {
			t.Errorf("%s: coverage = %+v, want it to apply: %v", path, c, applies)
		}
	}
}

func TestCoverage_EveryPathAndClass(t *testing.T) {
	for _, path := range workloads.Catalog() {
		classes := newPlan(t, nil).coverage(path)
		for _, class := range safety.FaultClasses {
			if c := classes[class]; (c.NotApplicable == "") != (len(c.Scenarios) > 0) {
				t.Errorf("%s, %s: coverage = %+v, want either scenarios or a reason", path.Name, class, c)
			}
		}
	}
	for _, s := range Catalog() {
		if (s.Core || s.Class != "") && !slices.Contains(safety.FaultClasses, s.Class) {
			t.Errorf("%s: unknown class %q", s.Label(), s.Class)
		}
	}
}
