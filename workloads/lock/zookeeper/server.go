package zookeeper

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockcost/env"
	"lockcost/env/programs"
)

//go:embed server.sh
var script string

// Servers describes the servers of a ZooKeeper ensemble.
var Servers = &env.ServerKind{
	Name: "zookeeper", Title: "ZooKeeper", Port: "2181", MaxNodes: 7,
	PeerPorts: 2, PeerRoutes: true, // for the quorum and for elections
	Inherits: []string{"JAVA_HOME", "JAVA_TOOL_OPTIONS", "ZOOKEEPER_HOME"},
	Program:  program{}, Script: script,
	Image: "zookeeper:3.9", Volume: "/data",
	// The RTT probe sends a ConnectRequest (length, version, last zxid, 30 s timeout, session
	// ID, password length, password) and then pings (length, xid -2, type 11).
	Handshake: slices.Concat([]byte{0, 0, 0, 44, 0, 0, 0, 0}, make([]byte, 8), []byte{0, 0, 0x75, 0x30}, make([]byte, 8),
		[]byte{0, 0, 0, 16}, make([]byte, 16)),
	Ping:   []byte{0, 0, 0, 8, 0xff, 0xff, 0xff, 0xfe, 0, 0, 0, 11},
	Config: config, Ready: ready, Status: memberStatus,
	Health:  func(context.Context, env.Access, string) error { return nil }, // covered by memberStatus
	Inspect: inspect,
}

type program struct{}

// Find returns Java if there is also a ZooKeeper that it can run: Debian's, or an unpacked one from Apache.
func (program) Find() (string, error) {
	pkg := programs.Package{Title: "ZooKeeper", APT: "libzookeeper-java default-jre-headless"}
	home := cmp.Or(os.Getenv("ZOOKEEPER_HOME"), "/opt/zookeeper")
	for _, pattern := range []string{"/usr/share/java/zookeeper.jar", filepath.Join(home, "lib", "zookeeper-[0-9]*.jar")} {
		if found, _ := filepath.Glob(pattern); len(found) > 0 {
			return programs.Program{Names: []string{"java"}, Package: pkg}.Find()
		}
	}
	return "", &programs.MissingError{Programs: []programs.Program{{Names: []string{"zookeeper.jar"}, Package: pkg}}}
}

const (
	// defaultTick is the tick of ZooKeeper's sample configuration. The shortest
	// session is two ticks.
	defaultTick = 2 * time.Second
	// initTimeout is the sample configuration's initLimit as a duration.
	initTimeout = 20 * time.Second
	// syncTicks is the sample configuration's syncLimit: leader and followers give up on each
	// other after this many ticks of silence.
	syncTicks = 5
	// maxSession is ZooKeeper's default: 20 ticks of 2 s. We use it with
	// shorter ticks too.
	maxSession = 40 * time.Second
)

// config returns a server's configuration.
func config(v env.Instance, c env.Ensemble) string {
	tick := defaultTick
	if minSession := c.MinSession; minSession > 0 {
		tick = min(tick, minSession/2)
	}
	_, port, _ := net.SplitHostPort(v.Addr)
	f := strings.Builder{}
	set := func(key string, value any) { fmt.Fprintf(&f, "%s=%v\n", key, value) }
	set("dataDir", v.Dir)
	set("clientPort", port)
	set("clientPortAddress", "127.0.0.1")
	set("tickTime", tick.Milliseconds())
	set("initLimit", int(initTimeout/tick))
	set("syncLimit", syncTicks)
	set("maxSessionTimeout", maxSession.Milliseconds())
	set("admin.enableServer", false) // its port would be the same for all servers
	set("4lw.commands.whitelist", "srvr,conf,mntr")
	set("maxClientCnxns", 0) // no limit, because all sessions of a driver come from one address
	if c.Durability == env.Relaxed {
		set("forceSync", "no")
	}
	for key, at := range members(v, c) {
		set(key, at)
	}
	return f.String()
}

// members returns the list of servers for the configuration of one of them. A single
// server gets an empty list, because otherwise it would report that it is in no
// ensemble.
func members(self env.Instance, c env.Ensemble) map[string]string {
	all := map[string]string{}
	for _, v := range c.Servers {
		peers, proxied := self.Via[v.Name]
		if !proxied {
			peers = v.Peers
		}
		_, election, _ := net.SplitHostPort(peers[1])
		if proxied && v.Number > self.Number {
			// Give a closed election port for each server with a higher number. Such a server would close our
			// connection and dial our real address, bypassing the proxy. If we cannot reach it, it dials us on its
			// own, through its proxy.
			election = closedPort
		}
		if len(c.Servers) > 1 {
			all["server."+strconv.Itoa(v.Number)] = peers[0] + ":" + election
		}
	}
	return all
}

