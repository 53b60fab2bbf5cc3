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
