//go:build !portable

package usage

import (
	"errors"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

func TestDemand_Forked(t *testing.T) {
	s := processtest.Start(t, env.Spec{})
	client, pid := envtest.Client(t, s, s.Redis.Primary), s.Nodes[0].PID
	before := ReadDemand(pid)
	if err := client.BgSave(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	envtest.Eventually(t, "the snapshot", func() error {
		if client.InfoMap(t.Context(), "persistence").Item("Persistence", "rdb_bgsave_in_progress") != "0" {
			return errors.New("still in progress")
		}
		return nil
	})
	if !ReadDemand(pid).Strained(before) {
		t.Error("the child of BGSAVE went unnoticed")
	}
}

func TestDemand_Strained(t *testing.T) {
	s := processtest.Start(t, env.Spec{})
	client, pid := envtest.Client(t, s, s.Redis.Primary), s.Nodes[0].PID
	for size, want := range map[int64]bool{1: false, 32 << 20: true} {
		before := ReadDemand(pid)
		if err := client.Set(t.Context(), "key", make([]byte, size), 0).Err(); err != nil {
			t.Fatal(err)
		}
		if got := ReadDemand(pid).Strained(before); got != want {
			t.Errorf("after a value of %d bytes: got %v, want %v", size, got, want)
		}
	}
}
