package history

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockcost/env/envtest"
)

var header = Header{
	Scenario: "crash-once", Variant: "min-replicas", Path: "fencing", Trial: 7,
	StartedAt: time.Date(2026, 3, 1, 12, 0, 0, 123456789, time.UTC), FaultNS: -1, TTLNS: 30_000_000_000,
	Charges: map[int64]int64{1: 2},
}

// sampleOps returns operations that use every field, sorted by return time.
func sampleOps() []Op {
	full := with(grant(1, 10, 20, 100, 90), func(o *Op) {
		o.Token, o.Read, o.Charge = 18446744073709551615, step(21, 30, Unpaid), step(31, 40, Charged)
	})
	broken := with(grant(2, 15, 25, 100, never), func(o *Op) { o.Read = step(26, 27, "line\nbreak \"<&") })
	return []Op{full, broken, attempt(1, 30, 31, Held)}
}

func TestFile_RoundTrip(t *testing.T) {
	all := sampleOps()
	for name, c := range map[string]struct {
		write func(path string) error
		want  []Op
	}{
		"unsorted": {func(path string) error { return Write(path, header, []Op{all[2], all[0], all[1]}) }, all},
		"empty":    {func(path string) error { return Write(path, header, nil) }, nil},
		"appended": {func(path string) error {
			w, err := Create(path)
			if err != nil {
				return err
			}
			w.Append(all[:2])
			w.Append(all[2:])
			return w.Close(header)
		}, all},
	} {
		path := filepath.Join(t.TempDir(), name)
		if err := c.write(path); err != nil {
			t.Fatal(err)
		}
		want := History{header, c.want}
		want.Schema = Schema
		if h, ops, err := Read(path); err != nil || !reflect.DeepEqual(History{h, ops}, want) {
			t.Errorf("%s: got %+v, %s, %v; want %+v, %s", name, h, formatOps(ops), err, header, formatOps(c.want))
		}
		if files, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "*")); len(files) != 1 {
			t.Errorf("%s: got files %q, want only the history", name, files)
		}
	}
}

// encoded returns the sample as a file, and its lines.
func encoded(t *testing.T) (file []byte, lines []string) {
	var b bytes.Buffer
	if err := encode(&b, header, sampleOps()); err != nil {
		t.Fatal(err)
	}
	plain, err := gzip.NewReader(bytes.NewReader(b.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(plain)
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), slices.Collect(strings.Lines(string(text)))
}

func TestFile_JSONLinesFormat(t *testing.T) {
	want := `{"schema":"lockcost/history/v4","scenario":"crash-once","variant":"min-replicas","path":"fencing",` +
		`"trial":7,"started_at":"2026-03-01T12:00:00.123456789Z","fault_ns":-1,"end_ns":0,"ttl_ns":30000000000,` +
		`"charges":{"1":2}}` + "\n" +
		`{"client":"first","order":1,"acquire":{"invoked_ns":10,"returned_ns":20,"result":"granted"},` +
		`"ttl_ns":100,"token":18446744073709551615,"read":{"invoked_ns":21,"returned_ns":30,"result":"unpaid"},` +
		`"charge":{"invoked_ns":31,"returned_ns":40,"result":"charged"},` +
		`"release":{"invoked_ns":90,"returned_ns":91,"result":"released"}}` + "\n"
	if _, lines := encoded(t); len(lines) != 4 || lines[0]+lines[1] != want {
		t.Errorf("lines\n%s\nwant 4 that begin with\n%s", strings.Join(lines, ""), want)
	}
}

func TestRead_CorruptFile(t *testing.T) {
	zip := func(text string) []byte {
		var file bytes.Buffer
		compressed := gzip.NewWriter(&file)
		_, _ = io.WriteString(compressed, text) // a bytes.Buffer does not fail
		_ = compressed.Close()
		return file.Bytes()
	}
	flipped, lines := encoded(t)
	flipped[len(flipped)-6] ^= 1 // in the checksum
	head, op := lines[0], lines[1]
	for want, content := range map[string][]byte{
		"EOF":                             nil,
		"gzip: invalid header":            []byte(head + op),
		"line 5: gzip: invalid checksum":  flipped,
		`schema is "", want`:              zip(op + op),
		`schema is "lockcost/history/v0"`: zip(`{"schema":"lockcost/history/v0","more":1}`),
		"line 3: invalid character 'c'":   zip(head + op + "client\n" + op),
		"line 3: unexpected EOF":          zip(head + op + op[:40]),
	} {
		path := filepath.Join(t.TempDir(), "trial")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, ops, err := Read(path); err == nil || !strings.Contains(err.Error(), path+": "+want) || ops != nil {
			t.Errorf("got %d operations and %v, want none and %s: %s", len(ops), err, path, want)
		}
	}
}

func TestRead_Truncated(t *testing.T) {
	whole, _ := encoded(t)
	for n := 1; n < len(whole); n++ {
		if _, _, err := decode(bytes.NewReader(whole[:n])); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("truncated after %d of %d bytes: %v", n, len(whole), err)
		}
	}
}

func TestFile_MissingDirectory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "absent", "trial")
	_, _, readErr := Read(path)
	for _, err := range []error{readErr, Write(path, header, sampleOps())} {
		if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), path) {
			t.Errorf("got %v, want the file's name and that it does not exist", err)
		}
	}
}

func TestWrite_DiskFull(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		envtest.Missing(t, fmt.Sprintf("needs a device that is always full: %v", err))
	}
	defer full.Close()
	if err := encode(full, header, sampleOps()); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("%v, want ENOSPC", err)
	}
}
