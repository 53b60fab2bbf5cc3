package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"lockcost/bench/cost"
	"lockcost/bench/internal/experiment"
	"lockcost/results"
	"lockcost/results/analysis"
)

func parseSLOs(args []string) (slos []results.SLO, err error) {
	for _, arg := range args {
		slo, err := results.ParseSLO(arg)
		if err != nil {
			return nil, fmt.Errorf("--slo: %w", err)
		}
		slos = append(slos, slo)
	}
	return slos, nil
}

// checkSLOs rejects the SLOs that the planned run could not verify, for example because it has too few samples.
func checkSLOs(slos []results.SLO, p *cost.Plan) error {
	for _, slo := range slos {
		duration := p.Duration
		if slo.Span == results.SpanJob && p.JobDuration > 0 { // the machine decides which of the two applies
			duration = min(duration, p.JobDuration)
		}
		samples := int64(p.Rate * duration.Seconds() * float64(p.Rounds))
		// Whatever the SLO's percentile, a run with too few samples for a P99 is inconclusive.
		need := max(results.MinSamples(slo.Percentile), results.MinSamples(results.P99))
		if err := cmp.Or(
			experiment.ErrorIf(p.Share.Count > 0, "--slo cannot be used with --driver: one driver sees only part of the load"),
			experiment.ErrorIf(slo.Span == results.SpanJob && !p.Ledger, "--slo %s: needs a ledger", slo),
			experiment.ErrorIf(slo.Span == results.SpanJob && p.LedgerSync && p.Rate > cost.MaxSyncedRate && p.Keys == 0,
				"--slo %s: --ledger-sync measures at a lower rate; use --durability strict to sync at --rate", slo),
			experiment.ErrorIf(samples < need, "--slo %s: needs %d samples, but the run has %d: raise --rounds or --duration",
				slo, need, samples),
		); err != nil {
			return err
		}
	}
	return nil
}

// enforceSLOs returns an error with status 4 if a path missed an SLO, or with status 3 if
// that is unknown for any path.
func enforceSLOs(slos []results.SLO, record *results.Record) error {
	var missed, unknown []error
	for _, slo := range slos {
		details := map[analysis.SLOOutcome][]string{}
		for _, check := range analysis.CheckSLO(record, slo) {
			details[check.Outcome] = append(details[check.Outcome], check.Detail)
		}
		if paths := details[analysis.SLOMissed]; paths != nil {
			missed = append(missed, fmt.Errorf("SLO %s missed by %s", slo, strings.Join(paths, "; ")))
		}
		if paths := details[analysis.SLOUnknown]; paths != nil {
			unknown = append(unknown, fmt.Errorf("SLO %s not verified for %s", slo, strings.Join(paths, "; ")))
		}
	}
	switch {
	case missed != nil:
		return &statusError{exitViolation, errors.Join(append(missed, unknown...)...)}
	case unknown != nil:
		return &statusError{exitInconclusive, errors.Join(unknown...)}
	}
	return nil
}
