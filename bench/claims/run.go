package claims

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockcost/bench"
	"lockcost/bench/internal/history"
	"lockcost/env/process"
	"lockcost/results"
	"lockcost/results/store"
)

// Plan selects the claims to test.
type Plan struct {
	Claims   []Claim
	Provider process.Provider
	Seed     uint64 // for the order of runs and trials
}

// Run tests the plan's claims that previous lacks, and saves the record after each. A
// failed experiment makes its claim "not run". If ctx is canceled, Run drops the current
// claim and marks the record as interrupted. It returns an error only if saving fails.
func Run(ctx context.Context, plan Plan, dir *store.Dir[results.Claims], previous *results.Claims,
	watch func(bench.Progress)) (*results.Claims, error) {
	record := previous
	if record == nil {
		record = &results.Claims{Schema: results.ClaimsSchema, StartedAt: time.Now().UTC(), Claims: []results.Claim{}}
	}
	record.Interrupted = true // cleared at the end, so that it survives a SIGKILL
	save := func() error {
		record.EndedAt = time.Now().UTC()
		if err := dir.Save(record); err != nil {
			return fmt.Errorf("saving the results: %w", err)
		}
		return nil
	}
	claims := slices.DeleteFunc(slices.Clone(plan.Claims), func(c Claim) bool {
		return slices.ContainsFunc(record.Claims, func(tested results.Claim) bool { return tested.ID == c.ID })
	})
	for i, c := range claims {
		progress := bench.Progress{Unit: "claims", Done: i, Total: len(claims), Remaining: Estimate(claims[i:])}
		start := time.Now()
		r := &runner{
			claim: c.ID, dir: dir.Name(), provider: plan.Provider, seed: plan.Seed, record: record,
			clock: history.Clock{Start: start},
			watch: func(step string) {
				p := progress
				p.Step = c.ID + ": " + step
				p.Remaining = max(0, p.Remaining-time.Since(start))
				watch(p)
			},
		}
		tested := r.test(ctx, c)
		if ctx.Err() != nil {
			return record, save()
		}
		record.Claims = append(record.Claims, tested)
		if err := save(); err != nil {
			return record, err
		}
		progress.Done = i + 1
		progress.Remaining = Estimate(claims[i+1:])
		progress.Last = c.ID + ": " + string(tested.Verdict)
		watch(progress)
	}
	record.Interrupted = false
	return record, save()
}

// Estimate returns the approximate time needed to test claims.
func Estimate(claims []Claim) (d time.Duration) {
	for _, c := range claims {
		d += c.Estimate
	}
	return d
}

func (r *runner) test(ctx context.Context, c Claim) results.Claim {
	tested := results.Claim{
		ID: c.ID, Statement: c.Statement, Method: c.Method, Source: c.Source(), StartedAt: time.Now().UTC(),
		Values: json.RawMessage("null"),
	}
	r.watch("starting")
	var j Judgment
	m, err := c.experiment.run(ctx, r)
	if err == nil {
		tested.Values, err = json.Marshal(m)
	}
	if err == nil {
		tested.Measured, j, err = c.Judge(tested.Values, r.record.Environment)
	}
	if err != nil {
		j = notRun("%v", err)
	}
	tested.Verdict, tested.Reason = j.Verdict, j.Reason
	tested.Servers = append([]string{}, r.servers...)
	tested.Evidence = r.evidence
	tested.DurationNS = int64(time.Since(tested.StartedAt))
	return tested
}
