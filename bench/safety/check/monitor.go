package check

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// key is a key in one of Redis's logical databases.
type key struct {
	db   int
	name string
}

// command is a command that Redis has executed.
type command struct {
	db     int
	client string   // the client's address, or "lua" for a command in a script
	args   []string // the name, in lower case, and the arguments
}

// observer receives what a monitor sees.
type observer interface {
	command(command)
	// notification reports a change to a key, by the name of its keyspace event.
	notification(name string, k key)
}

// monitor follows the commands that a Redis server executes, using MONITOR, and their effects on keys,
// using keyspace notifications. The two streams arrive in order only if they share a connection, which
// go-redis does not support.
type monitor struct {
	conn  net.Conn
	mu    sync.Mutex // serializes the calls of sync
	pongs chan struct{}
	done  chan struct{} // closed when the connection has ended
}

// syncTimeout keeps a stuck server from blocking the service.
const syncTimeout = 5 * time.Second

func startMonitor(ctx context.Context, addr string, o observer) (*monitor, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	m := &monitor{conn: conn, pongs: make(chan struct{}, 1), done: make(chan struct{})}
	go m.read(o)
	_, err = io.WriteString(conn, "CONFIG SET notify-keyspace-events EA\r\nMONITOR\r\nPSUBSCRIBE __keyevent@*\r\n")
	if err != nil || !m.sync() {
		m.close()
		return nil, errors.Join(fmt.Errorf("Redis at %s does not accept MONITOR", addr), err) //nolint:staticcheck // a name
	}
	return m, nil
}

// sync returns when the observer has received everything that the server has done so far. It reports
// false if the server is gone.
func (m *monitor) sync() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := io.WriteString(m.conn, "PING\r\n"); err != nil {
		return false
	}
	select {
	case <-m.pongs:
		return true
	case <-m.done:
	case <-time.After(syncTimeout):
		m.close() // the next sync would mistake a late PONG for its own
	}
	return false
}

func (m *monitor) close() { _ = m.conn.Close() }

func (m *monitor) read(o observer) {
	defer close(m.done)
	r := bufio.NewReader(m.conn)
	for {
		reply, err := readReply(r)
		switch {
		case err != nil:
			return
		case len(reply) == 1:
			if c, ok := parseCommand(reply[0]); ok {
				o.command(c)
			}
		case len(reply) == 2 && reply[0] == "pong":
			select {
			case m.pongs <- struct{}{}:
			default:
			}
		case len(reply) == 4 && reply[0] == "pmessage":
			db, name, _ := strings.Cut(strings.TrimPrefix(reply[2], "__keyevent@"), "__:")
			number, _ := strconv.Atoi(db)
			o.notification(name, key{number, reply[3]})
		}
	}
}

// readReply reads a RESP2 reply as a list of strings. An error reply is an error.
func readReply(r *bufio.Reader) (items []string, err error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return nil, err
	}
	text := strings.TrimSuffix(line[1:], "\r\n")
	n, _ := strconv.Atoi(text)
	switch line[0] {
	case '-':
		return nil, errors.New(text)
	case '$':
		if n < 0 {
			return []string{""}, nil
		}
		data := make([]byte, n+len("\r\n"))
		_, err := io.ReadFull(r, data)
		return []string{string(data[:n])}, err
	case '*':
		for range n {
			item, err := readReply(r)
			if err != nil {
				return nil, err
			}
			items = append(items, item...)
		}
		return items, nil
	}
	return []string{text}, nil
}

var (
	monitorLine = regexp.MustCompile(`^[\d.]+ \[(\d+) (\S+)\] (".*)`)
	quoted      = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
)

// parseCommand parses a line of MONITOR, such as: 1.5 [0 127.0.0.1:5000] "GET" "a".
func parseCommand(line string) (c command, ok bool) {
	match := monitorLine.FindStringSubmatch(line)
	if match == nil {
		return c, false
	}
	c.db, _ = strconv.Atoi(match[1])
	c.client = match[2]
	for _, text := range quoted.FindAllString(match[3], -1) {
		arg, _ := strconv.Unquote(text) // Redis uses a subset of Go's escapes
		c.args = append(c.args, arg)
	}
	if len(c.args) == 0 {
		return c, false
	}
	c.args[0] = strings.ToLower(c.args[0])
	return c, true
}

func (c command) is(names ...string) bool { return slices.Contains(names, c.args[0]) }

// sets reports whether the command writes a value to the key in its first argument, and could thus be taking a lock.
func (c command) sets() bool {
	return len(c.args) > 1 &&
		c.is("set", "setnx", "setex", "psetex", "getset", "hset", "hsetnx", "hincrby", "incr", "incrby")
}

// conditional reports whether the command sets a key only if the key does not exist. For a command in a Lua
// script, it assumes that the script has checked that.
func (c command) conditional() bool {
	return c.sets() && (c.client == "lua" || c.is("setnx", "hsetnx") || c.option("nx") > 0)
}

// option returns the index of an option of SET, or 0.
func (c command) option(name string) int {
	for i := 3; c.is("set") && i < len(c.args); i++ {
		if strings.EqualFold(c.args[i], name) {
			return i
		}
	}
	return 0
}

// expiryOptions maps each command that takes an expiry as its second argument to the equivalent option of SET.
var expiryOptions = map[string]string{
	"expire": "ex", "setex": "ex", "pexpire": "px", "psetex": "px", "expireat": "exat", "pexpireat": "pxat",
}

// lease returns the time to live that the command gives its key when executed at now, or 0.
func (c command) lease(now time.Time) time.Duration {
	option, index := expiryOptions[c.args[0]], 2
	for _, name := range []string{"ex", "px", "exat", "pxat"} {
		if i := c.option(name); i > 0 {
			option, index = name, i+1
		}
	}
	if option == "" || index >= len(c.args) {
		return 0
	}
	n, _ := strconv.ParseInt(c.args[index], 10, 64)
	switch option {
	case "ex":
		return time.Unix(n, 0).Sub(time.Unix(0, 0)) // saturates where n*time.Second would overflow
	case "px":
		return time.UnixMilli(n).Sub(time.Unix(0, 0))
	case "exat":
		return time.Unix(n, 0).Sub(now)
	}
	return time.UnixMilli(n).Sub(now)
}
