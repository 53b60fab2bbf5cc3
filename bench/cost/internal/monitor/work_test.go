package monitor

import "testing"

func TestBusyRatio(t *testing.T) {
	for name, c := range map[string]struct{ driver, cpus, quota, want float64 }{
		"no quota":                    {1, 12, 0, 0.025},
		"one CPU on a large host":     {0.25, 12, 1, 0.4},
		"a quota above the CPUs":      {0.25, 1, 1.5, 0.3},
		"the driver uses up the rest": {0.9, 12, 1, 1},
	} {
		if got := busyRatio(0.3, c.driver, c.cpus, c.quota); got < 0.999*c.want || got > 1.001*c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
