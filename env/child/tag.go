package child

import (
	"crypto/rand"
	"fmt"
)

// Tag is an environment variable that marks processes and everything they start. It makes it possible to find even
// a daemon, which has left both its process group and its parent. Tags work only with Linux's /proc.
type Tag struct {
	Variable string // NAME=value, for exec.Cmd.Env
	reaper   *reaper
}

// killTagged is a script that kills the processes whose environment contains $1. It looks more than once, because
// a process may fork before it is killed.
const killTagged = `for round in 1 2 3; do
	kill -9 $(grep -lsF "$1" /proc/[0-9]*/environ | cut -d/ -f3) || break
done`

// NewTag returns a unique tag. The processes that have it are killed by Close, or if this process dies.
func NewTag() (*Tag, error) {
	variable := "LOCKCOST_TAG=" + rand.Text()
	r, err := startReaperScript(killTagged, variable)
	if err != nil {
		return nil, fmt.Errorf("starting a reaper: %w", err)
	}
	return &Tag{variable, r}, nil
}

// Close kills the processes that have the tag.
func (t *Tag) Close() {
	_ = t.reaper.pipe.Close()
	_ = t.reaper.cmd.Wait()
}
