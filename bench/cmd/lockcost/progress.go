package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/redact"
	"lockcost/results/units"
)

// progress reports to stderr: with a bar on a terminal, otherwise with log lines.
type progress struct {
	out   io.Writer
	quiet bool
	bar   *progressbar.ProgressBar // nil if there is no terminal
	// The remaining fields describe the last log line.
	last     string
	counting bool // it included a count
	done     int
}

func newProgress(out io.Writer, quiet bool) *progress {
	p := &progress{out: out, quiet: quiet}
	if f, ok := redact.Unwrap(out).(*os.File); ok && !quiet && term.IsTerminal(int(f.Fd())) {
		p.bar = progressbar.NewOptions(1,
			progressbar.OptionSetWriter(f), progressbar.OptionSetWidth(20),
			progressbar.OptionSetPredictTime(false), progressbar.OptionClearOnFinish())
	}
	return p
}

func (p *progress) show(now experiment.Progress) {
	if now.Warning != "" {
		now.Notice = "Warning: " + now.Warning
	}
	if now.Announcement != "" && !p.quiet {
		now.Notice = now.Announcement
	}
	if now.Notice != "" {
		if p.bar != nil {
			_ = p.bar.Clear()
		}
		fmt.Fprintln(p.out, now.Notice) // even with --quiet, because it is not progress
		return
	}
	if p.quiet {
		return
	}
	if p.bar != nil {
		p.bar.ChangeMax(max(now.Total, 1))
		p.bar.Describe(barLabel(now))
		_ = p.bar.Set(now.Done) // a bar that cannot be drawn is not worth an error
		return
	}
	line := now.Step
	switch {
	case now.Unit == "":
	case !p.counting && now.Total-now.Done == 1:
		line = fmt.Sprintf("1 %s to go%s", strings.TrimSuffix(now.Unit, "s"), timeLeft(now))
	case !p.counting:
		line = fmt.Sprintf("%d %s to go%s", now.Total-now.Done, now.Unit, timeLeft(now))
	case now.Done == p.done || now.Done < now.Total && now.Done%max(1, now.Total/maxLines) != 0:
		return
	default:
		line = fmt.Sprintf("%d of %d %s done%s", now.Done, now.Total, now.Unit, added(now))
		if now.Last != "" {
			line += ", last " + now.Last
		}
		line += timeLeft(now)
	}
	if line != p.last {
		fmt.Fprintln(p.out, line)
	}
	p.counting, p.done, p.last = now.Unit != "", now.Done, line
}

// maxLines is roughly how many progress lines a log gets.
const maxLines = 10

// barLabel returns the text next to the bar.
func barLabel(now experiment.Progress) string {
	text := now.Step
	if in := now.Interval; in != nil && in.P99 > 0 {
		text += fmt.Sprintf(" (%s: acquire P99 %s)", in.Path, units.Duration(in.P99))
	}
	return text + added(now) + timeLeft(now)
}

// added explains a total that has grown, or returns "".
func added(now experiment.Progress) string {
	if now.Added <= 0 {
		return ""
	}
	return fmt.Sprintf(" (%d added for a busy machine)", now.Added)
}

// timeLeft returns the estimated time to the end; "" if there is no estimate yet.
func timeLeft(now experiment.Progress) string {
	if now.Remaining <= 0 {
		return ""
	}
	return fmt.Sprintf(", %s left", now.Remaining.Round(time.Second))
}

func (p *progress) close() {
	if p.bar != nil {
		_ = p.bar.Finish()
		p.bar = nil
		p.quiet = true
	}
}
