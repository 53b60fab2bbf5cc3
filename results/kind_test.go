package results

import (
	"fmt"
	"testing"
)

func TestKindOrder(t *testing.T) {
	groups := GroupByKind([]Kind{"new", KindDownstream, KindControl, KindDownstream, KindServers}, func(k Kind) Kind { return k })
	if got, want := fmt.Sprint(groups), "[{control [control]} {servers [servers]} {downstream [downstream downstream]} {new [new]}]"; got != want {
		t.Errorf("groups %s, want %s", got, want)
	}
}
