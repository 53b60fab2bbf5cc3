package assembly

import (
	"strings"
	"testing"
)

func TestLogTail(t *testing.T) {
	frames := strings.Repeat("\tat org.apache.zookeeper.server.quorum.QuorumPeerMain.main(QuorumPeerMain.java:91)\n", 50)
	for log, want := range map[string]string{
		"":         "",
		"\n \n":    "",
		"ended\n":  "; last lines of its log:\n  ended",
		"\nq\n\nr": "; last lines of its log:\n  q\n  r",
		"Invalid config, exiting abnormally\n" + frames + "Caused by: no myid\n" +
			frames: "; last lines of its log:\n  Invalid config, exiting abnormally\n  Caused by: no myid",
		strings.Repeat("before\n", 9) + strings.Repeat("x", 2*lineBytes): "; last lines of its log:" +
			strings.Repeat("\n  before", 7) + "\n  " + strings.Repeat("x", lineBytes) + " …",
	} {
		if got := logTail(log); got != want {
			t.Errorf("%q\nwant %q", got, want)
		}
	}
}
