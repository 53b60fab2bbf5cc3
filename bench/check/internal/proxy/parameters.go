package proxy

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"
)

// The parameters of prepared statements are needed only to tell for which thing a statement is sent. So only the types
// of IDs are decoded, which are strings, integers and UUIDs.

func decimal(bigEndian []byte) string { return new(big.Int).SetBytes(bigEndian).String() }

// postgresParameters returns each parameter as it was sent. A Bind names no types, so a binary parameter is also
// returned as the integer or the UUID that it may be.
func postgresParameters(m pgproto3.Bind) (values []string) {
	for i, p := range m.Parameters {
		values = append(values, string(p))
		switch formats := m.ParameterFormatCodes; {
		case len(formats) == 0 || formats[min(i, len(formats)-1)] == pgproto3.TextFormat:
		case len(p) == 16:
			values = append(values, fmt.Sprintf("%x-%x-%x-%x-%x", p[:4], p[4:6], p[6:8], p[8:10], p[10:]))
		case len(p) <= 8:
			values = append(values, decimal(p))
		}
	}
	return values
}

// mysqlStatement is a prepared statement.
type mysqlStatement struct {
	sql   string
	count int    // of its parameters
	types []byte // two bytes for each; a client need not send them again
}

// numberSizes holds the sizes of MySQL's numeric types. A value of any other type begins with its length.
var numberSizes = map[byte]int{1: 1, 2: 2, 3: 4, 4: 4, 5: 8, 8: 8, 9: 4, 13: 2}

// parameters returns those of a COM_STMT_EXECUTE, up to the first that is longer than 250 bytes.
func (s *mysqlStatement) parameters(payload []byte) (values []string) {
	take := func(n int) []byte { // it pads a payload that is too short with zeros
		field := make([]byte, n)
		payload = payload[copy(field, payload):]
		return field
	}
	header, nulls := take(10), take((s.count+7)/8) // the header has the command, the ID, flags and a count
	if header[0] != comStmtExecute {
		return nil
	}
	if take(1)[0] == 1 {
		s.types = take(2 * s.count)
	}
	for i := 0; i < len(s.types)/2 && len(payload) > 0; i++ {
		switch size := numberSizes[s.types[2*i]]; {
		case nulls[i/8]&(1<<(i%8)) != 0:
		case size > 0:
			number := take(size)
			slices.Reverse(number)
			values = append(values, decimal(number))
		case payload[0] > 250:
			return values
		default:
			values = append(values, string(take(int(take(1)[0]))))
		}
	}
	return values
}
