package report

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/html"

	"lockcost/results"
	"lockcost/results/store"
)

// referenceSources are read once for all tests.
var referenceSources = sync.OnceValues(func() (all []Source, err error) {
	for _, dir := range []string{"charge", "failover/matrix", "failover/services"} {
		s, err := Read("../../results/reference/" + dir)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
})

func reference(t *testing.T) []Source {
	t.Helper()
	all, err := referenceSources()
	if err != nil {
		t.Fatal(err)
	}
	return slices.Clone(all)
}

// editedRun returns a modified copy of the reference run.
func editedRun(t *testing.T, change func(*results.Record)) Source {
	t.Helper()
	record, err := store.Runs.Load("../../results/reference/charge")
	if err != nil {
		t.Fatal(err)
	}
	change(record)
	dir := filepath.Join(t.TempDir(), "run")
	out, err := store.Runs.Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := out.Save(record); err != nil {
		t.Fatal(err)
	}
	source, err := Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	return source
}

func pageOf(t *testing.T, r *Report) string {
	t.Helper()
	var page bytes.Buffer
	if err := r.WriteHTML(&page); err != nil {
		t.Fatal(err)
	}
	return page.String()
}

// tables returns the normalized cell text of all table rows in a page.
func tables(t *testing.T, page string) (rows [][]string) {
	t.Helper()
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	for node := range root.Descendants() {
		switch node.Data {
		case "tr":
			rows = append(rows, nil)
		case "td", "th":
			text := ""
			for inner := range node.Descendants() {
				if inner.Type == html.TextNode {
					text += " " + inner.Data
				}
			}
			rows[len(rows)-1] = append(rows[len(rows)-1], words(text))
		}
	}
	return rows
}

// words strips everything but letters and digits, so that markup does not matter.
func words(text string) string {
	return strings.Join(regexp.MustCompile(`[\p{L}\p{N}]+`).FindAllString(text, -1), " ")
}

func TestWriteMarkdown_MatchesPage(t *testing.T) {
	r := Make(reference(t), Options{})
	var text bytes.Buffer
	if err := r.WriteMarkdown(&text); err != nil {
		t.Fatal(err)
	}
	var rows [][]string
	for line := range strings.Lines(text.String()) {
		if !strings.HasPrefix(line, "|") || strings.HasPrefix(line, "|---") {
			continue
		}
		line = html.UnescapeString(line)
		var row []string
		for _, cell := range regexp.MustCompile(`[^\\]\|`).Split(strings.TrimSpace(line)[1:], -1) {
			row = append(row, words(cell))
		}
		rows = append(rows, row[:len(row)-1])
	}
	want := tables(t, pageOf(t, r))[:len(rows)]
	if len(rows) < len(r.Paths) || text.Len() > 20_000 {
		t.Fatalf("got %d rows and %d bytes, want a row per path within 20 kB", len(rows), text.Len())
	}
	for i := range want {
		if !slices.Equal(rows[i], want[i]) {
			t.Errorf("Markdown row %q, want %q as in the HTML", rows[i], want[i])
		}
	}
}

func TestSave_EscapesMarkupAndHidesPasswords(t *testing.T) {
	const markup, password = `<script>alert("x")</script>`, "hunter2"
	source := editedRun(t, func(r *results.Record) {
		r.Environment.CPU, r.Environment.Topology = markup, markup
		r.Environment.Notes = []string{markup, "as redis://user:" + password + "@host:6379/0 says",
			"app:" + password + "@tcp(db:3306)/orders"}
		r.Environment.Servers[0].Version = markup
		r.Environment.Servers[0].Settings["requirepass"] = password
		for i := range r.Paths {
			if r.Paths[i].Path == "setnx-wait" {
				r.Paths[i].Path, r.Paths[i].Options = "x"+markup, map[string]string{"a|b": markup}
			}
		}
	})
	r := Make([]Source{source}, Options{Title: markup})
	out := filepath.Join(t.TempDir(), "report.html")
	if err := r.Save(out); err != nil {
		t.Fatal(err)
	}
	for _, name := range Files(out) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if code := regexp.MustCompile("`.*?`"); bytes.Contains(code.ReplaceAll(text, nil), []byte("<script>alert")) {
			t.Errorf("%s contains unescaped markup", filepath.Base(name))
		}
		if bytes.Contains(text, []byte(password)) {
			t.Errorf("%s has a password", filepath.Base(name))
		}
	}
	if page := pageOf(t, r); !strings.Contains(page, "&lt;script&gt;alert") {
		t.Error("page lacks the escaped names")
	}
}

func TestWriteHTML_ColorsDefined(t *testing.T) {
	used := regexp.MustCompile(`var\((--[a-z]+-[0-9a-f]{6})\)`).FindAllStringSubmatch(pageOf(t,
		Make(reference(t), Options{})), -1)
	for _, name := range used {
		if !strings.Contains(pageStyle, name[1]+": ") {
			t.Fatalf("page.css has no %s", name[1])
		}
	}
	if len(used) == 0 {
		t.Error("figures use no CSS color variables")
	}
}

func TestReport_JSONKeys(t *testing.T) {
	text, err := json.Marshal(Make(reference(t), Options{}))
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{`"schema":"lockcost/report/v5"`, `"value_ns":`} {
		if !bytes.Contains(text, []byte(key)) {
			t.Errorf("the summary has no %s", key)
		}
	}
}

func TestWriteHTML_Unfinished(t *testing.T) {
	source := editedRun(t, func(r *results.Record) { r.Interrupted = true })
	if page := pageOf(t, Make([]Source{source}, Options{})); !strings.Contains(page, "Unfinished: ") {
		t.Error("page lacks the warning")
	}
}
