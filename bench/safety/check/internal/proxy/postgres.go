package proxy

import (
	"bufio"
	"encoding/binary"
	"io"
	"strings"

	"github.com/DataDog/go-sqllexer"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"lockcost/bench/safety/check/internal/trace"
)

// Postgres starts a proxy for PostgreSQL.
func Postgres(upstream string, i Interceptor) (*Proxy, error) {
	const protocol = "the protocol of PostgreSQL, without TLS"
	return (&Proxy{upstream: upstream, protocol: protocol, newCodec: newPostgresCodec, interceptor: i}).start()
}

// postgresCodec makes one step of all messages up to a Sync, because they form one round trip and, outside
// a transaction block, one transaction. See https://www.postgresql.org/docs/current/protocol-flow.html.
type postgresCodec struct {
	statements
	prepared, portals map[string]string // the SQL, by name

	batch    []byte   // the messages since the last Sync or Flush
	executed []string // the statements that they execute

	awaited       *trace.Reply // collects the reply; nil if none is awaited
	flushed       bool         // the request has ended with Flush, so no ReadyForQuery follows
	inTransaction bool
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
	if strings.IndexByte("PBDEC", kind) >= 0 { // Parse, Bind, Describe, Execute and Close
		return request{}, nil
	}
	r := request{data: c.batch, step: c.step(strings.Join(c.executed, "; "))}
	c.flushed = kind == 'H'
	if r.awaited = kind == 'Q' || kind == 'S' || c.flushed && c.executed != nil; r.awaited {
		c.awaited = new(trace.Reply)
	}
	c.batch, c.executed = nil, nil
	return r, nil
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
	case 'E':
		var m pgproto3.Execute
		err = m.Decode(body)
		c.executed = append(c.executed, c.portals[m.Portal])
	}
	return err
}

func (c *postgresCodec) reply(message []byte) ([]byte, *trace.Reply) {
	kind, body, reply := message[0], message[messageHeaderSize:], c.awaited
	if kind == 'Z' { // ReadyForQuery
		c.inTransaction = string(body) != "I"
	}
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
		reply.Empty = (tag.Insert() || tag.Update() || tag.Delete()) && tag.RowsAffected() == 0
	}
	// After CopyInResponse, it is the client's turn. The others are the messages with which an Execute can end.
	if kind != 'Z' && kind != 'G' && (!c.flushed || strings.IndexByte("CEIs", kind) < 0) {
		return message, nil
	}
	c.awaited, reply.InTransaction = nil, c.inTransaction
	return message, c.replied(reply)
}
