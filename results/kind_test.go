package results

import (
	"fmt"
	"testing"
)

func TestGroupByKind_Order(t *testing.T) {
	groups := GroupByKind([]Kind{"new", KindGuarded, KindControl, KindGuarded, KindReplicated}, func(k Kind) Kind {
		return k
	})
	if got, want := fmt.Sprint(groups), "[{control [control]} {replicated [replicated]} {guarded [guarded guarded]} "+
		"{new [new]}]"; got != want {
		t.Errorf("groups %s, want %s", got, want)
	}
}
