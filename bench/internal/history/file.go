package history

import (
	"bufio"
	"bytes"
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
const Schema = "lockcost/history/v2"

// Extension is the end of a history file's name.
const Extension = ".jsonl.gz"

// Header is the first line of a history. It says which trial the history
// belongs to.
type Header struct {
	Schema    string    `json:"schema"` // Write sets it
	Scenario  string    `json:"scenario"`
	Variant   string    `json:"variant,omitempty"`
	Path      string    `json:"path"`
	Trial     int       `json:"trial"`      // its index
	StartedAt time.Time `json:"started_at"` // the times count from here
	// FaultNS is when the fault was injected. If it is below 0, there was no
	// fault, and everything counts as before it.
	FaultNS     int64 `json:"fault_ns"`
	DuringEndNS int64 `json:"recovery_ns"` // when the service worked again, or the fault ended
	EndNS       int64 `json:"end_ns"`      // when the trial ended, and clients stopped asking
	TTLNS       int64 `json:"ttl_ns"`
}

// Write writes a trial's history to the file at path, compressed by gzip. The
// first line is the header. Then comes a line of JSON for each operation, in
// the order in which the acquisitions returned. After an error the file is as
// it was before.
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
		if err := o.validate(); err != nil {
			return err
		}
		if err := lines.Encode(o); err != nil {
			return err
		}
	}
	return compressed.Close()
}

// validate rejects valid JSON that is not an operation.
func (o *Op) validate() error {
	if o.Client == "" {
		return fmt.Errorf("an operation on order %d has no client", o.Order)
	}
	return nil
}

// maxLineBytes is the longest line that can be read. An operation takes some 400
// bytes.
const maxLineBytes = 1 << 20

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

func decode(r io.Reader) (Header, []Op, error) {
	plain, err := gzip.NewReader(bufio.NewReader(r))
	switch {
	case err == io.EOF:
		return Header{}, nil, errors.New("empty file")
	case errors.Is(err, gzip.ErrHeader):
		return Header{}, nil, errors.New("not a gzip file")
	case err != nil:
		return Header{}, nil, streamError(1, err)
	}
	lines := bufio.NewScanner(plain)
	lines.Buffer(nil, maxLineBytes)
	var h Header
	var ops []Op
	number := 1
	// If the file ends in mid-line, the scanner returns the partial line together with the
	// error.
	for ; lines.Scan() && lines.Err() == nil; number++ {
		if number == 1 {
			if h, err = readHeader(lines.Bytes()); err != nil {
				return Header{}, nil, err
			}
			continue
		}
		var o Op
		err := unmarshal(lines.Bytes(), &o)
		if err == nil {
			err = o.validate()
		}
		if err != nil {
			return Header{}, nil, fmt.Errorf("line %d: invalid operation: %w", number, err)
		}
		ops = append(ops, o)
	}
	switch {
	case lines.Err() != nil:
		return Header{}, nil, streamError(number, lines.Err())
	case number == 1:
		return Header{}, nil, errors.New("no header")
	}
	return h, ops, nil
}

func readHeader(line []byte) (h Header, err error) {
	var kind struct {
		Schema string `json:"schema"`
	}
	if err = json.Unmarshal(line, &kind); err == nil && kind.Schema != Schema {
		return h, fmt.Errorf("schema is %q, want %q", kind.Schema, Schema)
	}
	if err == nil {
		err = unmarshal(line, &h)
	}
	if err != nil {
		return h, fmt.Errorf("line 1: invalid header: %w", err)
	}
	return h, nil
}

// unmarshal decodes the single value in line. Unknown fields are an error.
func unmarshal(line []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	if decoder.More() {
		return errors.New("more than one value")
	}
	return nil
}

// streamError describes an error of the gzip stream.
func streamError(line int, err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("truncated at line %d: %w", line, err)
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("line %d is too long: %w", line, err)
	}
	return fmt.Errorf("corrupt at line %d: %w", line, err)
}
