package proxy

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"

	"github.com/DataDog/go-sqllexer"

	"lockcost/bench/check/internal/trace"
)

// MySQL starts a proxy for MySQL or MariaDB.
func MySQL(upstream string, i Interceptor) (*Proxy, error) {
	const protocol = "the protocol of MySQL, without TLS (for PostgreSQL, set --ledger-engine postgres)"
	return (&Proxy{
		upstream: upstream, server: trace.Database, protocol: protocol, newCodec: newMySQLCodec, interceptor: i,
	}).start()
}

// The parts of the protocol that are needed to find statements. The libraries for it implement a whole client or
// server, with their own login, whereas the proxy passes every packet on.
// See https://dev.mysql.com/doc/dev/mysql-server/latest/PAGE_PROTOCOL.html.
const (
	headerSize = 4 // three bytes of length, and a sequence number that is 0 for a command and 1 for its reply
	maxPayload = 1<<24 - 1

	comQuit            = 0x01
	comQuery           = 0x03
	comStmtPrepare     = 0x16
	comStmtExecute     = 0x17
	comStmtLongData    = 0x18
	comStmtClose       = 0x19
	comStmtBulkExecute = 0xfa // MariaDB's

	lastPrepared = 1<<32 - 1 // the ID with which MariaDB's clients execute a statement before they know its ID

	okPacket    = 0x00
	fileRequest = 0xfb
	errorPacket = 0xff

	statusInTransaction = 1 << 0
	statusAutocommit    = 1 << 1
	statusMoreResults   = 1 << 3

	clientCompress        = 1 << 5
	clientSSL             = 1 << 11
	clientZstd            = 1 << 26
	clientQueryAttributes = 1 << 27
)

type mysqlCodec struct {
	statements
	greeted, loggingIn bool
	awaited            bool
	continued          bool   // the reply has had an OK packet, and the result of another statement follows
	uploading          bool   // the client is sending a file for LOAD DATA LOCAL
	preparing          string // the statement whose ID is awaited
	prepared           map[uint32]*mysqlStatement
	inTransaction      bool
}

func newMySQLCodec() codec {
	return &mysqlCodec{statements: statements{dialect: sqllexer.DBMSMySQL}, prepared: map[uint32]*mysqlStatement{}}
}

func (c *mysqlCodec) readRequest(r *bufio.Reader) ([]byte, error) { return c.readReply(r) }

func (*mysqlCodec) readReply(r *bufio.Reader) ([]byte, error) {
	header, err := r.Peek(headerSize)
	if err != nil {
		return nil, err
	}
	packet := make([]byte, headerSize+binary.LittleEndian.Uint32(header)&maxPayload)
	_, err = io.ReadFull(r, packet)
	return packet, err
}

func (c *mysqlCodec) request(packet []byte) (request, error) {
	r, sequence, payload := request{data: packet}, packet[3], packet[headerSize:]
	if !c.loggingIn && sequence != 1 {
		return r, errProtocol
	}
	c.loggingIn = true
	if c.uploading { // the sequence numbers of a large file wrap around
		c.uploading = len(payload) > 0
		return r, nil
	}
	if sequence != 0 || len(payload) == 0 || len(payload) == maxPayload {
		return r, nil
	}
	switch command, body := payload[0], payload[1:]; {
	case command == comQuit || command == comStmtLongData || command == comStmtClose:
		return r, nil
	case command == comQuery:
		r.step = c.step(string(body))
	case command == comStmtPrepare:
		c.preparing = string(body)
	case (command == comStmtExecute || command == comStmtBulkExecute) && len(body) >= 4:
		if statement := c.prepared[binary.LittleEndian.Uint32(body)]; statement != nil {
			r.step = c.step(statement.sql, statement.parameters(payload)...)
		}
	}
	r.awaited, c.awaited = true, true
	return r, nil
}

// reject answers as after a deadlock, which rolls the transaction back.
func (c *mysqlCodec) reject() (request, bool) {
	const deadlock = 1213
	packet := func(sequence byte, payload []byte) []byte {
		return append([]byte{byte(len(payload)), 0, 0, sequence}, payload...)
	}
	c.current = nil
	return request{
		data: packet(0, append([]byte{comQuery}, "ROLLBACK"...)), awaited: true,
		answer: packet(1, append(binary.LittleEndian.AppendUint16([]byte{errorPacket}, deadlock), "#40001"+rejection...)),
	}, true
}

// reply takes the first packet of a result for the whole. The server sends it once the statement has taken effect.
func (c *mysqlCodec) reply(packet []byte) ([]byte, *trace.Reply) {
	sequence, payload := packet[3], packet[headerSize:]
	if !c.greeted {
		c.greeted = true
		hideCapabilities(payload, clientSSL|clientCompress|clientZstd|clientQueryAttributes)
	}
	if !c.awaited || sequence != 1 && !c.continued || len(payload) == 0 {
		return packet, nil
	}
	var reply trace.Reply
	switch body := payload[1:]; {
	case payload[0] == errorPacket:
		reply.Error = oneLine(string(body[min(len(body), len("12#HY000")):]))
	case payload[0] == fileRequest:
		c.uploading = true
	case payload[0] != okPacket: // a result set
	case c.preparing != "" && len(body) >= 8: // the ID, and the numbers of columns and of parameters
		statement := &mysqlStatement{sql: c.preparing, count: int(binary.LittleEndian.Uint16(body[6:]))}
		c.prepared[binary.LittleEndian.Uint32(body)], c.prepared[lastPrepared] = statement, statement
	case len(body) > 0:
		reply.Empty = body[0] == 0 && !c.continued
		if status := skipInteger(skipInteger(body)); len(status) > 0 { // after the affected rows and the last ID
			c.inTransaction = status[0]&statusInTransaction != 0 || status[0]&statusAutocommit == 0
			if status[0]&statusMoreResults != 0 {
				c.continued = true
				return packet, nil
			}
		}
	}
	c.awaited, c.continued, c.preparing, reply.InTransaction = false, false, "", c.inTransaction
	return packet, c.replied(&reply)
}

// hideCapabilities removes flags from the server's greeting, so that the client sends statements as plain text.
func hideCapabilities(greeting []byte, flags uint32) {
	const lower, upper = 13, 18 // the offsets of the two halves of the flags, after the server's version
	if _, rest, _ := bytes.Cut(greeting, []byte{0}); len(rest) >= upper+2 && greeting[0] != errorPacket {
		for offset, half := range map[int]uint16{lower: uint16(flags), upper: uint16(flags >> 16)} {
			binary.LittleEndian.PutUint16(rest[offset:], binary.LittleEndian.Uint16(rest[offset:])&^half)
		}
	}
}

// skipInteger returns what follows a length-encoded integer.
func skipInteger(data []byte) []byte {
	if len(data) == 0 {
		return nil
	}
	size := 1 + map[byte]int{0xfc: 2, 0xfd: 3, 0xfe: 8}[data[0]]
	return data[min(size, len(data)):]
}
