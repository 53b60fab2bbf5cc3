package safety

import (
	"testing"
)

func TestFaultClasses_AreDeclaredInFull(t *testing.T) {
	if len(FaultClasses) == 0 || len(FaultClasses) != len(faults) {
		t.Fatalf("%d classes have %d different names", len(FaultClasses), len(faults))
	}
	for _, c := range FaultClasses {
		if c.Target() == 0 || c.Title() == "" || c.Noun() == "" || c.Sentence() == "" {
			t.Errorf("%s is declared as %+v, want every field set", c, faults[c])
		}
	}
}
