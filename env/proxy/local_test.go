package proxy_test

import (
	"os"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/proxy"
)

func TestStart_InProcess(t *testing.T) {
	const oneWay = 10 * time.Millisecond
	p, err := proxy.Start(t.Context(), proxy.Options{
		Targets: []string{startEcho(t).addr}, Probe: proxy.Probe{Request: []byte("x\n")}, InProcess: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if err := p.SetDelay(t.Context(), oneWay); err != nil || p.PID != os.Getpid() {
		t.Fatalf("got %v in process %d, want no error in this one", err, p.PID)
	}
	conn, start := dial(t, p.Addr(0)), time.Now()
	if echo(t, conn, "hello"); time.Since(start) < 2*oneWay {
		t.Errorf("the echo took %v, want at least %v", time.Since(start), 2*oneWay)
	}
	if seen := watch(t, p, func(s env.RTT) bool { return s.Probes > 0 }); seen.P50+seen.Direct < 2*oneWay {
		t.Errorf("the probes saw %+v, want at least %v", seen, 2*oneWay)
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
	<-p.Done()
	expectClosed(t, conn)
}
