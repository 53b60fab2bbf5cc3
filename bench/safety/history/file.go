package history

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"lockcost/results/disk"
)

// Schema names the format of history files.
const Schema = "lockcost/history/v4"

// Header is the first line of a history, and identifies its trial.
type Header struct {
	Schema    string    `json:"schema"` // Write sets it
	Scenario  string    `json:"scenario"`
	Variant   string    `json:"variant,omitempty"`
	Path      string    `json:"path"`
	Trial     int       `json:"trial"`      // the trial's index
	StartedAt time.Time `json:"started_at"` // the origin of all times in the history
	// FaultNS is when the fault was injected. It is negative if there was no fault, and all operations then
	// count as having happened before the fault.
	FaultNS    int64 `json:"fault_ns"`
	RecoveryNS int64 `json:"recovery_ns,omitempty"` // when the service was healthy again; only in drills
	EndNS      int64 `json:"end_ns"`                // when the load stopped
	TTLNS      int64 `json:"ttl_ns"`
	// Charges has the ledger's final number of charges, by order. It cannot be derived from
	// the operations, because a charge may commit although its client got an error. Drills omit it.
	Charges map[int64]int64 `json:"charges,omitempty"`
	// Payments likewise has the number of payments in the provider's log.
	Payments map[int64]int64 `json:"payments,omitempty"`
}

// History is a header with its operations.
type History struct {
	Header
	Ops []Op
}

// Write atomically writes a trial's history as gzipped JSON Lines: the header, then the
// operations in the order in which their acquisitions returned.
func Write(path string, h Header, ops []Op) error {
	return disk.Replace(path, func(w io.Writer) error { return encode(w, h, ops) })
}

func encode(w io.Writer, h Header, ops []Op) error {
	h.Schema = Schema
	compressed := gzip.NewWriter(w)
	lines := json.NewEncoder(compressed)
	if err := lines.Encode(h); err != nil {
		return err
	}
	for _, o := range sortedByReturn(ops) {
		if err := lines.Encode(o); err != nil {
			return err
		}
	}
	return compressed.Close()
}

// Read reads a history file. If the file is corrupt or truncated, the error has its name
// and the line, and Read returns no operations, because the checkers need all of them.
func Read(path string) (Header, []Op, error) {
	file, err := os.Open(path)
	if err != nil {
		return Header{}, nil, fmt.Errorf("cannot read the history: %w", err)
	}
	defer file.Close()
	h, ops, err := decode(file)
	if err != nil {
		return Header{}, nil, fmt.Errorf("cannot read the history %s: %w", path, err)
	}
	return h, ops, nil
}

func decode(r io.Reader) (h Header, ops []Op, err error) {
	plain, err := gzip.NewReader(r)
	if err != nil {
		return h, nil, err
	}
	lines := json.NewDecoder(plain)
	if err := lines.Decode(&h); err != nil {
		return h, nil, fmt.Errorf("line 1: %w", err)
	}
	if h.Schema != Schema {
		return h, nil, fmt.Errorf("schema is %q, want %q", h.Schema, Schema)
	}
	for {
		var o Op
		switch err := lines.Decode(&o); {
		case errors.Is(err, io.EOF):
			return h, ops, nil
		case err == nil && o.Client == "":
			return h, nil, fmt.Errorf("line %d is not an operation", len(ops)+2)
		case err != nil:
			return h, nil, fmt.Errorf("line %d: %w", len(ops)+2, err)
		}
		ops = append(ops, o)
	}
}