const closedPort = "1"

// ready checks that a server answers requests as a leader or a follower, and that it is the one we started.
func ready(ctx context.Context, v env.Instance, c env.Ensemble) error {
	// Do not just test whether the port is open: the server logs a stack trace
	// for each connection without a request.
	if _, err := memberStatus(ctx, env.Access{}, v.Addr); err != nil {
		return err
	}
	conf, err := FourLetterWord(ctx, v.Addr, "conf")
	if err != nil {
		return err
	}
	if dir := v.Dir + "/version-2"; conf["dataDir"] != dir {
		return fmt.Errorf("%s belongs to another server: dataDir is %q, want %s", v.Addr, conf["dataDir"], dir)
	}
	for key, at := range members(v, c) {
		if !strings.HasPrefix(conf[key], at) {
			return fmt.Errorf("%s belongs to another server: %s is %q, want %s", v.Addr, key, conf[key], at)
		}
	}
	return nil
}

// memberStatus returns a server's role. The epoch is the high half of the leader's zxid.
func memberStatus(ctx context.Context, _ env.Access, addr string) (m env.Member, err error) {
	fields, err := FourLetterWord(ctx, addr, "srvr")
	if err != nil {
		return m, err
	}
	switch mode := fields["Mode"]; {
	case mode == "" && fields[""] == "":
		return m, errors.New("srvr: not a ZooKeeper reply")
	case mode == "":
		return m, fmt.Errorf("%w: %q", env.ErrNoLeader, fields[""])
	case mode != "leader":
		return env.Member{Standalone: mode == "standalone"}, nil
	}
	zxid, err := strconv.ParseUint(strings.TrimPrefix(fields["Zxid"], "0x"), 16, 64)
	if err != nil {
		return m, fmt.Errorf("invalid zxid %q", fields["Zxid"])
	}
	return env.Member{Leader: true, Epoch: zxid >> 32}, nil
}

func inspect(ctx context.Context, _ env.Access, addr string) (version string, known map[string]string, err error) {
	fields, err := FourLetterWord(ctx, addr, "srvr")
	if err != nil {
		return "", nil, err
	}
	// Debian writes "3.8.0-${mvngit.commit.id}, built on …", Apache
	// "3.9.3-c26634f…, built on …".
	version, _, _ = strings.Cut(fields["Zookeeper version"], "-")
	if version == "" {
		return "", nil, errors.New("srvr reports no version: " + fields[""])
	}
	conf, err := FourLetterWord(ctx, addr, "conf")
	if errors.Is(err, errNotWhitelisted) {
		return version, nil, nil
	}
	known = map[string]string{}
	for _, name := range []string{"tickTime", "initLimit", "syncLimit", "minSessionTimeout", "maxSessionTimeout"} {
		known[name] = conf[name]
	}
	return version, known, err
}

var errNotWhitelisted = errors.New("not in the server's 4lw.commands.whitelist")

const (
	commandTimeout = 3 * time.Second
	maxReplyBytes  = 8 << 20
)

// FourLetterWord sends srvr, conf or mntr, which must be in the server's 4lw.commands.whitelist, and
// returns the reply's values by name. The first line without a value is stored under "". It
// times out after 3 s.
//
// Source: ZooKeeper's administrator's guide, "The Four Letter Words".
func FourLetterWord(ctx context.Context, addr, word string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })()
	if _, err := io.WriteString(c, word); err != nil {
		return nil, fmt.Errorf("%s: %w", word, err)
	}
	text, err := io.ReadAll(io.LimitReader(c, maxReplyBytes))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", word, err)
	}
	if strings.Contains(string(text), "not in the whitelist") {
		return nil, fmt.Errorf("%s: %w", word, errNotWhitelisted)
	}
	separator, fields := ": ", map[string]string{}
	switch word {
	case "conf":
		separator = "="
	case "mntr":
		separator = "\t"
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if key, value, ok := strings.Cut(line, separator); ok {
			fields[key] = value
		} else if fields[""] == "" {
			fields[""] = line
		}
	}
	return fields, nil
}
