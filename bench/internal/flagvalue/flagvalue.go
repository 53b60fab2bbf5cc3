// Package flagvalue makes a flag accept the usual spellings of its type, be it from the command line, a variable or a
// file, and replaces the errors of Go's parsers with what to write.
package flagvalue

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"lockcost/env/spelling"
)

// Choices is the key of the annotation that lists the values of a flag.
const Choices = "choices"

// wanted describes the types of pflag.
var wanted = map[string]string{
	"int":           "a whole number, without a thousands separator",
	"uint64":        "a whole number that is not negative",
	"float64":       "one number, without a thousands separator",
	"duration":      "a duration with its unit, such as 500us, 40ms, 30s or 5m",
	"durationSlice": "durations with their units, such as 500us or 0,1ms",
}

var afterComma = regexp.MustCompile(`,\s+`)

// canonical returns a value in the spelling that its flag parses.
func canonical(flag *pflag.Flag, s string) (string, error) {
	// The help calls the value by the word that the usage has in back quotes.
	switch kind, _ := pflag.UnquoteUsage(flag); {
	case flag.Annotations[Choices] != nil:
		return spelling.Choice(s, flag.Annotations[Choices]), nil
	case kind == "file" && strings.Contains(s, "-----BEGIN"): // a later error would quote the private key
		return "", errors.New("want the name of a file, and not its content")
	case slices.Contains([]string{"file", "directory", "program"}, kind):
		return spelling.Path(s)
	case kind == "address", kind == "URL": // a secret often ends with a line break
		return strings.TrimSpace(s), nil
	case flag.Value.Type() == "bool":
		yes, err := spelling.YesNo(s)
		return strconv.FormatBool(yes), err
	case flag.Value.Type() == "stringSlice":
		return afterComma.ReplaceAllString(strings.TrimSpace(s), ","), nil
	case strings.HasPrefix(flag.Value.Type(), "duration"):
		return strings.ToLower(strings.ReplaceAll(s, " ", "")), nil
	}
	return s, nil
}

type value struct {
	pflag.Value
	flag *pflag.Flag
}

func (v value) Set(s string) error {
	s, err := canonical(v.flag, s)
	if err != nil {
		return err
	}
	err = v.Value.Set(s)
	switch _, number := errors.AsType[*strconv.NumError](err); {
	case number && s == "":
		return errors.New("it is empty")
	case number, err != nil && strings.HasPrefix(err.Error(), "time: "):
		return errors.New("want " + wanted[v.Type()])
	}
	return err
}

type sliceValue struct {
	value
	pflag.SliceValue
}

// Wrap makes a flag accept the usual spellings of its type.
func Wrap(flag *pflag.Flag) {
	v := value{flag.Value, flag}
	flag.Value = v
	if list, ok := v.Value.(pflag.SliceValue); ok {
		flag.Value = sliceValue{v, list}
	}
}

// Unwrap returns a copy of a flag with the Value that it had before Wrap. The help needs that, because pflag knows
// which defaults to leave out only for its own types.
func Unwrap(flag *pflag.Flag) *pflag.Flag {
	plain := *flag
	switch v := flag.Value.(type) {
	case value:
		plain.Value = v.Value
	case sliceValue:
		plain.Value = v.Value
	}
	return &plain
}
