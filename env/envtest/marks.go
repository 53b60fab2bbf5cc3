package envtest

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// marksVariable selects the marked tests. The package's documentation describes it.
const marksVariable = "LOCKCOST_TESTS"

// Long marks a test that takes more than a few seconds, or needs more than Redis and MariaDB.
func Long(t testing.TB) {
	t.Helper()
	skipUnless(t, "long")
	reportSteal(t)
}

// Short reports whether a test must leave out its long cases.
func Short(t testing.TB) bool {
	t.Helper()
	if selected(t, "long") {
		return false
	}
	t.Log("leaving out the long cases") // .ci/test looks for this line, and runs the test again with them
	return true
}

// Idle marks a test that needs an idle machine, or that would disturb other tests. Run such tests with go test -p 1.
// The call must be in the body of the Test function.
func Idle(t testing.TB) {
	t.Helper()
	requireCallInTest(t)
	skipUnless(t, "idle")
	reportSteal(t)
}

// Weekly marks a test that CI runs once a week. Use it only if a test that runs for each commit covers the same code,
// or for a result that a commit seldom changes. With cases, it marks a subtest only if its name contains one of them.
// The call must be in the body of the Test function.
func Weekly(t testing.TB, cases ...string) {
	t.Helper()
	requireCallInTest(t)
	_, subtest, _ := strings.Cut(t.Name(), "/")
	if len(cases) == 0 || slices.ContainsFunc(cases, func(c string) bool { return strings.Contains(subtest, c) }) {
		skipUnless(t, "weekly")
	}
}

func skipUnless(t testing.TB, mark string) {
	t.Helper()
	if !selected(t, mark) {
		t.Skipf("to run this test, add %s to %s, or set it to all", mark, marksVariable)
	}
}

func selected(t testing.TB, mark string) bool {
	t.Helper()
	marks := strings.Split(os.Getenv(marksVariable), ",")
	for _, m := range marks {
		if !slices.Contains([]string{"", "long", "idle", "weekly", "all"}, m) {
			t.Fatalf("%s has %q, want long, idle, weekly or all", marksVariable, m)
		}
	}
	return slices.Contains(marks, mark) || slices.Contains(marks, "all")
}

// requireCallInTest fails a test that has its mark from a helper. .ci/test looks for these marks in the source of the
// Test functions, so it would never run that test.
func requireCallInTest(t testing.TB) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	pc, _, _, _ := runtime.Caller(2)
	caller := runtime.FuncForPC(pc).Name() // such as pkg.TestName.func1 or pkg.TestName-range1
	if !slices.Contains(strings.FieldsFunc(caller, func(r rune) bool { return r == '.' || r == '-' }), test) {
		t.Fatalf("move this mark from %s into %s, where CI can find it", caller, test)
	}
}
