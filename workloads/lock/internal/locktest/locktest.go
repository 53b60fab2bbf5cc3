// Package locktest has the assertions that the tests of all locks share.
package locktest

import (
	"testing"

	"lockcost/workloads/lock"
)

// NoError fails the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// WantKind checks the lock.Kind of err; "" means no error.
func WantKind(t testing.TB, err error, want string) {
	t.Helper()
	if kind := lock.Kind(err); kind != want {
		t.Errorf("got %v, of kind %q; want kind %q", err, kind, want)
	}
}
