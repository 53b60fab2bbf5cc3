package plots

import (
	"bytes"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
	"lockcost/results/store"
)

const reference = "../results/reference/"

// load loads a reference run.
func load(t *testing.T, name string) *results.Record {
	t.Helper()
	record, err := store.Runs.Load(reference + name)
	if err != nil {
		t.Fatal(err)
	}
	return record
}

// editedRun loads the reference run and applies change to it.
func editedRun(t *testing.T, change func(*results.Record)) []figure {
	t.Helper()
	record := load(t, "charge")
	change(record)
	if err := analysis.Summarize(record.Paths); err != nil {
		t.Fatal(err)
	}
	return runFigures(record)
}

func runsOf(r *results.Record, path string) []results.Run {
	return r.Paths[slices.IndexFunc(r.Paths, func(p results.Path) bool { return p.Path == path })].Runs
}

func sweepOf(t *testing.T, change func(*results.Capacity)) []figure {
	t.Helper()
	record := resultstest.Sweep()
	analysis.SummarizeSweep(record)
	change(record)
	return newSweepPlotter(record).figures()
}

func TestFigures_LabelsAndLayout(t *testing.T) {
	run := func(change func(*results.Record)) func(*testing.T) []figure {
		return func(t *testing.T) []figure { return editedRun(t, change) }
	}
	for name, figures := range map[string]func(*testing.T) []figure{
		"run": run(func(*results.Record) {}),
		"run-every-path": func(t *testing.T) []figure {
			return runFigures(load(t, "paths"))
		},
		"run-inconclusive": run(func(r *results.Record) {
			r.Interrupted = true
			for i := range runsOf(r, "fencing") {
				runsOf(r, "fencing")[i].Verdict = results.Invalid
				runsOf(r, "idempotent")[i].Verdict = results.Saturated
				none := &runsOf(r, "setnx-wait")[i]
				none.Granted, none.Errors = 0, map[string]int64{"dial": none.Offered}
			}
		}),
		"run-invalid-setnx": run(func(r *results.Record) {
			for i := range runsOf(r, "setnx") {
				runsOf(r, "setnx")[i].Verdict = results.Invalid
			}
		}),
		"run-long-names": run(func(r *results.Record) {
			for i := range r.Paths {
				if r.Paths[i].Path == "fencing" {
					r.Paths[i].Path = "a-name-that-does-not-fit-in-front-of-a-row-of-a-chart"
					r.Paths[i].Options = map[string]string{"some-option": "yes", "another-option": "with-a-value-that-is-long",
						"third": "1"}
				}
			}
		}),
		"run-one-lock-alone": run(func(r *results.Record) {
			r.Plan.Effect = results.EffectNone
			r.Paths = slices.DeleteFunc(r.Paths, func(p results.Path) bool { return p.Path != "setnx" })
		}),
		"sweep": func(t *testing.T) []figure { return sweepOf(t, func(*results.Capacity) {}) },
		"sweep-inconclusive": func(t *testing.T) []figure {
			return sweepOf(t, func(c *results.Capacity) {
				c.Interrupted = true
				c.Limits[0].LowPerS, c.Limits[0].Bottleneck = nil, results.BottleneckDriver
				c.Limits[1].Confirmed = false
			})
		},
		"sweep-empty": func(*testing.T) []figure { return newSweepPlotter(&results.Capacity{}).figures() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkFigures(t, name, figures(t))
		})
	}
}

func TestDraw_Deterministic(t *testing.T) {
	record := load(t, "charge")
	first, err := Draw(record, filepath.Join(t.TempDir(), "made", "by", "draw"))
	if err != nil {
		t.Fatal(err)
	}
	second, err := Draw(record, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for i, f := range first {
		for j, file := range f.Files {
			a, errA := os.ReadFile(file)
			b, errB := os.ReadFile(second[i].Files[j])
			if errA != nil || errB != nil || !bytes.Equal(a, b) {
				t.Errorf("%s differs between two drawings (%v, %v)", file, errA, errB)
			}
			if strings.HasSuffix(file, ".png") {
				if size, err := png.DecodeConfig(bytes.NewReader(a)); err != nil || size.Width != 1600 {
					t.Errorf("%s: got width %d, error %v; want 1600", file, size.Width, err)
				}
			}
		}
	}
}

func TestDraw_ErrorsNameFile(t *testing.T) {
	blocked := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(blocked, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, record := range []any{load(t, "charge"), &results.Capacity{}, &results.Failover{}} {
		_, err := Draw(record, filepath.Join(blocked, "figures"))
		if err == nil || !strings.Contains(err.Error(), blocked) {
			t.Errorf("%T: got %v, want an error naming %s", record, err, blocked)
		}
	}
}

func TestPalette_DistinctStyles(t *testing.T) {
	seen := map[style]string{}
	for name := range fixedStyles {
		s := palette{}.next(name)
		if other, taken := seen[s]; taken {
			t.Errorf("%s and %s have the same style", name, other)
		}
		seen[s] = name
	}
	again := palette{}
	if again.next("setnx-wait") == again.next("setnx-wait") || again.next("mine") == again.next("yours") {
		t.Error("two variants of a path, or two unknown paths, have the same style")
	}
	if near, far := again.next("ours"), again.next("ours"); near.color != far.color || near == far {
		t.Errorf("variants of an unknown path: got %v and %v, want one color with different dashes", near, far)
	}
}
