package merge

import (
	"cmp"
	"fmt"
	"math"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
)

// mergeRounds adds up what the drivers measured of one path in one round. It does not set the verdict. log
// holds the merged intervals of that round.
func mergeRounds(rounds []latency.Round, log []hlog.Interval) (latency.Round, error) {
	sum := latency.Round{
		Number: rounds[0].Number, Interleaved: 1, StartedAt: rounds[0].StartedAt,
		Spans:    map[latency.SpanName]results.Span{},
		Counts:   latency.Counts{Errors: map[string]int64{}},
		Judgment: latency.Judgment{Failovers: rounds[0].Failovers},
		Usage:    latency.Usage{CPUNS: rounds[0].CPUNS, Work: rounds[0].Work},
	}
	for i, round := range rounds {
		if round.StartedAt.Before(sum.StartedAt) {
			sum.StartedAt = round.StartedAt
		}
		sum.Offered += round.Offered
		sum.Completed += round.Completed
		sum.Expired += round.Expired
		sum.TimedOut += round.TimedOut
		sum.FailedAfterAcquire += round.FailedAfterAcquire
		sum.TimedOutAfterAcquire += round.TimedOutAfterAcquire
		sum.Granted += round.Granted
		sum.Held += round.Held
		sum.Paused += round.Paused
		sum.Unreplicated += round.Unreplicated
		sum.RatePerS += round.RatePerS
		sum.AchievedPerS += round.AchievedPerS
		if round.DriverPauseRatio >= sum.DriverPauseRatio { // with the user's servers, all noise shows as such pauses
			sum.Noise = round.Noise
		}
		sum.AuditFailure = cmp.Or(sum.AuditFailure, round.AuditFailure)
		for kind, n := range round.Errors {
			sum.Errors[kind] += n
		}
		for _, warning := range round.Warnings {
			sum.Warnings = append(sum.Warnings, fmt.Sprintf("%s (driver %d)", warning, i+1))
		}
		mergeDriverStats(&sum.Driver, round.Driver)
	}
	for _, first := range log {
		name := first.Span
		if _, done := sum.Spans[name]; done {
			continue
		}
		_, adjusted, err := hlog.MergeRounds(rounds, name)
		if err != nil {
			return sum, err
		}
		pooled := hlog.Pool(log, func(i hlog.Interval) bool { return i.Span == name })
		sum.Spans[name] = mergeSpan(rounds, name, pooled, adjusted)
	}
	return sum, nil
}

// mergeSpan reads the percentiles from the pooled samples. It takes minimum,
// maximum, mean and bounds from the records, because the logs do not have them
// exactly.
func mergeSpan(rounds []latency.Round, name latency.SpanName, pooled, adjusted *hlog.Histogram) results.Span {
	sum := hlog.Record(name, pooled, adjusted)
	sum.MinNS, sum.MaxNS = math.MaxInt64, 0
	total := 0.0
	for _, round := range rounds {
		if span, ok := round.Spans[name]; ok {
			sum.MinNS = min(sum.MinNS, span.MinNS)
			sum.MaxNS = max(sum.MaxNS, span.MaxNS)
			total += float64(span.MeanNS) * float64(span.Count)
			if t := span.TimedOutNS; t > 0 && (sum.TimedOutNS == 0 || t < sum.TimedOutNS) {
				sum.TimedOutNS = t
			}
		}
	}
	sum.MeanNS = int64(math.Round(total / float64(sum.Count)))
	return sum
}

// mergeDriverStats adds the counters of o to in. Of the other statistics, it keeps the more extreme value.
func mergeDriverStats(in *latency.DriverStats, o latency.DriverStats) {
	in.Workers += o.Workers
	in.Queued += o.Queued
	in.Excluded += o.Excluded
	in.ExcludedDisturbed += o.ExcludedDisturbed
	in.InFlightAtStart += o.InFlightAtStart
	in.InFlightAtEnd += o.InFlightAtEnd
	in.AcquiringAtEnd += o.AcquiringAtEnd
	in.LateAtEnd += o.LateAtEnd
	in.PoolSize += o.PoolSize
	in.LedgerPoolSize += o.LedgerPoolSize
	in.PoolWaitNS += o.PoolWaitNS
	in.LedgerPoolWaitNS += o.LedgerPoolWaitNS
	in.MinUseNS, in.MeanUseNS = min(cmp.Or(in.MinUseNS, o.MinUseNS), o.MinUseNS), max(in.MeanUseNS, o.MeanUseNS)
	in.BlocksConnection = o.BlocksConnection
	in.Stalls += o.Stalls
	in.StallMaxNS = max(in.StallMaxNS, o.StallMaxNS)
	in.CPUBusyRatio = max(in.CPUBusyRatio, o.CPUBusyRatio)
	in.Overflow += o.Overflow
}
