package check

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestParseCommand(t *testing.T) {
	for line, want := range map[string]command{
		`1.5 [0 127.0.0.1:5000] "GET" "Key"`:          {0, "127.0.0.1:5000", []string{"get", "Key"}},
		`1.5 [12 lua] "del" "a b" ""`:                 {12, "lua", []string{"del", "a b", ""}},
		`1.5 [0 [::1]:5000] "PING"`:                   {0, "[::1]:5000", []string{"ping"}},
		`1.5 [0 lua] "set" "\"a\" \\" "\xac\x00\r\n"`: {0, "lua", []string{"set", `"a" \`, "\xac\x00\r\n"}},
	} {
		got, ok := parseCommand(line)
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(command{})); !ok || diff != "" {
			t.Errorf("%s: ok is %v; -want +got:\n%s", line, ok, diff)
		}
	}
	for _, line := range []string{"", "OK", "1.5 [0 lua] ", `1.5 [0 lua] "unfinished`} {
		if got, ok := parseCommand(line); ok {
			t.Errorf("%q: got %+v, want no command", line, got)
		}
	}
}

func TestCommand_Lease(t *testing.T) {
	now := time.Unix(1000, 0)
	for text, want := range map[string]time.Duration{
		"set k v NX EX 10":         10 * time.Second,
		"set k v px 10 nx":         10 * time.Millisecond,
		"set k v EXAT 1030":        30 * time.Second,
		"set k v PXAT 1000500":     500 * time.Millisecond,
		"setex k 10 v":             10 * time.Second,
		"psetex k 10 v":            10 * time.Millisecond,
		"expire k 10 NX":           10 * time.Second,
		"pexpire k 30000":          30 * time.Second,
		"expireat k 1030":          30 * time.Second,
		"pexpireat k 1000500":      500 * time.Millisecond,
		"expire k 999999999999999": math.MaxInt64,
		"set k v NX":               0,
		"set k ex 10":              0, // a value, not an option
		"set k v EX":               0,
		"hset k f ex 10":           0,
		"expire k":                 0,
	} {
		if got := (command{args: strings.Fields(text)}).lease(now); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
