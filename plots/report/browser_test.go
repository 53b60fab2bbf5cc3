package report

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

//go:embed testdata/audit.js
var audit string

// tab is a page in a real browser.
type tab struct {
	*testing.T
	ctx    context.Context
	path   string
	mu     sync.Mutex
	errors []string // console errors and network requests
}

// open opens the reference report in Chromium. Without Chromium it skips the test, or
// fails it in CI.
func open(t *testing.T) *tab {
	t.Helper()
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	program, err := exec.LookPath("chromium")
	if err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal(err)
		}
		t.Skip("Debian's chromium is not installed:", err)
	}
	b := &tab{T: t, path: filepath.Join(t.TempDir(), "report.html")}
	// The first table has known costs in two units, for the test of sorting.
	known := runSource(measured(loopback, costs{"idempotent": 80, "fencing": 1200}))
	if err := Make(append([]Source{known}, reference(t)...), Options{}).Save(b.path); err != nil {
		t.Fatal(err)
	}
	limited, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.NoSandbox)
	browser, cancel := chromedp.NewExecAllocator(limited, options...)
	t.Cleanup(cancel)
	b.ctx, cancel = chromedp.NewContext(browser)
	t.Cleanup(cancel)
	if err := chromedp.Listen(b.ctx, b.onEvent); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Func(func(ctx context.Context, page *chromedp.Target) error {
		_, err := cdp.Call(ctx, page, network.Enable, network.EnableParams{})
		return err
	}))
	b.do(chromedp.Navigate("file://" + b.path))
	return b
}

func (b *tab) onEvent(event any) {
	text := ""
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		if url := e.Request.URL; !strings.HasPrefix(url, "data:") && url != "file://"+b.path {
			text = "requested " + url
		}
	case *runtime.EventExceptionThrown:
		text = e.ExceptionDetails.Text
	case *runtime.EventConsoleAPICalled:
		text = fmt.Sprint("console: ", e.Type)
	case *log.EventEntryAdded:
		text = "log: " + e.Entry.Text
	}
	if text != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.errors = append(b.errors, text)
	}
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.Fatal(err)
	}
}

// evaluate evaluates a JavaScript expression in the page.
func evaluate[T any](b *tab, expression string) T {
	b.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		b.Fatal(err)
	}
	return value
}

// media emulates a CSS media type and color scheme.
func (b *tab) media(medium, scheme string) {
	b.Helper()
	b.do(chromedp.Func(func(ctx context.Context, page *chromedp.Target) error {
		_, err := cdp.Call(ctx, page, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Media: medium, Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
		return err
	}))
}

func TestPage_Browser(t *testing.T) {
	b := open(t)
	t.Run("layout", func(t *testing.T) { b.withT(t).checkLayout() })
	t.Run("sorts by keyboard", func(t *testing.T) { b.withT(t).checkSorting() })
	t.Run("prints", func(t *testing.T) { b.withT(t).checkPrint() })
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, text := range b.errors {
		t.Error(text)
	}
}

// withT reports failures to a subtest.
func (b *tab) withT(t *testing.T) *tab {
	b.T = t
	return b
}

// checkLayout expands all sections and checks figures, overflow and contrast.
func (b *tab) checkLayout() {
	figures := 0
	for _, s := range reference(b.T) {
		figures += len(s.figures)
	}
	evaluate[int](b, `[...document.querySelectorAll("details")].map((part) => part.open = true).length`)
	if n := evaluate[int](b,
		`[...document.querySelectorAll("figure svg")]`+
			`.filter((s) => s.getBoundingClientRect().height > 50 && s.querySelector("text")).length`); n != figures {
		b.Errorf("%d figures are shown, want %d", n, figures)
	}
	const paper = 703 // A4 without its margins, in CSS pixels
	for _, c := range []struct {
		width          int64
		medium, scheme string
	}{{1280, "screen", "light"}, {1280, "screen", "dark"}, {390, "screen", "light"}, {390, "screen", "dark"},
		{paper, "print", "dark"}} {
		b.media(c.medium, c.scheme)
		b.do(chromedp.EmulateViewport(c.width, 900))
		for _, problem := range evaluate[[]string](b, audit) {
			b.Errorf("%d pixels, %s, %s: %s", c.width, c.medium, c.scheme, problem)
		}
	}
}

// checkSorting sorts a column using only the keyboard.
func (b *tab) checkSorting() {
	b.media("screen", "light")
	b.do(chromedp.EmulateViewport(1280, 900))
	const paths = `[...document.querySelector(".matrix tbody").rows].map((row) => row.cells[0].textContent)`
	for range 40 {
		b.do(chromedp.KeyEvent("\t"))
		if strings.HasPrefix(evaluate[string](b, `document.activeElement.textContent`), "1,000 jobs/s") {
			break
		}
	}
	if style := evaluate[string](b, `getComputedStyle(document.activeElement).outlineStyle`); style != "solid" {
		b.Errorf("focus outline is %q, want solid", style)
	}
	for _, c := range []struct {
		key, order string
		want       []string
	}{
		{"\r", "ascending", []string{"setnx", "idempotent", "fencing"}},
		{" ", "descending", []string{"fencing", "idempotent", "setnx"}},
	} {
		b.do(chromedp.KeyEvent(c.key))
		if order := evaluate[string](b, `document.activeElement.parentElement.ariaSort`); order != c.order {
			b.Errorf("aria-sort is %q, want %s", order, c.order)
		}
		if got := evaluate[[]string](b, paths); !slices.Equal(got, c.want) {
			b.Errorf("%s: got %q, want %q", c.order, got, c.want)
		}
	}
}

func (b *tab) checkPrint() {
	b.media("", "light")
	evaluate[int](b, `[...document.querySelectorAll("details")].map((part) => part.open = false).length`)
	pdf, err := chromedp.Run(b.ctx, chromedp.PrintToPDF(chromedp.PDFPreferCSSPageSize()))
	if err != nil {
		b.Fatal(err)
	}
	if pages := bytes.Count(pdf, []byte("/MediaBox [0 0 594.95996 841.91998]")); pages < 1 || pages > 5 {
		b.Errorf("got %d A4 pages, want 1 to 5", pages)
	}
}
