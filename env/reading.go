package env

import "strconv"

// Counter names a server's resource usage counter.
type Counter string

const (
	CPU         Counter = "cpu"         // processor time, user and system, in nanoseconds
	BytesIn     Counter = "bytes_in"    // received from clients
	BytesOut    Counter = "bytes_out"   // sent to them
	Commands    Counter = "commands"    // Redis commands, SQL statements, requests
	Replication Counter = "replication" // bytes that a primary or a member sent to others, or a replica received
	Fsyncs      Counter = "fsyncs"
	Waits       Counter = "waits"   // calls of WAIT and WAITAOF
	Commits     Counter = "commits" // the ledger's writing transactions; only if lockcost started it
)

// Counters lists all counters. They never decrease.
var Counters = []Counter{CPU, BytesIn, BytesOut, Commands, Replication, Fsyncs, Waits, Commits}

// Reading is one server's counters at one moment. Unknown says why one is
// missing. Counters that do not apply to the server are in neither map.
type Reading struct {
	Values  map[Counter]float64
	Unknown map[Counter]string
}

// NewReading returns an empty reading.
func NewReading() Reading {
	return Reading{Values: map[Counter]float64{}, Unknown: map[Counter]string{}}
}

// Parse stores a counter, or marks it unknown if text is not a number.
func (r Reading) Parse(c Counter, text string) {
	if v, err := strconv.ParseFloat(text, 64); err == nil {
		r.Values[c] = v
		return
	}
	r.Unknown[c] = "not reported by this server"
}

// NoCPU says why a server's processor time is unknown.
const NoCPU = "not reported by the server, which is not a local child process"
