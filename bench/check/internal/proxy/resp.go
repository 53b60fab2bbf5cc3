package proxy

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// value is a value of RESP2 or RESP3 (https://redis.io/docs/latest/develop/reference/protocol-spec). The parsers of the
// client libraries are internal to them, and none gives a value back in the form in which it has arrived.
type value struct {
	kind  byte   // the first byte, such as '$' for a bulk string
	text  string // of a scalar
	null  bool   // a bulk string or an array of length -1
	items []value
}

const (
	simpleKinds    = "+-:_#,("
	bulkKinds      = "$!="
	aggregateKinds = "*~>%"
)

// maxDepth is the limit for the nesting of values.
const maxDepth = 100

func readValue(r *bufio.Reader) (value, error) { return readNested(r, 0) }

func readNested(r *bufio.Reader, depth int) (v value, err error) {
	if v.kind, err = r.ReadByte(); err != nil {
		return v, err
	}
	if depth > maxDepth || !strings.ContainsRune(simpleKinds+bulkKinds+aggregateKinds, rune(v.kind)) {
		return v, errProtocol
	}
	line, err := r.ReadString('\n')
	line = strings.TrimSuffix(line, "\r\n")
	if err != nil || strings.ContainsRune(simpleKinds, rune(v.kind)) {
		v.text = line
		return v, err
	}
	n, err := strconv.Atoi(line)
	switch {
	case err != nil || n > maxFrame:
		return v, errProtocol
	case n < 0:
		v.null = true
		return v, nil
	case strings.ContainsRune(bulkKinds, rune(v.kind)):
		data := make([]byte, n+len("\r\n"))
		_, err = io.ReadFull(r, data)
		v.text = string(data[:n])
		return v, err
	case v.kind == '%':
		n *= 2
	}
	for range n {
		item, err := readNested(r, depth+1)
		if err != nil {
			return v, err
		}
		v.items = append(v.items, item)
	}
	return v, nil
}

// maxFrame is the limit for the length of a string or a message, in bytes. It is that of Redis.
const maxFrame = 512 << 20

// decode returns the value in a frame that encode has made.
func decode(frame []byte) value {
	v, _ := readValue(bufio.NewReader(bytes.NewReader(frame)))
	return v
}

func (v value) encode(to []byte) []byte {
	switch n := len(v.items); {
	case v.null:
		return fmt.Appendf(to, "%c-1\r\n", v.kind)
	case strings.ContainsRune(simpleKinds, rune(v.kind)):
		return fmt.Appendf(to, "%c%s\r\n", v.kind, v.text)
	case strings.ContainsRune(bulkKinds, rune(v.kind)):
		return fmt.Appendf(to, "%c%d\r\n%s\r\n", v.kind, len(v.text), v.text)
	case v.kind == '%':
		to = fmt.Appendf(to, "%%%d\r\n", n/2)
	default:
		to = fmt.Appendf(to, "%c%d\r\n", v.kind, n)
	}
	for _, item := range v.items {
		to = item.encode(to)
	}
	return to
}

// rewrite replaces the text of each scalar.
func (v *value) rewrite(replace func(string) string) {
	v.text = replace(v.text)
	for i := range v.items {
		v.items[i].rewrite(replace)
	}
}
