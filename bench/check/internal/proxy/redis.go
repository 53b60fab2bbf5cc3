package proxy

import (
	"bufio"
	"cmp"
	"crypto/sha1"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"lockcost/bench/check/internal/trace"
)

// Tracker finds out which keys a Redis command changes. It calls execute and then record, and lets no other
// command run on the server at addr in between.
type Tracker func(addr string, execute func(), record func([]trace.Change))

// Ports maps the ports of Redis nodes and Sentinels to those of one instance's proxies. A client of Sentinel dials
// the addresses that it is told, so it must be told those of the proxies. It is safe for concurrent use.
type Ports struct{ proxies sync.Map }

// Add records that the server at upstream is reached through p.
func (m *Ports) Add(upstream string, p *Proxy) { m.proxies.Store(port(upstream), port(p.Addr())) }

func port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

var number = regexp.MustCompile(`\b\d{4,5}\b`)

// translate replaces the ports in a text. Redisson compares the replicas in INFO with those that Sentinel announces,
// and sends no WAIT if they differ, so this must be applied to both.
func (m *Ports) translate(text string) string {
	return number.ReplaceAllStringFunc(text, func(port string) string {
		if proxy, ok := m.proxies.Load(port); ok {
			return proxy.(string)
		}
		return port
	})
}

const redisProtocol = "the protocol of Redis, without TLS"

// Redis starts a proxy for a Redis node.
func Redis(upstream string, i Interceptor, track Tracker, ports *Ports) (*Proxy, error) {
	newCodec := func() codec { return &redisCodec{ports: ports} }
	return (&Proxy{
		upstream: upstream, server: trace.Redis, protocol: redisProtocol, newCodec: newCodec, interceptor: i, track: track,
	}).start()
}

// Sentinel starts a proxy for a Sentinel. Its commands are not steps.
func Sentinel(upstream string, i Interceptor, ports *Ports) (*Proxy, error) {
	newCodec := func() codec { return &redisCodec{ports: ports, sentinel: true} }
	return (&Proxy{upstream: upstream, protocol: redisProtocol, newCodec: newCodec, interceptor: i}).start()
}

var (
	housekeeping = strings.Fields("AUTH CLIENT CLUSTER COMMAND CONFIG ECHO FUNCTION HELLO INFO PING QUIT READONLY " +
		"READWRITE RESET ROLE SCRIPT SELECT TIME UNWATCH")
	blocking  = strings.Fields("BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN")
	scripts   = strings.Fields("EVAL EVAL_RO EVALSHA EVALSHA_RO FCALL FCALL_RO")
	plainWord = regexp.MustCompile(`^[[:alpha:]_]+$`)
	pubSub    = regexp.MustCompile(`^(?i)[ps]?(message|(un)?subscribe)$`)
)

type redisCodec struct {
	ports    *Ports
	sentinel bool

	command    string       // the command whose reply is awaited
	subscribed bool         // the client has used SUBSCRIBE
	pushes     bool         // its messages are marked as such, as in RESP3
	queued     []trace.Step // the commands since MULTI; nil outside a transaction
}

func (*redisCodec) readRequest(r *bufio.Reader) ([]byte, error) {
	first, err := r.Peek(1)
	if err != nil {
		return nil, err
	}
	command := value{kind: '*'}
	switch c := first[0]; {
	case c == '*':
		command, err = readValue(r)
	case c >= 'A' && c <= 'z' || c == '\r' || c == '\n': // an inline command, as health checks send it
		var line string
		if line, err = r.ReadString('\n'); strings.Contains(line, " HTTP/1.") {
			err = errProtocol
		}
		for word := range strings.FieldsSeq(line) {
			command.items = append(command.items, value{kind: '$', text: word})
		}
	default:
		err = errProtocol
	}
	return command.encode(nil), err
}

func (*redisCodec) readReply(r *bufio.Reader) ([]byte, error) {
	v, err := readValue(r)
	return v.encode(nil), err
}

func (c *redisCodec) request(frame []byte) (request, error) {
	var args []string
	for _, item := range decode(frame).items {
		args = append(args, item.text)
	}
	if args == nil {
		return request{}, nil
	}
	name := strings.ToUpper(args[0])
	if pubSub.MatchString(name) {
		c.subscribed = true
		return request{data: frame}, nil
	}
	c.command = name
	if login := withoutCredentials(name, args); login != nil {
		frame = login
	}
	if name == "SCRIPT" && len(args) == 3 && strings.EqualFold(args[1], "LOAD") {
		rememberScript(args[2])
	}
	r := request{data: frame, awaited: true}
	switch {
	case c.sentinel || slices.Contains(housekeeping, name):
	case name == "MULTI":
		c.queued = []trace.Step{}
	case name == "DISCARD":
		c.queued = nil
	case name == "EXEC":
		r.step, r.tracked, c.queued = redisTransaction(c.queued), true, nil
	case c.queued != nil:
		c.queued = append(c.queued, *redisStep(name, args[1:]))
	default:
		r.step = redisStep(name, args[1:])
		r.tracked = !r.step.Blocking && !strings.HasPrefix(name, "WAIT")
	}
	return r, nil
}

func (c *redisCodec) reject() (request, bool) {
	return request{answer: []byte("-ERR " + rejection + "\r\n")}, c.command != "EXEC"
}

