package clients

import (
	"strings"
	"testing"
)

// Whatever an adapter writes, the reader neither panics nor blocks, a request gets at most
// one reply, and a lock is held only if it was granted.
func FuzzAdapter_HandleLine(f *testing.F) {
	for _, seed := range []string{
		"- ready\n1 granted 310000 42 30000\n- lost key", "1 held\n1 held", "- ready\n- ready", "- lost\n- unsure",
		"1 error -5 x", "1 error", "1 granted -1", "1 done 9223372036854775808", "0 done", "2 lost 1 2", "-", "",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, output string) {
		a := newAdapter(Options{})
		replies := make(chan reply, len(output))
		a.lastID = 1
		a.pending[1] = request{replies, &lease{key: "key", cancel: func(error) {}}}
		for line := range strings.Lines(output) {
			if a.handleLine(line) != nil {
				break
			}
		}
		if n := len(replies) + len(a.pending); n != 1 {
			t.Fatalf("got %d replies and %d pending requests, want one of either", len(replies), len(a.pending))
		}
		close(replies)
		r := <-replies
		if held := a.held["key"] != nil; held != (r.status == "granted") {
			t.Errorf("held = %v after the reply %v", held, r)
		}
		for i := range r.args {
			if r.number(i) < 0 {
				t.Errorf("argument %d of %v is negative", i, r)
			}
		}
	})
}
