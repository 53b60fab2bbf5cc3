package report

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"lockcost/plots"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/results/units"
)

// Kind is the type of record in a Source.
type Kind string

const (
	KindRun      Kind = "run"
	KindFailover Kind = "failover"
	KindDrill    Kind = "drill"
	KindCapacity Kind = "sweep"
)

// content holds the record of a directory, which is one of four kinds, and its figures.
type content struct {
	run      *results.Record
	failover *results.Failover
	drill    *results.Drill
	capacity *results.Capacity
	figures  []plots.Drawing
}

// Read loads a result directory and draws its figures.
func Read(dir string) (Source, error) {
	s := Source{Dir: dir}
	var err error
	switch {
	case store.Failovers.ExistsIn(dir):
		err = s.readFailover(dir)
	case store.Drills.ExistsIn(dir):
		err = s.readDrill(dir)
	case store.Sweeps.ExistsIn(dir):
		err = s.readCapacity(dir)
	case store.Runs.ExistsIn(dir):
		err = s.readRun(dir)
	default:
		err = noRecordError(dir)
	}
	return s, err
}

// Same reports whether both sources are copies of one measurement.
func (s Source) Same(o Source) bool { return s.Kind == o.Kind && s.StartedAt.Equal(o.StartedAt) }

func (s Source) onCluster() bool { return s.environment().ClusterShards > 0 }

// paths returns every entry of a path in the source. A path can have several.
func (s Source) paths() (all []results.Path) {
	switch {
	case s.run != nil:
		return s.run.Paths
	case s.capacity != nil:
		for _, point := range s.capacity.Points {
			all = append(all, point.Path)
		}
	case s.failover != nil:
		for _, scenario := range s.failover.Scenarios {
			all = append(all, results.Path{Path: scenario.Path, Options: scenario.Options, Kind: scenario.Kind})
		}
	}
	return all
}

// noRecordError returns the error for a directory without a record, or for a missing
// directory.
func noRecordError(dir string) error {
	if _, err := os.Stat(dir); err != nil {
		return fmt.Errorf("cannot read %s: %w", dir, errors.Unwrap(err))
	}
	return fmt.Errorf("%s contains no results: want the output directory of lockcost run, failover, drill or sweep",
		dir)
}

func (s *Source) readRun(dir string) (err error) {
	if s.run, err = store.Runs.Load(dir); err != nil {
		return err
	}
	if s.figures, err = plots.Drawings(s.run); err != nil {
		return err
	}
	if s.run.Plan.Shard > 0 {
		return fmt.Errorf("%s is a single shard: "+
			"combine the shards with lockcost merge first", dir)
	}
	s.Kind, s.StartedAt, s.EndedAt = KindRun, s.run.StartedAt, s.run.EndedAt
	count, usable := s.run.Count(), 0
	for _, p := range s.run.Paths {
		usable += len(p.Usable())
	}
	s.Unfinished = s.run.Interrupted
	s.Validity = fmt.Sprintf("%s, %d of %d measurements usable", units.Count(s.run.Plan.Rounds, "round"), usable, count)
	return nil
}

func (s *Source) readFailover(dir string) (err error) {
	if s.failover, err = store.Failovers.Load(dir); err != nil {
		return err
	}
	if s.figures, err = plots.Drawings(s.failover); err != nil {
		return err
	}
	s.Kind, s.StartedAt, s.EndedAt = KindFailover, s.failover.StartedAt, s.failover.EndedAt
	inconclusive := 0
	for _, scenario := range s.failover.Scenarios {
		inconclusive += scenario.Inconclusive
	}
	s.Unfinished = s.failover.Interrupted
	s.Validity = fmt.Sprintf("%d of %d trials conclusive", s.failover.Count()-inconclusive, s.failover.Count())
	return nil
}

func (s *Source) readCapacity(dir string) (err error) {
	if s.capacity, err = store.Sweeps.Load(dir); err != nil {
		return err
	}
	if s.figures, err = plots.Drawings(s.capacity); err != nil {
		return err
	}
	s.Kind, s.StartedAt, s.EndedAt = KindCapacity, s.capacity.StartedAt, s.capacity.EndedAt
	text := "conclusive"
	if problems := analysis.SweepProblems(s.capacity); len(problems) > 0 {
		text = strings.Join(problems, "; ")
	}
	s.Unfinished, s.Validity = s.capacity.Interrupted, text
	return nil
}

// environment returns the machine and the servers of the measurement.
func (s *Source) environment() results.Environment {
	switch {
	case s.run != nil:
		return s.run.Environment
	case s.failover != nil:
		return s.failover.Environment
	case s.drill != nil:
		return s.drill.Environment
	}
	return s.capacity.Environment
}

// caption returns the paragraphs above most figures of the source: what was
// measured, and on which servers.
func (s *Source) caption() []string {
	return common(s.figures, func(d plots.Drawing) []string { return d.Caption })
}

// notes returns the notes that most figures of the source share.
func (s *Source) notes() []string {
	return common(s.figures, func(d plots.Drawing) []string { return d.Notes })
}

func common(all []plots.Drawing, get func(plots.Drawing) []string) (texts []string) {
	count := map[string]int{}
	for _, d := range all {
		for _, text := range get(d) {
			count[text]++
			if count[text] == len(all)/2+1 {
				texts = append(texts, text)
			}
		}
	}
	return texts
}

// without returns the texts that are not in others.
func without(texts, others []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(others, text) })
}

// numbers returns the detailed text output for the source, or "" for a drill.
func (s *Source) numbers() (string, error) {
	var out strings.Builder
	var err error
	switch {
	case s.run != nil:
		err = text.WriteDetails(&out, s.run)
	case s.failover != nil:
		err = text.WriteFailover(&out, s.failover, true)
	case s.capacity != nil:
		err = text.WriteSweep(&out, s.capacity)
	}
	return out.String(), err
}
