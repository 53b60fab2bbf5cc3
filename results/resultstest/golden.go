package resultstest

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

// Update is the -update flag of the tests that import this package.
var Update = flag.Bool("update", false, "rewrite the golden files in testdata")

// Golden compares got with the named file in testdata. With -update it rewrites the file.
func Golden(t testing.TB, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *Update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got; -update rewrites it):\n%s", path, diff)
	}
}

// Table checks that the Markdown file at path contains rows, which are consecutive rows of a table. With -update
// it first rewrites the file. It finds the row that has the same first cell as the first of rows, and replaces the
// table from there to its end.
func Table(t testing.TB, path, rows string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	doc := string(content)
	firstCell, _, _ := strings.Cut(rows, " | ")
	old := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(firstCell) + ` (.*\n)(\|.*\n)*`).FindString(doc)
	if *Update && old != "" {
		doc = strings.Replace(doc, old, rows, 1)
		if err := os.WriteFile(path, []byte(doc), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if !strings.Contains(doc, rows) {
		t.Errorf("%s lacks this table (-update writes it):\n%s", path, rows)
	}
}

// CheckWidth fails the test if a line is too wide for a terminal.
func CheckWidth(t *testing.T, text string) {
	t.Helper()
	for i, line := range strings.Split(strings.TrimSpace(text), "\n") {
		if utf8.RuneCountInString(line) > 100 || strings.HasSuffix(line, " ") {
			t.Fatalf("line %d is wider than 100 columns, or ends with a space:\n%s", i+1, text)
		}
	}
}
