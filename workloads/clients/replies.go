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

// request is a request without a reply.
type request struct {
	replies chan reply
	lease   *lease
}

// reply is an adapter's reply to a request, without the id.
type reply struct {
	status string
	args   []string
}

// number returns the number at this position of the reply, or 0 if there is none.
func (r reply) number(i int) int64 {
	if i >= len(r.args) {
		return 0
	}
	n, _ := strconv.ParseInt(r.args[i], 10, 64) // hear has checked that it is a number
	return n
}

// read passes every line to hear, until the output ends.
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
		a.fail(fmt.Errorf("wrote a line that cannot be read: %w", err)) // it is too long
		return
	}
	select {
	case <-a.exited:
		a.fail(fmt.Errorf("has ended: %v", a.cmd.ProcessState))
	case <-time.After(exitTimeout):
		a.fail(errors.New("has closed its standard output"))
	}
}

// maxArgs says how many numbers may follow each reply. An error is followed by
// text.
var maxArgs = map[string]int{"granted": 3, "held": 1, "released": 1, "lost": 1, "done": 1, "error": 0}

// handleLine handles a line from the adapter: a reply, or news about a lock.
func (a *Adapter) handleLine(line string) error {
	fields := strings.Fields(line)
	if len(fields) < 2 {
		return fmt.Errorf("wrote %q, which is no reply", line)
	}
	if fields[0] == "-" {
		return a.handleEvent(line, fields[1:])
	}
	id, err := strconv.ParseUint(fields[0], 10, 64)
	r := reply{fields[1], fields[2:]}
	limit, known := maxArgs[r.status]
	if err != nil || !known || len(r.args) > limit && r.status != "error" {
		return fmt.Errorf("wrote %q, which is no reply", line)
	}
	for _, field := range r.args[:min(len(r.args), limit)] {
		if n, err := strconv.ParseInt(field, 10, 64); err != nil || n < 0 {
			return fmt.Errorf("wrote %q, where %q is to be a number", line, field)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	pending, ok := a.pending[id]
	switch {
	case ok:
		delete(a.pending, id)
		if pending.lease != nil && r.status == "granted" {
			a.held[pending.lease.key] = pending.lease // now, because the next line may say that it is lost
		}
		pending.replies <- r
		return nil
	case id <= a.lastID && id > 0:
		return fmt.Errorf("answered request %d twice, the second time with %q", id, line)
	}
	return fmt.Errorf("answered request %d, which it was never sent, with %q", id, line)
}

func (a *Adapter) handleEvent(line string, fields []string) error {
	switch fields[0] {
	case "ready":
		select {
		case <-a.ready:
			return errors.New("said twice that it is ready")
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
		return fmt.Errorf("wrote %q, which is no news", line)
	}
	return nil
}
