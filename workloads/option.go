package workloads

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockcost/env/spelling"
)

// option is a setting of one path. It is written name:option=value.
type option struct {
	name   string
	values []string // allowed values, default first
	help   string
	// If values is nil, syntax describes a value in the help, and parse returns the canonical form of
	// a value.
	syntax string
	parse  func(string) (string, error)
}

// String describes the option for the help.
func (o option) String() string {
	return o.name + "=" + cmp.Or(o.syntax, strings.Join(o.values, "|")) + " (" + o.help + ")"
}

// check returns the canonical form of a valid value.
func (o option) check(value string) (string, error) {
	switch value = spelling.Choice(value, o.values); {
	case o.parse != nil:
		return o.parse(value)
	case !slices.Contains(o.values, value):
		return "", fmt.Errorf("must be one of %s", strings.Join(o.values, ", "))
	}
	return value, nil
}

// MaxPool is the largest size that a pool can be given.
const MaxPool = 4096

// SharedPool is the size that stands for no pool, but one connection that all callers use at the same time.
const SharedPool = -1

// ParsePool parses the size of a pool, which is a number from 1 to MaxPool or "shared".
func ParsePool(value string) (int, error) {
	if strings.EqualFold(value, FormatPool(SharedPool)) {
		return SharedPool, nil
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 || n > MaxPool {
		return 0, fmt.Errorf("must be a number from 1 to %d, or shared", MaxPool)
	}
	return n, nil
}

// FormatPool is the inverse of ParsePool.
func FormatPool(size int) string {
	if size == SharedPool {
		return "shared"
	}
	return strconv.Itoa(size)
}

var poolOption = option{
	name: "pool", syntax: "N|shared", help: "size of the path's pool, or one multiplexed connection; overrides --pool",
	parse: func(value string) (string, error) {
		size, err := ParsePool(value)
		return FormatPool(size), err
	},
}

var roundTripsOption = option{
	name: "round-trips", values: []string{"1", "2"},
	help: "SET and WAIT in a pipeline, or in turn, which is the default on a shared connection",
}

var releaseOption = option{
	name: "release", values: []string{"script", "command"},
	help: "a script, or DELEX on Redis 8.4 and DELIFEQ on Valkey 9",
}

var pollOption = option{
	name: "poll", syntax: "TIME[-TIME]", help: "time between attempts on a held lock, fixed or as a range",
	parse: func(value string) (string, error) {
		_, _, err := parseInterval(value)
		return value, err
	},
}

// parseInterval parses 100ms or 50ms-250ms.
func parseInterval(value string) (shortest, longest time.Duration, err error) {
	from, to, isRange := strings.Cut(value, "-")
	if !isRange {
		to = from
	}
	shortest, _ = time.ParseDuration(from) // 0 after an error
	longest, _ = time.ParseDuration(to)
	if shortest <= 0 || longest < shortest {
		return 0, 0, errors.New("want a positive time such as 100ms, or a range such as 50ms-250ms")
	}
	return shortest, longest, nil
}
