package serverflags

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"
)

var errEmpty = errors.New("it is empty: give it a value, or do not set it")

// RefuseEmpty makes an empty value an error for a flag that takes a string or a list of them. Such a value usually
// comes from a variable or a secret that is missing, and without it a gate would test something else and pass.
func RefuseEmpty(flag *pflag.Flag) {
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		flag.Value = nonEmptyList{nonEmpty{flag.Value}, list}
		if flag.DefValue == "[]" {
			flag.DefValue = "" // pflag leaves [] out of the help only for its own types
		}
	} else if flag.Value.Type() == "string" {
		flag.Value = nonEmpty{flag.Value}
	}
}

type nonEmpty struct{ pflag.Value }

func (v nonEmpty) Set(value string) error {
	if strings.TrimSpace(value) == "" {
		return errEmpty
	}
	return v.Value.Set(value)
}

type nonEmptyList struct {
	nonEmpty
	pflag.SliceValue
}
