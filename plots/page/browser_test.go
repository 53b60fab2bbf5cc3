package page

import (
	"bytes"
	"context"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"lockcost/env/envtest"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/safety"
)

// openPage opens a review in Chromium. Without Chromium it skips the test, or fails
// it in CI.
func openPage(t *testing.T, r *assessment.Review) context.Context {
	t.Helper()
	envtest.Long(t)
	program, err := exec.LookPath("chromium")
	if err != nil {
		envtest.Missing(t, "Chromium is missing: make test-deps")
	}
	dir := t.TempDir()
	if _, err := Save(r, dir); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.NoSandbox)
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx, chromedp.Navigate("file://"+filepath.Join(dir, HTMLFile))); err != nil {
		t.Fatal(err)
	}
	return ctx
}

func TestPage_Browser(t *testing.T) {
	ctx := openPage(t, reference(t))
	const screenHeight = 800
	const noScrolling = `[...document.querySelectorAll("div.scroll")].every(d => d.scrollWidth <= d.clientWidth)`
	for _, c := range []struct {
		width           int64
		what, condition string
	}{
		{1280, "the three answers fit the first screen",
			`document.querySelector(".capacity").getBoundingClientRect().bottom <= innerHeight`},
		{1280, "nothing is loaded", `performance.getEntriesByType("resource").length == 0`},
		{1280, "the figure is drawn", `document.querySelector(".rate").naturalWidth > 0`},
		{1280, "a bar is drawn", `document.querySelector(".bar.unrecorded").offsetWidth > 100`},
		{1000, "no table scrolls", noScrolling},
		{400, "the page fits the width", `document.documentElement.scrollWidth <= document.documentElement.clientWidth`},
		{400, "no table scrolls", noScrolling},
	} {
		if err := chromedp.Do(ctx, chromedp.EmulateViewport(c.width, screenHeight)); err != nil {
			t.Fatal(err)
		}
		if ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](c.condition)); !ok || err != nil {
			t.Errorf("at %d pixels, %s: got %v, %v", c.width, c.what, ok, err)
		}
	}
	pdf, err := chromedp.Run(ctx, chromedp.PrintToPDF(chromedp.PDFPreferCSSPageSize()))
	if pages := bytes.Count(pdf, []byte("/MediaBox [0 0 594.95996 841.91998]")); err != nil || pages < 1 || pages > 5 {
		t.Errorf("got %d A4 pages (%v), want 1 to 5", pages, err)
	}
}

// Even with many alarms, all that precedes the appendix is printed on one sheet.
func TestPage_FirstPageIsOneSheet(t *testing.T) {
	ctx := openPage(t, changed(t, func(r *assessment.Review) {
		shortLease(r, 4)
		missAfterReconnection(r)
		r.Service.Defaults = nil
		r.Service.Keys, r.Service.LostRepliesPerMillion, r.HotKey = 5, 1, &latency.HotKey{GaveUpRatio: 0.5}
		r.Anomalies = []latency.Anomaly{{Kind: latency.DuplicateCharge, Count: 1, Paths: []string{"setnx"}}}
		r.Today.Safety.Cells[safety.ClassCrash] = safety.Cell{NoReplica: true}
	}))
	for _, paper := range []string{"A4", "letter"} {
		// The appendix is reduced to its heading, which only the page break can move to a second sheet.
		script := `document.querySelectorAll(".appendix section").forEach(s => s.remove());
			document.querySelector("style").append("@page { size: ` + paper + ` }"); true`
		for _, c := range []struct {
			display string
			sheets  int
		}{{"none", 1}, {"block", 2}} {
			show := `document.querySelector(".appendix").style.display = "` + c.display + `";`
			if _, err := chromedp.Run(ctx, chromedp.Evaluate[bool](show+script)); err != nil {
				t.Fatal(err)
			}
			pdf, err := chromedp.Run(ctx, chromedp.PrintToPDF(chromedp.PDFPreferCSSPageSize()))
			if got := bytes.Count(pdf, []byte("/MediaBox")); err != nil || got != c.sheets {
				t.Errorf("%s, appendix with display: %s: got %d sheets (%v), want %d", paper, c.display, got, err, c.sheets)
			}
		}
	}
}
