package placement

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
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

func TestSplit(t *testing.T) {
	for _, c := range []struct{ cpus, driver, servers []int }{
		{[]int{0, 1}, []int{0}, []int{1}},
		{[]int{2, 5, 7}, []int{2}, []int{5, 7}},
		{[]int{0, 1, 2, 3}, []int{0}, []int{1, 2, 3}},
		{[]int{0, 1, 2, 3, 4, 5, 6, 7}, []int{0, 1}, []int{2, 3, 4, 5, 6, 7}},
		{[]int{0, 1, 2, 3, 4, 5, 6, 7, 8}, []int{0, 1}, []int{2, 3, 4, 5, 6, 7, 8}},
	} {
		driver, servers := split(c.cpus)
		if !slices.Equal(driver, c.driver) || !slices.Equal(servers, c.servers) {
			t.Errorf("split(%v) = %v, %v; want %v, %v", c.cpus, driver, servers, c.driver, c.servers)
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
	driver, servers := split(cpus)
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
