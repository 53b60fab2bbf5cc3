package page

import (
	"strings"
	"testing"

	"lockcost/results/assessment"
	"lockcost/results/latency"
)

func TestSave_NoLimitOfAHotKeyFromABusyMachine(t *testing.T) {
	for _, busy := range []bool{false, true} {
		got := markdownOf(t, changed(t, func(r *assessment.Review) {
			r.Service.Defaults, r.Service.Keys = nil, 5
			r.HotKey, r.HotKeyBusy = &latency.HotKey{GaveUpRatio: 0.5, LimitPerS: 12}, busy
		}))
		for text, want := range map[string]bool{
			"fail to get its lock": !busy, "can serve at most 12 a second": !busy, "machine was too busy": busy,
		} {
			if strings.Contains(got, text) != want {
				t.Errorf("got\n%s\nwant %q in it: %v", got, text, want)
			}
		}
	}
}
