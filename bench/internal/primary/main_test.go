package primary_test

import (
	"os"
	"testing"

	"lockcost/env/proxy"
	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}
