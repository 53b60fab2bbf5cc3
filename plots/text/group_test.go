package text

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestGroupBy_KeepsTheOrder(t *testing.T) {
	got := GroupBy([]string{"bb", "a", "cc", "d"}, func(s string) int { return len(s) })
	if want := [][]string{{"bb", "cc"}, {"a", "d"}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDistinct(t *testing.T) {
	got := Distinct([]string{"b", "", "a", "B"}, strings.ToLower)
	if want := []string{"b", "", "a"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
