package clients

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"lockcost/workloads/lock"
)

// number returns the i-th argument, or 0 if it is absent.
func (r reply) number(i int) int64 {
	if i >= min(len(r.args), maxArgs[r.status]) {
		return 0
	}
	n, _ := strconv.ParseInt(r.args[i], 10, 64) // validated by handleLine
	return n
}

// read handles the adapter's stdout until EOF.
func (a *Adapter) read(out io.ReadCloser) {
	defer out.Close()
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if err := a.handleLine(lines.Text()); err != nil {
			a.fail(err)
			return
		}
	}
	if err := lines.Err(); err != nil {
		a.fail(fmt.Errorf("wrote an unreadable line: %w", err)) // the line is too long
		return
	}
	select {
	case <-a.exited:
		a.fail(fmt.Errorf("exited: %v", a.cmd.ProcessState))
	case <-time.After(exitTimeout):
		a.fail(errors.New("closed its stdout"))
	}
}

// maxArgs is the maximum number of numeric arguments per status. An error is followed by
// text instead.
var maxArgs = map[string]int{"granted": 3, "held": 1, "released": 1, "lost": 1, "done": 1, "error": 0}

// handleLine handles a reply or an event.
func (a *Adapter) handleLine(line string) error {
	fields := strings.Fields(line)
	if len(fields) < 2 {
		return fmt.Errorf("sent the malformed reply %q", line)
	}
	if fields[0] == "-" {
		return a.handleEvent(line, fields[1:])
	}
	id, err := strconv.ParseUint(fields[0], 10, 64)
	r := reply{fields[1], fields[2:]}
	limit, known := maxArgs[r.status]
	if err != nil || !known || len(r.args) > limit && r.status != "error" {
		return fmt.Errorf("sent the malformed reply %q", line)
	}
	for _, field := range r.args[:min(len(r.args), limit)] {
		if n, err := strconv.ParseInt(field, 10, 64); err != nil || n < 0 {
			return fmt.Errorf("sent the malformed reply %q: %q is not a number", line, field)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	pending, ok := a.pending[id]
	switch {
	case ok:
		delete(a.pending, id)
		if pending.lease != nil && r.status == "granted" {
			a.held[pending.lease.key] = pending.lease // record it before the next line can report it lost
		}
		pending.replies <- r
		return nil
	case id <= a.lastID && id > 0:
		return fmt.Errorf("sent a duplicate reply to request %d: %q", id, line)
	}
	return fmt.Errorf("replied to unknown request %d: %q", id, line)
}

func (a *Adapter) handleEvent(line string, fields []string) error {
	switch fields[0] {
	case "ready":
		select {
		case <-a.ready:
			return errors.New("sent the ready event twice")
		default:
			close(a.ready)
		}
	case "lost":
		a.mu.Lock()
		defer a.mu.Unlock()
		for key, held := range a.held {
			if len(fields) == 1 || fields[1] == key {
				held.cancel(lock.ErrLost)
			}
		}
	case "unsure": // the lock may still exist
	default:
		return fmt.Errorf("sent the unknown event %q", line)
	}
	return nil
}
