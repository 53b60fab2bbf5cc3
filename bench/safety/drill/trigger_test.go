package drill

import (
	"errors"
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
)

func TestTrigger_Stop(t *testing.T) {
	const block = "sh -c 'echo blocked; exec sleep 600'"
	for name, c := range map[string]struct {
		command string
		grace   time.Duration
		want    string // in its description
	}{
		"TERM trap": {"trap 'echo undone' TERM; " + block, envtest.Timeout, "undone"},
		"EXIT trap": {"trap 'echo undone' EXIT; " + block, envtest.Timeout, "undone"},
		"child that outlives the shell": {
			"(trap 'sleep 1.5; echo undone' TERM; " + block + ") & wait", envtest.Timeout, "undone",
		},
		"SIGTERM ignored": {"trap '' TERM; " + block, 100 * time.Millisecond, "and killed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			trigger, err := startTrigger(c.command)
			if err != nil {
				t.Fatal(err)
			}
			envtest.Eventually(t, "the fault", func() error {
				if trigger.output.String() == "" {
					return errors.New("no output")
				}
				return nil
			})
			trigger.stop(c.grace)
			if got := trigger.String(); !strings.Contains(got, c.want) || trigger.killed != (c.want == "and killed") {
				t.Errorf("got %s; want %q", got, c.want)
			}
		})
	}
}
