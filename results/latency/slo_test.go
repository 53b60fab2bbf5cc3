package latency

import (
	"encoding/json"
	"strings"
	"testing"

	"lockcost/results"
)

func TestParseSLO(t *testing.T) {
	for text, want := range map[string]SLO{
		"p99=5ms":           {SpanAcquire, results.P99, 5e6},
		" P99.9=10ms ":      {SpanAcquire, results.P999, 10e6},
		"p99_9=10ms":        {SpanAcquire, results.P999, 10e6},
		"p99.95=1s":         {SpanAcquire, "p99_95", 1e9},
		"job:p50=20ms":      {SpanJob, results.P50, 20e6},
		"acquire:p90=800us": {SpanAcquire, results.P90, 800e3},
	} {
		got, err := ParseSLO(text)
		if err != nil || got != want {
			t.Errorf("ParseSLO(%q) = %+v, %v; want %+v", text, got, err, want)
		}
		encoded, err := json.Marshal(got)
		if err != nil {
			t.Fatal(err)
		}
		var back SLO
		if err := json.Unmarshal(encoded, &back); err != nil || back != got {
			t.Errorf("%s was read back as %+v: %v", encoded, back, err)
		}
	}
	for text, want := range map[string]string{
		"p99=5":        "unit",
		"p100=5ms":     "between p0 and p100",
		"5ms":          "such as p99=5ms",
		"p99=0s":       "above 0",
		"p99=-1ms":     "above 0",
		"lag:p99=1ms":  "unknown span",
		"p99=quick":    "unit",
		"":             "such as p99=5ms",
		"job:=20ms":    `unknown percentile ""`,
		"p99<5ms":      "such as",
		"p99=5ms=10ms": "unit",
	} {
		if _, err := ParseSLO(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseSLO(%q): got error %v, want %q", text, err, want)
		}
	}
}

func FuzzParseSLO(f *testing.F) {
	for _, seed := range []string{"p99=5ms", " job:P99.9=1m0.5s", "release:p50=1µs", ":="} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		want, err := ParseSLO(text)
		if err != nil {
			return
		}
		if got, err := ParseSLO(want.String()); err != nil || got != want || got.LimitNS <= 0 {
			t.Errorf("ParseSLO(%q) = %v, %v; want %v with a positive limit", want, got, err, want)
		}
	})
}
