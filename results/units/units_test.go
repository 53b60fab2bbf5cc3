package units

import (
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for ns, want := range map[int64]string{
		0: "0 ns", 850: "850 ns", 999: "999 ns", 1000: "1.00 µs", 214_400: "214 µs", 999_499: "999 µs", 999_500: "1.00 ms",
		1_079_900: "1.08 ms", 99_950_000: "100 ms", 2_500_000_000: "2.50 s", 3_600_000_000_000: "3600 s", -30_700: "-30.7 µs",
	} {
		if got := Duration(ns); got != want {
			t.Errorf("%d ns: %q, want %q", ns, got, want)
		}
	}
}

func TestFormat_Rounding(t *testing.T) {
	for got, want := range map[string]string{
		MillisRange(1_207_000, 2_579_000): "1.2 to 2.6", MillisRange(1_084_000, 1_098_000): "1.0 to 1.1",
		MillisRange(6_400, 152_000): "0.006 to 0.16", MillisRange(-370_100, -282_000): "-0.38 to -0.28",
		MillisRange(300, 900): "0.001 to 0.001", MillisRange(12e6, 450e6): "12 to 450",
		MillisUp(301_000): "0.31", MillisUp(300_000): "0.30", MillisUp(0): "0.001", MillisUp(123e6): "123",
		Millis(214_400, 3): "0.214", Millis(1_079_900, 3): "1.08", Millis(97_200, 3): "0.097", Millis(2500e6, 2): "2500",
		Percent(0.9996): "99.96 %", Percent(0.99999): "100 %", Percent(0.5): "50.0 %", Percent(0.0123): "1.23 %",
		Rate(172.0 / 3): "57.33", Rate(99.999): "100", Rate(0.1 + 0.2): "0.3",
		Rate(62.5): "62.5", Rate(1411.2): "1,411", Rate(1e6): "1,000,000",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLease(t *testing.T) {
	for d, want := range map[time.Duration]string{
		10 * time.Millisecond: "10 ms", 999 * time.Millisecond: "999 ms", time.Second: "1 s",
		2500 * time.Millisecond: "2.5 s",
		2 * time.Minute:         "120 s", 150 * time.Second: "2.5 min", time.Hour: "60 min", 2 * time.Hour: "2 h",
		24 * time.Hour: "24 h", 10000 * time.Second: "2.8 h", 29998 * time.Millisecond: "30 s",
	} {
		if got := Lease(int64(d)); got != want {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}
}
