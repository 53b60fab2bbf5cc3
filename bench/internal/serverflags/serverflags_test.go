package serverflags

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestFromEnvironment(t *testing.T) {
	Define(pflag.NewFlagSet("", 0)).Set.VisitAll(func(flag *pflag.Flag) {
		t.Setenv(Variable(flag), "") // to restore it afterwards
		_ = os.Unsetenv(Variable(flag))
	})
	if p, err := FromEnvironment(true); p != nil || err != nil {
		t.Errorf("without variables: got %+v, %v; want no backend", p, err)
	}
	// Each step adds a variable to those before it.
	for _, step := range []struct{ variable, value, wantError string }{
		{"LOCKCOST_KEY_PREFIX", "", "$LOCKCOST_KEY_PREFIX: it is empty"},
		{"LOCKCOST_KEY_PREFIX", "{team}", "$LOCKCOST_KEY_PREFIX is set, but there is no Redis address"},
		{"LOCKCOST_SENTINEL", "a:1,b:2", `$LOCKCOST_KEY_PREFIX "{team}": want letters`},
		{"LOCKCOST_KEY_PREFIX", "redis://:secret@a", `$LOCKCOST_KEY_PREFIX "redis://xxxxx@a": want letters`},
		{"LOCKCOST_SENTINEL", "", "$LOCKCOST_SENTINEL: it is empty"},
		{"LOCKCOST_SENTINEL", "a:1,b:2", "want letters"},
		{"LOCKCOST_MAX_CONNECTIONS", "many", "$LOCKCOST_MAX_CONNECTIONS: want a whole number, without a thousands separator"},
	} {
		t.Setenv(step.variable, step.value)
		if _, err := FromEnvironment(true); err == nil || !strings.Contains(InVariables(err.Error()), step.wantError) {
			t.Errorf("with %s: got %v, want %q", step.variable, err, step.wantError)
		}
	}
	t.Setenv("LOCKCOST_KEY_PREFIX", "team:")
	t.Setenv("LOCKCOST_MAX_CONNECTIONS", "7")
	p, err := FromEnvironment(true)
	if err != nil || p.KeyPrefix != "team:" || len(p.Sentinels) != 2 || p.MaxConnections != 7 {
		t.Errorf("got %+v, %v; want the values of the variables", p, err)
	}
}
