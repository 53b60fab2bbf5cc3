package text

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"lockcost/results"
)

// Incidents returns what happened to the servers, as sentences.
func Incidents(e results.Environment) (sentences []string) {
	for _, s := range e.Incidents {
		sentences = append(sentences, Capitalize(strings.ReplaceAll(s, "\n", "; "))+".")
	}
	return sentences
}

// JoinNonEmpty is like strings.Join but skips empty strings.
func JoinNonEmpty(sep string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(texts), func(s string) bool { return s == "" }), sep)
}

// List formats names as "a, b or c".
func List(names []string, conjunction string) string { return english.WordSeries(names, conjunction) }

// SingleHostNote warns that the servers shared a machine with the driver.
func SingleHostNote(env string) []string {
	if env == results.ExternalEnv || env == "" {
		return nil
	}
	return []string{"All servers and the driver were on one machine. Trust the differences, not the absolute values."}
}

// Capitalize returns s, which must begin with an ASCII character, as the beginning of a sentence.
func Capitalize(s string) string { return strings.ToUpper(s[:1]) + s[1:] }
