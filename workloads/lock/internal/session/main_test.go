package session_test

import (
	"os"
	"testing"

	"lockcost/env/proxy"
	"lockcost/env/reexec"
)

// The links of a stack's network run in a process of their own.
func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}
