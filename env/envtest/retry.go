package envtest

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Retry runs a test that compares measured times, and gives it up to three attempts, because a stall of the
// machine can spoil any one of them.
//
// Only a failed comparison of two times, such as a latency and the delay that was injected, should cause a retry.
// The test reports those failures to Times. It reports wrong errors, counts, verdicts and outputs to t, so that
// they fail the first attempt. If one of these depends on timing, make it deterministic, for example with a longer
// timeout. If it is something that lockcost computes from the times of a real run, report it to Times only if that
// run also shows that the machine stalled.
//
// The test must not be parallel, and calls Idle unless its margin is seconds. It is skipped under the race detector,
// which slows down one side of each comparison.
func Retry(t *testing.T, test func(*testing.T, *Times)) {
	t.Helper()
	SkipUnderRace(t)
	const attempts = 3
	for n := 1; ; n++ {
		var times Times
		var attempt *testing.T
		t.Run(fmt.Sprint("attempt ", n), func(t *testing.T) { // a subtest, so that its servers end with it
			attempt = t
			test(t, &times)
		})
		report := strings.Join(times.failures, "\n")
		switch {
		case attempt != nil && attempt.Skipped():
			t.SkipNow()
		case report == "":
			return
		case t.Failed() || n == attempts:
			t.Fatalf("attempt %d:\n%s", n, report)
		}
		t.Logf("attempt %d will be repeated:\n%s", n, report)
	}
}

// SkipUnderRace skips a test that compares times if the race detector is on. Retry does that by itself.
func SkipUnderRace(t *testing.T) {
	t.Helper()
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("timing is not judged under the race detector")
	}
}

// Times collects the comparisons of times that fail in one attempt of Retry. It is safe for concurrent use.
type Times struct {
	mu       sync.Mutex
	failures []string
}

// Errorf records a failed comparison. The attempt continues.
func (t *Times) Errorf(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failures = append(t.failures, fmt.Sprintf(format, args...))
}

// Failed reports whether a comparison has failed, so that the test can omit checks that depend on it.
func (t *Times) Failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.failures) > 0
}
