package env_test

import (
	"testing"

	"lockcost/env"
)

func TestSlotTag_AllSlots(t *testing.T) {
	for slot := range env.SlotCount {
		if got := env.KeySlot("key" + env.SlotTag(slot)); got != slot {
			t.Fatalf("KeySlot(%q) = %d, want %d", "key"+env.SlotTag(slot), got, slot)
		}
	}
}

func TestAnnouncedAddr(t *testing.T) {
	for endpoint, want := range map[string]string{
		"10.0.0.2:7001":  "10.0.0.2:7001",
		"redis-2:7001":   "redis-2:7001",
		":7001":          "10.0.0.1:7001",
		"fd00::2:7001":   "[fd00::2]:7001",
		"[fd00::2]:7001": "[fd00::2]:7001",
	} {
		if got := env.AnnouncedAddr(endpoint, "10.0.0.1:7000"); got != want {
			t.Errorf("AnnouncedAddr(%q) = %q, want %q", endpoint, got, want)
		}
	}
}
