package clients_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestAdapter_QuotesNoStackTrace(t *testing.T) {
	for _, c := range []struct{ language, stderr, want string }{
		{"Java", "java.io.IOException: refused\n" + strings.Repeat("\tat a.B.c(B.java:1)\n", 200) +
			"Caused by: no route\n\t... 3 more\n", "java.io.IOException: refused\nCaused by: no route"},
		{"Python", "Traceback (most recent call last):\n  File \"a.py\", line 1, in <module>\n    connect()\n" +
			"    ~~~~~~~^^\nOSError: refused\n", "OSError: refused"},
		{"Node.js", "Error: refused\n    at connect (node:net:1:2)\n", "Error: refused"},
		{"Go", "panic: refused\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:4 +0x25\n", "panic: refused"},
		{"no trace", "usage:\n  ours [flags]\n", "usage:\n  ours [flags]"},
	} {
		t.Setenv("STDERR", c.stderr)
		_, err := start(t, 0, `printf %s "$STDERR" >&2; exit 1`)
		if _, got, _ := strings.Cut(fmt.Sprint(err), "; stderr:\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.language, got, c.want)
		}
	}
}
