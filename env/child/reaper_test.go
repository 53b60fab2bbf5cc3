package child

import (
	"os/exec"
	"testing"
)

func TestReaper_KillsOnEOF(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(*reaper)
		dies bool
	}{
		{"parent exited", func(r *reaper) { _ = r.pipe.Close() }, true},
		{"stopped", (*reaper).stop, false},
	} {
		cmd := exec.Command("sleep", "1000")
		exited, err := Start(cmd, Options{NewGroup: true})
		if err != nil {
			t.Fatal(err)
		}
		r, err := startReaper(cmd.Process.Pid, true)
		if err != nil {
			t.Fatal(err)
		}
		c.end(r)
		_ = r.cmd.Wait()
		if !c.dies {
			if err := cmd.Process.Kill(); err != nil {
				t.Errorf("%s: the child was killed: %v", c.name, err)
			}
		}
		<-exited
		if state := cmd.ProcessState.String(); state != "signal: killed" {
			t.Errorf("%s: got %s, want signal: killed", c.name, state)
		}
	}
}
