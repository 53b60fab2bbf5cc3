package claims

import (
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockcost/bench"
	"lockcost/bench/failover"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/results/store"
)

// Proxies and pausable clients re-execute the test binary.
func TestMain(m *testing.M) {
	reexec.Main(slices.Concat(bench.Subprocesses(), failover.Subprocesses())...)
	m.Run()
}

func newClaimsDir(t *testing.T) *store.Dir[results.Claims] {
	t.Helper()
	out, err := store.Claims.Create(filepath.Join(t.TempDir(), "claims"))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// runClaims tests the claims, or skips the test if Redis is not installed.
func runClaims(t *testing.T, ids ...string) (record *results.Claims, dir string) {
	t.Helper()
	_, err := process.Provider{}.RedisServers()
	processtest.SkipIfMissing(t, err)
	chosen, err := Find(ids...)
	if err != nil {
		t.Fatal(err)
	}
	out := newClaimsDir(t)
	record, err = Run(t.Context(), Plan{Claims: chosen, Seed: 1}, out, nil, func(bench.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	if len(record.Claims) != len(ids) || record.Interrupted {
		t.Fatalf("tested %d of %d claims", len(record.Claims), len(ids))
	}
	return record, out.Name()
}

// The experiments reproduce known behavior of Redis, Sentinel and the ledger.
func TestRun_KnownVerdicts(t *testing.T) {
	want := map[string]results.ClaimVerdict{
		"wait-short": results.Holds, "wait-other-connection": results.DoesNotHold, "bare-delete": results.DoesNotHold,
		"watchdog-silent": results.Holds, "fencing-once": results.DoesNotHold, "fencing-source": results.DoesNotHold,
		"idempotent-odku": results.DoesNotHold, "redlock": results.Holds, "sentinel-hostname": results.DoesNotHold,
		"wait-cluster": results.DoesNotHold,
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
			t.Errorf("%s: no servers recorded", c.ID)
		}
	}
	if len(record.Environment.Servers) == 0 || record.Environment.OS == "" {
		t.Errorf("got environment %+v, want an OS and servers", record.Environment)
	}
}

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
		t.Error("the evidence directory has no trial")
	}
	loaded, err := store.Claims.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	_, j, err := asyncLoss.Judge(loaded.Claims[0].Values, loaded.Environment)
	if err != nil || j.Verdict != c.Verdict || j.Reason != c.Reason {
		t.Errorf("judging the saved values: error %v, got %+v, want %s", err, j, c.Verdict)
	}
}

type textResult string

func (s textResult) String() string { return string(s) }

// stubClaim returns a claim that holds if measure succeeds.
func stubClaim(id string, measure func(context.Context, *runner) (textResult, error)) Claim {
	return Claim{ID: id, experiment: newExperiment(measure, func(textResult) Judgment { return holds("stub") })}
}

func TestRun_FailedExperiment(t *testing.T) {
	chosen := []Claim{
		stubClaim("fails", func(context.Context, *runner) (textResult, error) { return "", errors.New("no such server") }),
		stubClaim("works", func(context.Context, *runner) (textResult, error) { return "ok", nil }),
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
		t.Errorf("failed experiment: got %+v, want not run with its error", failed)
	}
	if worked.Verdict != results.Holds || worked.Measured != "ok" {
		t.Errorf("next experiment: got %+v, want holds", worked)
	}
	if !slices.Equal(seen, []string{"fails: not run", "works: holds"}) {
		t.Errorf("got progress %q, want one verdict per claim", seen)
	}
}

func TestRun_Resume(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	out := newClaimsDir(t)
	chosen := []Claim{
		stubClaim("first", func(context.Context, *runner) (textResult, error) { return "ok", nil }),
		stubClaim("second", func(ctx context.Context, l *runner) (textResult, error) {
			cancel()
			_, _ = withEvidenceDir(l, store.Failovers, (*results.Failover).Count,
				func(f *store.Dir[results.Failover]) (*results.Failover, error) {
					record := &results.Failover{Schema: results.FailoverSchema} // without a trial
					return record, f.Save(record)
				})
			return "at last", context.Cause(ctx)
		}),
		stubClaim("third", func(context.Context, *runner) (textResult, error) { return "ok", nil }),
	}
	if _, err := Run(ctx, Plan{Claims: chosen}, out, nil, func(bench.Progress) {}); err != nil {
		t.Fatal(err)
	}
	stored, err := store.Claims.Load(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	if len(stored.Claims) != 1 || stored.Claims[0].ID != "first" || !stored.Interrupted {
		t.Errorf("got %d claims and interrupted %v, want 1 and true", len(stored.Claims), stored.Interrupted)
	}
	if exists(filepath.Join(out.Name(), "second")) {
		t.Error("the interrupted claim left an empty directory")
	}
	startedAt := stored.Claims[0].StartedAt
	record, err := Run(t.Context(), Plan{Claims: chosen}, out, stored, func(bench.Progress) {})
	if err != nil || len(record.Claims) != 3 || record.Claims[0].StartedAt != startedAt || record.Interrupted {
		t.Errorf("resumed: got %+v, %v; want 3 claims with the first unchanged", record, err)
	}
}

func TestCatalog_Complete(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range Catalog() {
		if c.ID == "" || c.Statement == "" || c.Method == "" || len(c.Needs) == 0 || c.experiment.run == nil {
			t.Errorf("claim %q has an empty field", c.ID)
		}
		if c.Estimate < time.Second || c.Estimate > 5*time.Minute {
			t.Errorf("claim %s takes %v, want 1s to 5m", c.ID, c.Estimate)
		}
		if seen[c.ID] {
			t.Errorf("duplicate claim %s", c.ID)
		}
		seen[c.ID] = true
		if matches, _ := filepath.Glob(filepath.Base(c.Source())); len(matches) != 1 {
			t.Errorf("claim %s: there is no file %s", c.ID, c.Source())
		}
	}
}

var update = flag.Bool("update", false, "rewrite the texts of the reference from its recorded values")

// The texts and verdicts of the reference follow from its recorded values.
func TestReference_Verdicts(t *testing.T) {
	const reference = "../../results/reference/claims"
	record, err := store.Claims.Load(reference)
	if err != nil {
		t.Fatal(err)
	}
	var want []results.Claim
	for _, c := range Catalog() {
		i := slices.IndexFunc(record.Claims, func(stored results.Claim) bool { return stored.ID == c.ID })
		if i < 0 {
			t.Fatalf("the reference lacks claim %s", c.ID)
		}
		claim := record.Claims[i]
		measured, j, err := c.Judge(claim.Values, record.Environment)
		if err != nil {
			t.Fatal(err)
		}
		claim.Statement, claim.Method, claim.Source = c.Statement, c.Method, c.Source()
		claim.Measured, claim.Verdict, claim.Reason = measured, j.Verdict, j.Reason
		want = append(want, claim)
	}
	if *update {
		record.Claims = want
		dir := newClaimsDir(t)
		if err := dir.Save(record); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"claims.json", store.ClaimsPage} {
			data, err := os.ReadFile(filepath.Join(dir.Name(), name))
			if err == nil {
				err = os.WriteFile(filepath.Join(reference, name), data, 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if diff := cmp.Diff(want, record.Claims); diff != "" {
		t.Errorf("reference (-want +got; -update rewrites it):\n%s", diff)
	}
}
