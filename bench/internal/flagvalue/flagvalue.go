// Package flagvalue makes a flag accept the usual spellings of its type, be it from the command line, a variable or a
// file, and replaces the errors of Go's parsers with what to write.
package flagvalue

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode"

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
	"duration":      "a duration with its unit, such as 500us, 40ms, 30s or 1m30s",
	"durationSlice": "durations with their units, such as 500us or 0,1ms",
}

// A Kind says what the text of a flag stands for, where its type does not.
type Kind string

// The kinds.
const (
	File    Kind = "file"
	Path    Kind = "path" // of a directory or a program
	Address Kind = "address"
	Command Kind = "command" // a line of shell
	SLO     Kind = "slo"
)

const keyKind = "kind"

// Mark gives the named flags this kind.
func (k Kind) Mark(set *pflag.FlagSet, names ...string) {
	for _, name := range names {
		_ = set.SetAnnotation(name, keyKind, []string{string(k)}) // fails only for an undefined flag
	}
}

// KindOf returns the kind of a flag, or "" if it has none.
func KindOf(flag *pflag.Flag) Kind { return Kind(strings.Join(flag.Annotations[keyKind], "")) }

var (
	separator  = regexp.MustCompile(`\s*([,:=])\s*`)
	beforeUnit = regexp.MustCompile(`(?i)(\d) +((?:[nuµμm]?s|m|h)\b)`)
	comma      = regexp.MustCompile(`\s*,\s*`)
)

// Trim removes the spaces that cannot change the meaning of a value: those around it, those around a comma, a colon or
// an equals sign, and those between a number and its unit of time. Any other stays, so that the parser refuses it.
func Trim(s string) string {
	return beforeUnit.ReplaceAllString(separator.ReplaceAllString(strings.TrimSpace(s), "$1"), "$1$2")
}

// canonical returns a value in the spelling that its flag parses.
func canonical(flag *pflag.Flag, s string) (string, error) {
	switch kind, typ := KindOf(flag), flag.Value.Type(); {
	case flag.Annotations[Choices] != nil:
		return spelling.Choice(s, flag.Annotations[Choices]), nil
	case kind == File && strings.Contains(s, "-----BEGIN"): // a later error would quote the private key
		return "", errors.New("want the name of a file, and not its content")
	case kind == File, kind == Path:
		return spelling.Path(s)
	case kind == Address: // a secret often ends with a line break
		return strings.TrimSpace(s), nil
	case kind == SLO:
		return list(Trim(s))
	case typ == "stringSlice":
		return list(s)
	case typ == "bool":
		yes, err := spelling.YesNo(s)
		return strconv.FormatBool(yes), err
	case typ == "duration", typ == "durationSlice":
		return strings.ToLower(Trim(s)), nil
	case typ == "int", typ == "uint64":
		if n, err := strconv.ParseUint(s, 10, 64); err == nil { // pflag would read 010 as octal
			return strconv.FormatUint(n, 10), nil
		}
	}
	return s, nil
}

// list returns a list without the spaces around its items. It refuses any other, because pflag would take two items
// with a space between them for one, and would drop all lines but the first.
func list(s string) (string, error) {
	s = comma.ReplaceAllString(strings.TrimSpace(s), ",")
	if strings.ContainsFunc(s, unicode.IsSpace) {
		return "", errors.New("want a comma between two items, and no space within one")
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
	if slice, ok := v.Value.(pflag.SliceValue); ok {
		flag.Value = sliceValue{v, slice}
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
