package claims

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/results/store"
)

// README has a row for each claim of the reference run, with its verdict and a
// link to how it is tested.
func TestREADME_MatchesReference(t *testing.T) {
	record, err := store.Claims.Load("../../results/reference/claims")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range record.Claims {
		row := fmt.Sprintf("| [%s](%s) | ", c.ID, filepath.Base(c.Source))
		_, after, found := strings.Cut(string(text), row)
		line, _, _ := strings.Cut(after, "\n")
		if verdict := fmt.Sprintf("| **%s** |", c.Verdict); !found || !strings.Contains(line, verdict) {
			t.Errorf("README has no row %q with %q; it has %q", row, verdict, line)
		}
	}
}
