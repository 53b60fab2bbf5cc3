package usage_test

import (
	"os"
	"testing"

	"lockcost/env/proxy"
	"lockcost/env/reexec"
)

// Proxies run in a subprocess that re-executes the test binary.
func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}
