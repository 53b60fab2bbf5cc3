package placement

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// helperEnv makes the test binary call Enter and print its placement.
const helperEnv = "PLACEMENT_TEST_HELPER"

func TestMain(m *testing.M) {
	if os.Getenv(helperEnv) == "" {
		os.Exit(m.Run())
	}
	if err := Enter(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if slices.Contains(os.Args, "unpin") {
		Unpin()
	}
	report := output{Current(), os.Args[1:], runtime.GOMAXPROCS(0)}
	if err := json.NewEncoder(os.Stdout).Encode(report); err != nil {
		os.Exit(1)
	}
}

func firstCPUs(n int) (cpus []int) {
	for cpu := range n {
		cpus = append(cpus, cpu)
	}
	return cpus
}

// Linux numbers SMT siblings n and n+N/2 on most servers, and next to each other in many VMs and laptops.
func apart(cores int) func(int) string {
	return func(cpu int) string { return fmt.Sprint(cpu % cores) }
}
func adjacent(cpu int) string { return fmt.Sprint(cpu / 2) }

func TestSplit(t *testing.T) {
	hybrid := func(cpu int) string { // two cores with SMT, and eight without
		if cpu < 4 {
			return adjacent(cpu)
		}
		return fmt.Sprint(cpu)
	}
	for name, c := range map[string]struct {
		cpus   []int
		coreOf func(int) string
		driver []int
	}{
		"one core":           {firstCPUs(2), adjacent, []int{0}},
		"two cores":          {firstCPUs(2), strconv.Itoa, []int{0}},
		"Apple M1":           {firstCPUs(8), strconv.Itoa, []int{0, 1}},
		"EC2 m5.xlarge":      {firstCPUs(4), apart(2), []int{0, 2}},
		"Azure D4s v5":       {firstCPUs(4), adjacent, []int{0, 1}},
		"Ryzen 7 5800X":      {firstCPUs(16), apart(8), []int{0, 1, 8, 9}},
		"Core i7-1255U":      {firstCPUs(12), hybrid, []int{0, 1, 2, 3}},
		"a cpuset":           {[]int{2, 5, 10}, apart(8), []int{2, 10}},
		"a cpuset of a core": {[]int{3, 11}, apart(8), []int{3}},
	} {
		if driver, _ := split(c.cpus, c.coreOf); !slices.Equal(driver, c.driver) {
			t.Errorf("%s: the driver gets %v, want %v", name, driver, c.driver)
		}
	}
}

func TestSplit_WholeCores(t *testing.T) {
	for cores := 2; cores <= 128; cores++ {
		for _, coreOf := range []func(int) string{apart(cores), adjacent} {
			driver, servers := split(firstCPUs(2*cores), coreOf)
			shared := func(cpu int) bool {
				return slices.ContainsFunc(servers, func(other int) bool { return coreOf(other) == coreOf(cpu) })
			}
			if len(driver) < 2 || len(servers) < len(driver) || len(driver)+len(servers) != 2*cores ||
				slices.ContainsFunc(driver, shared) {
				t.Fatalf("%d cores: got %v and %v, want all CPUs, and no core in both", cores, driver, servers)
			}
		}
	}
}

// mustAllowed returns the CPUs that we may run on. It skips the test only on
// systems that cannot pin.
func mustAllowed(t *testing.T) []int {
	t.Helper()
	cpus, err := Allowed()
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return cpus
}

func TestEnter_PinsAllThreads(t *testing.T) {
	cpus := mustAllowed(t)
	out := run(t, "one", "two words")
	if !slices.Equal(out.Args, []string{"one", "two words"}) {
		t.Errorf("arguments after re-execution: %q", out.Args)
	}
	if len(cpus) < 2 {
		if out.Pinned || !strings.Contains(out.Note, "only CPU") {
			t.Errorf("on one CPU: got %+v, want unpinned with a note on the only CPU", out.Placement)
		}
		return
	}
	driver, servers := split(cpus, coreOf)
	if !out.Pinned || out.Note != "" || !slices.Equal(out.Driver, driver) ||
		!slices.Equal(out.Servers, servers) {
		t.Errorf("got %+v, want driver %v and servers %v", out.Placement, driver, servers)
	}
	if out.Procs > len(driver) {
		t.Errorf("GOMAXPROCS is %d on %d CPUs", out.Procs, len(driver))
	}
}

func TestUnpin(t *testing.T) {
	cpus := mustAllowed(t)
	if out := run(t, "unpin"); out.Pinned || !slices.Equal(out.Driver, cpus) || out.Procs < min(len(cpus), 2) {
		t.Errorf("got %+v, want all of the CPUs %v", out, cpus)
	}
}

func TestEnter_Disabled(t *testing.T) {
	mustAllowed(t)
	t.Setenv(PinEnv, "off")
	out := run(t)
	if out.Pinned || len(out.Pin()) != 0 || !strings.Contains(out.Note, PinEnv) {
		t.Errorf("got %+v, want unpinned", out.Placement)
	}
}

func TestCurrent_StalePlacement(t *testing.T) {
	cpus := mustAllowed(t)
	t.Setenv(placementEnv, "9998/9999")
	p := Current()
	if p.Pinned || !slices.Equal(p.Driver, cpus) || !strings.Contains(p.Note, "9998") {
		t.Errorf("got %+v, want unpinned with a note on the stale CPUs", p)
	}
}

type output struct {
	Placement
	Args  []string
	Procs int
}

func run(t *testing.T, args ...string) (out output) {
	t.Helper()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Stderr = os.Stderr
	cmd.Env = append(Environ(), "GOMAXPROCS=", helperEnv+"=1")
	raw, err := cmd.Output()
	if err := errors.Join(err, json.Unmarshal(raw, &out)); err != nil {
		t.Fatal(err)
	}
	return out
}
