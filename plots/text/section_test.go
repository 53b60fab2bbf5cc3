package text

import (
	"strings"
	"testing"
)

func TestMarkdown_Escaping(t *testing.T) {
	var out strings.Builder
	page := Section{Title: "It is *so*", Rows: [][]string{{"a | <b>", Bold("c_d")}, {Code("e | f"), "`g` [h]"}}}
	if err := Markdown(&out, []Section{page}); err != nil {
		t.Fatal(err)
	}
	want := "# It is \\*so\\*\n\n| a \\| &lt;b> | **c\\_d** |\n|---|---|\n| `e \\| f` | \\`g\\` \\[h] |\n"
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

func TestFold(t *testing.T) {
	long := strings.Repeat("word ", 30) + "end"
	for _, rows := range [][][]string{
		{{"when", "what happens"}, {long, "short"}, {"short", long}},
		{{"", strings.Repeat("heading ", 8), strings.Repeat("heading ", 8)}, {"row", "1 ms", "2 ms"}},
	} {
		folded := Fold([]Section{{Rows: rows}})[0].Rows
		got, want := strings.Join(Columns(folded), "\n"), strings.Join(Columns(rows), "\n")
		if !FitsTerminal(folded) || len(strings.Fields(got)) != len(strings.Fields(want)) {
			t.Errorf("got\n%s\nwant all these words within %d columns:\n%s", got, Width, want)
		}
	}
}
