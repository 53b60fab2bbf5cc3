package workloads

import (
	"strings"
)

// option is a setting of one path. It is written name:option=value.
type option struct {
	name   string
	values []string // allowed values, default first; nil for a positive integer
	help   string
}

// String describes the option for the help.
func (o option) String() string {
	if o.values == nil {
		return o.name + "=N (" + o.help + ")"
	}
	return o.name + "=" + strings.Join(o.values, "|") + " (" + o.help + ")"
}
