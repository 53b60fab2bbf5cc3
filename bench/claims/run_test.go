package claims

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"lockcost/bench"
	"lockcost/bench/failover"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/results/store"
)

// The links and holders of experiments are this program in another role.
func TestMain(m *testing.M) {
	reexec.Main(slices.Concat(bench.Parts(), failover.Parts())...)
	m.Run()
}

// newClaimsDir makes a folder for claims.
func newClaimsDir(t *testing.T) *store.Dir[results.Claims] {
	t.Helper()
	folder, err := store.Claims.Create(filepath.Join(t.TempDir(), "claims"))
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

// runClaims tests claims, and skips where a server is not installed. dir is the
// folder of the record.
func runClaims(t *testing.T, ids ...string) (record *results.Claims, dir string) {
	t.Helper()
	_, err := process.Provider{}.RedisServers()
	processtest.SkipIfMissing(t, err)
	chosen, err := Find(ids...)
	if err != nil {
		t.Fatal(err)
	}
	folder := newClaimsDir(t)
	record, err = Run(t.Context(), Plan{Claims: chosen, Seed: 1}, folder, nil, func(bench.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	if len(record.Claims) != len(ids) || record.Interrupted {
		t.Fatalf("tested %d of %d claims", len(record.Claims), len(ids))
	}
	return record, folder.Name()
}

// What Redis, Sentinel and the ledger are known to do is found by the
// experiments, on every version that there is.
func TestRun_KnownVerdicts(t *testing.T) {
	want := map[string]results.ClaimVerdict{
		"wait-short": results.Holds, "wait-other-connection": results.DoesNotHold, "bare-delete": results.DoesNotHold,
		"watchdog-silent": results.Holds, "fencing-once": results.DoesNotHold, "fencing-source": results.DoesNotHold,
		"idempotent-odku": results.DoesNotHold, "redlock": results.Holds, "sentinel-hostname": results.DoesNotHold,
	}
	if testing.Short() { // those that need no failover
		want = map[string]results.ClaimVerdict{"wait-short": results.Holds, "idempotent-odku": results.DoesNotHold}
	}
	var ids []string
	for id := range want {
		ids = append(ids, id)
	}
	record, _ := runClaims(t, ids...)
	for _, c := range record.Claims {
		if c.Verdict != want[c.ID] {
			t.Errorf("%s: %s, want %s (%s; %s)", c.ID, c.Verdict, want[c.ID], c.Measured, c.Reason)
		}
		if len(c.Servers) == 0 {
			t.Errorf("%s: it is not said on which servers", c.ID)
		}
	}
	if len(record.Environment.Servers) == 0 || record.Environment.OS == "" {
		t.Errorf("the environment is not kept: %+v", record.Environment)
	}
}

// Fault experiments are made as lockcost failover makes them, and kept.
func TestRun_SavesEvidence(t *testing.T) {
	envtest.Long(t)
	record, dir := runClaims(t, "async-loss")
	c := record.Claims[0]
	if c.Verdict == results.NotRun {
		t.Fatalf("not run: %s", c.Reason)
	}
	stored, err := store.Failovers.Load(filepath.Join(dir, c.Evidence[0]))
	if err != nil {
		t.Fatal(err)
	}
	if stored.Count() == 0 {
		t.Error("the folder behind it has no trial")
	}
	loaded, err := store.Claims.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	_, j, err := asyncLoss.Judge(loaded.Claims[0].Values, loaded.Environment)
	if err != nil || j.Verdict != c.Verdict || j.Reason != c.Reason {
		t.Errorf("judged again from its record: %v, %+v; it was %s", err, j, c.Verdict)
	}
}

// textResult is a measurement that is its text.
type textResult string

func (s textResult) String() string { return string(s) }

// stubClaim is a claim whose experiment is a function.
func stubClaim(id string, measure func(context.Context, *runner) (textResult, error)) Claim {
	return Claim{ID: id, experiment: newExperiment(measure, func(textResult) Judgment { return holds("it was said") })}
}

func TestRun_FailedExperiment(t *testing.T) {
	chosen := []Claim{
		stubClaim("fails", func(context.Context, *runner) (textResult, error) { return "", errors.New("no such server") }),
		stubClaim("works", func(context.Context, *runner) (textResult, error) { return "so", nil }),
	}
	var seen []string
	record, err := Run(t.Context(), Plan{Claims: chosen}, newClaimsDir(t), nil, func(p bench.Progress) {
		if p.Last != "" {
			seen = append(seen, p.Last)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	failed, worked := record.Claims[0], record.Claims[1]
	if failed.Verdict != results.NotRun || failed.Reason != "no such server" || string(failed.Values) != "null" {
		t.Errorf("the one that fails: %+v", failed)
	}
	if worked.Verdict != results.Holds || worked.Measured != "so" {
		t.Errorf("the one after it: %+v", worked)
	}
	if !slices.Equal(seen, []string{"fails: not run", "works: holds"}) {
		t.Errorf("told of %v", seen)
	}
}

func TestRun_Resume(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	folder := newClaimsDir(t)
	chosen := []Claim{
		stubClaim("first", func(context.Context, *runner) (textResult, error) { return "so", nil }),
		stubClaim("second", func(ctx context.Context, l *runner) (textResult, error) {
			cancel()
			_, _ = withEvidenceDir(l, store.Failovers, (*results.Failover).Count, func(f *store.Dir[results.Failover]) (*results.Failover, error) {
				record := &results.Failover{Schema: results.FailoverSchema} // without a trial
				return record, f.Save(record)
			})
			return "at last", context.Cause(ctx)
		}),
		stubClaim("third", func(context.Context, *runner) (textResult, error) { return "so", nil }),
	}
	if _, err := Run(ctx, Plan{Claims: chosen}, folder, nil, func(bench.Progress) {}); err != nil {
		t.Fatal(err)
	}
	stored, err := store.Claims.Load(folder.Name())
	if err != nil {
		t.Fatal(err)
	}
	if len(stored.Claims) != 1 || stored.Claims[0].ID != "first" || !stored.Interrupted {
		t.Errorf("kept %d claims, interrupted %v", len(stored.Claims), stored.Interrupted)
	}
	if exists(filepath.Join(folder.Name(), "second")) {
		t.Error("the interrupted claim left an empty folder")
	}
	startedAt := stored.Claims[0].StartedAt
	record, err := Run(t.Context(), Plan{Claims: chosen}, folder, stored, func(bench.Progress) {})
	if err != nil || len(record.Claims) != 3 || record.Claims[0].StartedAt != startedAt || record.Interrupted {
		t.Errorf("continued: %+v, %v", record, err)
	}
}

// Whoever reads the list finds all that is promised there.
func TestCatalog_Complete(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range Catalog() {
		if c.ID == "" || c.Statement == "" || c.Method == "" || len(c.Needs) == 0 || c.experiment.run == nil {
			t.Errorf("claim %q lacks something", c.ID)
		}
		if c.Estimate < time.Second || c.Estimate > 5*time.Minute {
			t.Errorf("claim %s takes %v", c.ID, c.Estimate)
		}
		if seen[c.ID] {
			t.Errorf("claim %s is there twice", c.ID)
		}
		seen[c.ID] = true
		if matches, _ := filepath.Glob(filepath.Base(c.Source())); len(matches) != 1 {
			t.Errorf("claim %s: there is no file %s", c.ID, c.Source())
		}
	}
}

// The verdicts of the reference follow from what it keeps.
func TestReference_Verdicts(t *testing.T) {
	record, err := store.Claims.Load("../../results/reference/claims")
	if err != nil {
		t.Fatal(err)
	}
	if len(record.Claims) != len(Catalog()) {
		t.Errorf("%d of %d claims are in the reference", len(record.Claims), len(Catalog()))
	}
	for _, stored := range record.Claims {
		found, err := Find(stored.ID)
		if err != nil {
			t.Fatal(err)
		}
		if c := found[0]; stored.Statement != c.Statement || stored.Method != c.Method || stored.Source != c.Source() {
			t.Errorf("%s: the reference is of another statement or method", stored.ID)
		}
		if string(stored.Values) == "null" {
			continue
		}
		measured, j, err := found[0].Judge(stored.Values, record.Environment)
		if err != nil || j.Verdict != stored.Verdict || j.Reason != stored.Reason || measured != stored.Measured {
			t.Errorf("%s: judged %s (%s; %s), it says %s (%s; %s); %v", stored.ID, j.Verdict, j.Reason, measured, stored.Verdict, stored.Reason, stored.Measured, err)
		}
	}
}
