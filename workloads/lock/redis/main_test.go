package redis_test

import (
	"os"
	"testing"

	"lockcost/env/proxy"
	"lockcost/env/reexec"
)

// The stack's proxies run in a re-executed child process.
func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}