// withoutCredentials returns a command that logs in as the default user, for whom any password is right, in place of
// one that logs in as any user. It returns nil for other commands.
func withoutCredentials(name string, args []string) []byte {
	auth := slices.IndexFunc(args, func(arg string) bool { return strings.EqualFold(arg, "AUTH") })
	switch {
	case name == "AUTH":
		args = []string{name, "default", "any"}
	case name == "HELLO" && auth > 0 && auth+1 < len(args):
		args[auth+1] = "default"
	default:
		return nil
	}
	command := value{kind: '*'}
	for _, arg := range args {
		command.items = append(command.items, value{kind: '$', text: arg})
	}
	return command.encode(nil)
}

func (c *redisCodec) reply(frame []byte) ([]byte, *trace.Reply) {
	v := decode(frame)
	if c.sentinel || c.command == "INFO" || c.command == "ROLE" {
		v.rewrite(c.ports.translate)
		frame = v.encode(nil)
	}
	c.pushes = c.pushes || v.kind == '>'
	if v.kind == '>' || c.subscribed && !c.pushes && len(v.items) >= 3 && pubSub.MatchString(v.items[0].text) {
		return frame, nil
	}
	reply := &trace.Reply{Empty: v.null || v.kind == '_' || c.command == "SETNX" && v.text == "0"}
	if v.kind == '-' || v.kind == '!' {
		reply.Error, reply.Void = oneLine(v.text), strings.HasPrefix(v.text, "NOSCRIPT")
	}
	return frame, reply
}

func redisStep(name string, args []string) *trace.Step {
	s := &trace.Step{Server: trace.Redis, Kind: trace.Write, Operation: name}
	shown := args
	if slices.Contains(scripts, name) && len(args) >= 2 {
		s.Operation, s.Key, shown = describeScript(name, args)
	} else if len(args) > 0 && !strings.HasPrefix(name, "WAIT") {
		s.Key = args[0]
	}
	const longestName = 100 // a longer argument is a script or a document, which may contain any number
	s.Values = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return len(arg) > longestName })
	if slices.Contains(scripts, name) { // a client may send either the script or its hash
		s.Values = slices.DeleteFunc(s.Values, func(arg string) bool { return arg == args[0] })
	}
	s.Blocking = slices.Contains(blocking, name) || strings.HasPrefix(name, "XREAD") && hasOption(args, "BLOCK")
	s.Conditional = name == "SETNX" || name == "MSETNX"
	if name == "SET" && len(args) > 2 && hasOption(args[2:], "NX") {
		s.Operation, s.Conditional = "SET NX", true
	}
	words := []string{name}
	for _, arg := range shown {
		const longestValue = 16 // a longer one is usually the random owner of a lock
		if len(arg) > longestValue && arg != s.Key {
			arg = "…"
		}
		words = append(words, cmp.Or(arg, `""`))
	}
	s.Text = oneLine(strings.Join(words, " "))
	return s
}

// scriptSources holds the Lua scripts that have passed any proxy, by their hashes.
var scriptSources sync.Map

// rememberScript returns the hash by which Redis knows a script.
func rememberScript(source string) string {
	hash := fmt.Sprintf("%x", sha1.Sum([]byte(source)))
	scriptSources.Store(hash, source)
	return hash
}

// describeScript returns the operation and the first key of a command that runs a script, and the arguments to show.
// Those begin with the start of the hash, because a library may pass the same key to many scripts. A first argument
// that the script has as a string literal is part of the operation. Dramatiq, for example, has one script for all that
// it does, and passes it "enqueue" or "fetch".
func describeScript(name string, args []string) (operation, key string, shown []string) {
	hash := strings.ToLower(args[0])
	if name == "EVAL" || name == "EVAL_RO" { // a client may send either the script or its hash
		hash = rememberScript(args[0])
	}
	operation, shown = "script "+hash, []string{fmt.Sprintf("%.4s…", hash)}
	if strings.HasPrefix(name, "FCALL") {
		shown[0] = args[0] // the name of a function
	}
	keys, _ := strconv.Atoi(args[1])
	if args = args[2:]; keys > 0 && len(args) > 0 {
		key, shown = args[0], append(shown, args[0])
	}
	if source, known := scriptSources.Load(hash); known && 0 <= keys && keys < len(args) {
		word, text := args[keys], source.(string)
		if plainWord.MatchString(word) && (strings.Contains(text, `"`+word+`"`) || strings.Contains(text, "'"+word+"'")) {
			operation, shown = operation+" "+word, append(shown, word)
		}
	}
	return operation, key, shown
}

func hasOption(args []string, option string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return strings.EqualFold(arg, option) })
}

// redisTransaction returns the step for an EXEC.
func redisTransaction(queued []trace.Step) *trace.Step {
	s := &trace.Step{Server: trace.Redis, Kind: trace.Write, Operation: "MULTI", Text: "MULTI"}
	for _, command := range queued {
		s.Key, s.Values = cmp.Or(s.Key, command.Key), append(s.Values, command.Key)
		s.Conditional = s.Conditional || command.Conditional && command.Key == s.Key
		s.Operation += "; " + command.Operation
		s.Text += "; " + command.Text
	}
	s.Text += "; EXEC"
	return s
}

func oneLine(text string) string { return trace.Printable(strings.Join(strings.Fields(text), " ")) }
