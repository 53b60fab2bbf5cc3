package envtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Each case runs in a child process, since most of them fail.
func TestRetry(t *testing.T) {
	const variable = "LOCKCOST_TEST_RETRY"
	cases := map[string]struct {
		test     func(*testing.T, *Times)
		attempts int
		result   string
	}{
		"one stall": {func(t *testing.T, times *Times) {
			if strings.HasSuffix(t.Name(), "1") {
				times.Errorf("too slow")
			}
		}, 2, "PASS"},
		"always slow": {func(_ *testing.T, times *Times) { times.Errorf("too slow") }, 3, "FAIL"},
		"wrong count": {func(t *testing.T, times *Times) { times.Errorf("too slow"); t.Error("wrong count") }, 1, "FAIL"},
		"skipped":     {func(t *testing.T, _ *Times) { t.SkipNow() }, 1, "SKIP"},
	}
	if c, ok := cases[os.Getenv(variable)]; ok {
		Retry(t, c.test)
		return
	}
	for name, c := range cases {
		child := exec.Command(os.Args[0], "-test.run=^TestRetry$", "-test.v")
		child.Env = append(os.Environ(), variable+"="+name)
		out, _ := child.CombinedOutput()
		attempts := strings.Count(string(out), "=== RUN   TestRetry/attempt")
		if attempts != c.attempts || !strings.Contains(string(out), "--- "+c.result+": TestRetry (") {
			t.Errorf("%s: want %s after %d attempts, got:\n%s", name, c.result, c.attempts, out)
		}
	}
}
