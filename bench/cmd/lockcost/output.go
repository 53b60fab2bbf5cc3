package main

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results/latency"
)

// output holds the output flags that all subcommands share.
type output struct {
	format string
	quiet  bool
	out    string // file or directory to write
}

// flags defines --quiet, and --format with text, json and any further formats.
func (o *output) flags(c *cobra.Command, further ...string) {
	formats := append([]string{"text", "json"}, further...)
	c.Flags().StringVar(&o.format, "format", "text", "output format: "+text.List(formats, "or"))
	oneOf(c.Flags(), "format", formats...)
	c.Flags().BoolVar(&o.quiet, "quiet", false, "suppress progress on stderr")
}

// outFlag defines --out for a command that saves a resumable measurement.
func (o *output) outFlag(set *pflag.FlagSet) {
	set.StringVar(&o.out, "out", "", "results `directory` to create or resume (default results/<UTC time>)")
	flagvalue.Path.Mark(set, "out")
}

// log prints a line to stderr unless --quiet is set.
func (o *output) log(c *cobra.Command, what, name string) {
	if !o.quiet {
		fmt.Fprintln(c.ErrOrStderr(), what, name)
	}
}

// print writes result to stdout as JSON, or calls write for any other format.
func (o *output) print(c *cobra.Command, result any, write func(io.Writer) error) error {
	if o.format != "json" {
		return write(c.OutOrStdout())
	}
	encoder := json.NewEncoder(c.OutOrStdout())
	encoder.SetIndent("", "  ")
	return encoder.Encode(result)
}

func detailsFlag(c *cobra.Command, details *bool) {
	c.Flags().BoolVar(details, "details", false, "print every table and note after the summary")
}

func writeRun(w io.Writer, record *latency.Record, details bool) error {
	if record.Plan.Sweep != nil {
		return latencytext.WriteSweep(w, record, details)
	}
	if err := latencytext.WriteSummary(w, record); err != nil || !details {
		return err
	}
	fmt.Fprintln(w)
	return latencytext.WriteDetails(w, record)
}
