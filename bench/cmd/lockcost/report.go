package main

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/plots/report"
	"lockcost/workloads"
)

type reportFlags struct {
	output
	force   bool
	options report.Options
}

func newReport() *cobra.Command {
	f := &reportFlags{options: report.Options{Describe: describePath}}
	c := &cobra.Command{
		Use:   "report DIR...",
		Short: "Write a one-page report for a capacity review",
		Long: `Report makes one page from the results of lockcost run, failover, drill and sweep. It
recommends the cheapest path that kept the ledger correct in every fault class, and says what to do
about effects outside the database. The safety matrix with the costs follows. For anything
that was not measured, it names the command.

The page is one HTML file, with a Markdown version beside it. Paths are ranked within one run and
one network: list the run that is most like production first.`,
		Example: `  lockcost report results/20260131T120000Z
  lockcost report results/run results/failovers results/sweep --out review.html
  lockcost report results/run --force --format json > summary.json`,
		RunE: f.run,
	}
	f.output.flags(c)
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.StringVar(&f.out, "out", "", "HTML `file` to write (default report.html in the first DIR)")
		set.BoolVar(&f.force, "force", false, "replace an existing report")
		set.StringVar(&f.options.Title, "title", "", "page title")
	})
	return c
}

func (f *reportFlags) run(c *cobra.Command, dirs []string) error {
	if err := f.complete(dirs); err != nil {
		return usage(err)
	}
	var sources []report.Source
	for _, dir := range dirs {
		f.log(c, "reading", dir)
		source, err := report.Read(dir)
		if err != nil {
			return usage(err)
		}
		if i := slices.IndexFunc(sources, source.Same); i >= 0 {
			return usage(fmt.Errorf("%s and %s contain the same measurement", sources[i].Dir, dir))
		}
		sources = append(sources, source)
	}
	r := report.Make(sources, f.options)
	if err := r.Save(f.out); err != nil {
		return err
	}
	for _, name := range report.Files(f.out) {
		f.log(c, "wrote", name)
	}
	return f.print(c, r, r.WriteText)
}

// complete checks the flags before anything is read.
func (f *reportFlags) complete(dirs []string) error {
	if len(dirs) == 0 {
		return errors.New("report takes at least one results directory")
	}
	f.out = cmp.Or(f.out, filepath.Join(dirs[0], "report.html"))
	for i, dir := range dirs {
		if slices.ContainsFunc(dirs[:i], func(other string) bool { return filepath.Clean(other) == filepath.Clean(dir) }) {
			return fmt.Errorf("%s is listed twice", dir)
		}
	}
	if !strings.HasSuffix(f.out, ".html") {
		return fmt.Errorf("--out %s: must end in .html", f.out)
	}
	if f.force {
		return nil
	}
	return report.CheckNotExist(f.out)
}

// describePath returns a path's summary and the schema change it requires. Both are empty
// for a custom lock client.
func describePath(label string) (summary, schemaChange string) {
	path, err := workloads.Find(label)
	if err != nil {
		return "", ""
	}
	return path.Summary, path.Guard().SchemaChange
}
