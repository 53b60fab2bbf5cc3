package proxy

import (
	"bufio"
	"encoding/binary"
	"io"
	"strings"

	"github.com/DataDog/go-sqllexer"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"lockcost/bench/check/internal/trace"
)

// Postgres starts a proxy for PostgreSQL.
func Postgres(upstream string, i Interceptor) (*Proxy, error) {
	const protocol = "the protocol of PostgreSQL, without TLS"
	return (&Proxy{
		upstream: upstream, server: trace.Database, protocol: protocol, newCodec: newPostgresCodec, interceptor: i,
	}).start()
}

// postgresCodec makes one step of all messages up to a Sync, because they form one round trip and, outside
// a transaction block, one transaction. See https://www.postgresql.org/docs/current/protocol-flow.html.
type postgresCodec struct {
	statements
	prepared, portals map[string]string // the SQL, by name

	batch    []byte   // the messages since the last Sync or Flush
	executed []string // the statements that they execute
	bound    []string // the parameters of those

	awaited       *trace.Reply // collects the reply; nil if none is awaited
	flushed       bool         // the request has ended with Flush, so no ReadyForQuery follows
	changed       bool         // a statement of the request may have changed a row
	skipping      bool         // after an error, the server ignores all messages up to the next Sync
	inTransaction bool

	last   string // the SQL of the latest request, which a COPY completes with CopyDone
	simple bool   // it was a Query, which needs no Sync
}

func newPostgresCodec() codec {
	return &postgresCodec{
		statements: statements{dialect: sqllexer.DBMSPostgres},
		prepared:   map[string]string{}, portals: map[string]string{},
	}
}

const messageHeaderSize = 5 // the type, and a length that includes itself

func (c *postgresCodec) readRequest(r *bufio.Reader) ([]byte, error) { return c.readReply(r) }

func (*postgresCodec) readReply(r *bufio.Reader) ([]byte, error) {
	header, err := r.Peek(messageHeaderSize)
	if err != nil {
		return nil, err
	}
	size := 1 + int64(binary.BigEndian.Uint32(header[1:]))
	if header[0] == 0 { // the first message of a client has no type
		size = int64(binary.BigEndian.Uint32(header))
	} else if header[0] < '1' {
		return nil, errProtocol
	}
	if size < messageHeaderSize || size > maxFrame {
		return nil, errProtocol
	}
	message := make([]byte, size)
	_, err = io.ReadFull(r, message)
	return message, err
}

func (c *postgresCodec) request(message []byte) (request, error) {
	kind, body := message[0], message[messageHeaderSize:]
	if kind == 0 {
		if new(pgproto3.SSLRequest).Decode(message[4:]) == nil || new(pgproto3.GSSEncRequest).Decode(message[4:]) == nil {
			return request{answer: []byte("N")}, nil
		}
		return request{data: message}, nil
	}
	if c.note(kind, body) != nil {
		return request{}, errProtocol
	}
	c.batch = append(c.batch, message...)
	// Parse, Bind, Describe, Execute, Close, and CopyDone after an Execute.
	if strings.IndexByte("PBDEC", kind) >= 0 || kind == 'c' && !c.simple {
		return request{}, nil
	}
	r := request{data: c.batch}
	c.flushed = kind == 'H'
	if r.awaited = strings.IndexByte("QSc", kind) >= 0 || c.flushed && c.executed != nil && !c.skipping; r.awaited {
		c.last, c.simple = strings.Join(c.executed, "; "), kind == 'Q'
		r.step, c.awaited, c.changed = c.step(c.last, c.bound...), new(trace.Reply), false
	}
	c.batch, c.executed, c.bound = nil, nil, nil
	return r, nil
}

// reject has the server raise the error of a deadlock, so that it also aborts the transaction. Its reply is a valid
// one to any messages that end with a Sync.
func (c *postgresCodec) reject() (request, bool) {
	raise := pgproto3.Query{String: "DO $$BEGIN RAISE deadlock_detected USING MESSAGE = '" + rejection + "'; END$$"}
	data, err := raise.Encode(nil)
	c.current = nil
	return request{data: data, awaited: true}, err == nil && !c.flushed
}

// note follows a statement from its Parse to its Execute.
func (c *postgresCodec) note(kind byte, body []byte) (err error) {
	switch kind {
	case 'Q':
		var m pgproto3.Query
		err = m.Decode(body)
		c.executed = append(c.executed, m.String)
	case 'P':
		var m pgproto3.Parse
		err = m.Decode(body)
		c.prepared[m.Name] = m.Query
	case 'B':
		var m pgproto3.Bind
		err = m.Decode(body)
		c.portals[m.DestinationPortal] = c.prepared[m.PreparedStatement]
		c.bound = append(c.bound, postgresParameters(m)...)
	case 'E':
		var m pgproto3.Execute
		err = m.Decode(body)
		c.executed = append(c.executed, c.portals[m.Portal])
	case 'c':
		c.executed = append(c.executed, c.last)
	}
	return err
}

func (c *postgresCodec) reply(message []byte) ([]byte, *trace.Reply) {
	kind, body, reply := message[0], message[messageHeaderSize:], c.awaited
	if kind == 'Z' { // ReadyForQuery
		c.inTransaction = string(body) != "I"
	}
	c.skipping = kind == 'E' || c.skipping && kind != 'Z'
	if reply == nil {
		return message, nil
	}
	switch kind {
	case 'E':
		var m pgproto3.ErrorResponse
		_ = m.Decode(body) // the server's messages are valid
		reply.Error = oneLine(m.Message)
	case 'C':
		tag := pgconn.NewCommandTag(strings.TrimSuffix(string(body), "\x00"))
		noRows := (tag.Insert() || tag.Update() || tag.Delete()) && tag.RowsAffected() == 0
		c.changed = c.changed || !noRows && tag.String() != "BEGIN"
		reply.Empty = !c.changed
	case 'G': // CopyInResponse: it is the client's turn, and the step takes effect with its CopyDone
		reply.Void = true
	}
	// After a Flush, the reply ends with the message that ends the Execute.
	if kind != 'Z' && kind != 'G' && (!c.flushed || strings.IndexByte("CEIs", kind) < 0) {
		return message, nil
	}
	c.awaited, reply.InTransaction = nil, c.inTransaction
	return message, c.replied(reply)
}
