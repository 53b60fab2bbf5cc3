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
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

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
	path := filepath.Join(t.TempDir(), "trial"+Extension)
	want := sampleOps()
	shuffled := []Op{want[2], want[0], want[1]}
	if err := Write(path, header, shuffled); err != nil {
		t.Fatal(err)
	}
	h, ops, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	wantHeader := header
	wantHeader.Schema = Schema
	if !reflect.DeepEqual(h, wantHeader) {
		t.Errorf("header %+v, want %+v", h, wantHeader)
	}
	if !reflect.DeepEqual(ops, want) {
		t.Errorf("operations\n%s\nwant\n%s", formatOps(ops), formatOps(want))
	}
	if shuffled[0].Acquire.ReturnedNS != 31 {
		t.Error("Write modified its argument")
	}
}

func TestFile_JSONLinesFormat(t *testing.T) {
	var file bytes.Buffer
	if err := encode(&file, header, sampleOps()); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(unzip(t, file.Bytes())), "\n")
	want := []string{
		`{"schema":"lockcost/history/v4","scenario":"crash-once","variant":"min-replicas","path":"fencing","trial":7,` +
			`"started_at":"2026-03-01T12:00:00.123456789Z","fault_ns":-1,"end_ns":0,"ttl_ns":30000000000,` +
			`"charges":{"1":2}}`,
		`{"client":"first","order":1,"intended_ns":10,"acquire":{"invoked_ns":10,"returned_ns":20,"result":"granted"},` +
			`"ttl_ns":100,"token":18446744073709551615,"read":{"invoked_ns":21,"returned_ns":30,"result":"unpaid"},` +
			`"charge":{"invoked_ns":31,"returned_ns":40,"result":"charged"},` +
			`"release":{"invoked_ns":90,"returned_ns":91,"result":"released"}}`,
	}
	if len(lines) != 4 || lines[0] != want[0] || lines[1] != want[1] {
		t.Errorf("lines\n%s\nwant 4 that begin with\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
}

func TestFile_NoOperations(t *testing.T) {
	path := filepath.Join(t.TempDir(), "trial"+Extension)
	if err := Write(path, header, nil); err != nil {
		t.Fatal(err)
	}
	if _, ops, err := Read(path); err != nil || len(ops) != 0 {
		t.Errorf("%d operations, %v, want none", len(ops), err)
	}
}

func TestRead_CorruptFile(t *testing.T) {
	var whole bytes.Buffer
	if err := encode(&whole, header, sampleOps()); err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(whole.Bytes())
	flipped[len(flipped)-6] ^= 1 // in the checksum
	head := strings.SplitAfter(unzip(t, whole.Bytes()), "\n")[0]
	op := `{"client":"first","order":1,"intended_ns":1,"ttl_ns":1,` +
		`"acquire":{"invoked_ns":1,"returned_ns":2,"result":"held"}}` +
		"\n"
	tests := []struct {
		name    string
		content []byte
		want    string
	}{
		{"empty", nil, "EOF"},
		{"plain text", []byte(head + op), "gzip: invalid header"},
		{"wrong checksum", flipped, "line 5: gzip: invalid checksum"},
		{"two histories", bytes.Repeat(whole.Bytes(), 2), `line 5: json: unknown field "schema"`},
		{"no header", zip(t, op+op), `schema is "", want "` + Schema + `"`},
		{"another schema", zip(t, `{"schema":"lockcost/history/v0","more":1}`),
			`schema is "lockcost/history/v0", want "` + Schema + `"`},
		{"not JSON", zip(t, head+op+"client\n"+op), "line 3: invalid character 'c' looking for beginning of value"},
		{"half an operation", zip(t, head+op+op[:40]), "line 3: unexpected EOF"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "trial"+Extension)
			if err := os.WriteFile(path, test.content, 0o600); err != nil {
				t.Fatal(err)
			}
			_, ops, err := Read(path)
			if want := "cannot read the history " + path + ": " + test.want; err == nil || err.Error() != want {
				t.Errorf("Read:\ngot  %v\nwant %s", err, want)
			}
			if ops != nil {
				t.Errorf("got %d operations, want none", len(ops))
			}
		})
	}
}

func TestRead_Truncated(t *testing.T) {
	var whole bytes.Buffer
	if err := encode(&whole, header, sampleOps()); err != nil {
		t.Fatal(err)
	}
	for n := 1; n < whole.Len(); n++ {
		_, _, err := decode(bytes.NewReader(whole.Bytes()[:n]))
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("truncated after %d of %d bytes: %v", n, whole.Len(), err)
		}
	}
	if _, _, err := decode(&whole); err != nil {
		t.Errorf("whole: %v", err)
	}
}

func TestRead_MissingFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "absent"+Extension)
	_, _, err := Read(path)
	if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), path) {
		t.Errorf("%v, want the file's name and that it does not exist", err)
	}
}

func TestWrite_ErrorNamesFile(t *testing.T) {
	dir := t.TempDir()
	occupied := filepath.Join(dir, "dir"+Extension)
	if err := os.MkdirAll(filepath.Join(occupied, "inside"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{filepath.Join(dir, "absent", "trial"+Extension), occupied} {
		if err := Write(path, header, sampleOps()); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%v, want an error that names %s", err, path)
		}
	}
	wantOnly(t, dir, filepath.Base(occupied))
}

func TestWriter_RoundTrip(t *testing.T) {
	path := filepath.Join(t.TempDir(), "drill"+Extension)
	w, err := Create(path)
	if err != nil {
		t.Fatal(err)
	}
	want := sampleOps()
	w.Append(want[:2])
	w.Append(want[2:])
	if err := w.Close(header); err != nil {
		t.Fatal(err)
	}
	_, got, err := Read(path)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v, operations (-want +got):\n%s", err, diff)
	}
	wantOnly(t, filepath.Dir(path), filepath.Base(path))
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

// wantOnly fails if dir contains anything but name.
func wantOnly(t *testing.T, dir, name string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if entry.Name() != name {
			t.Errorf("%s was left behind", entry.Name())
		}
	}
}

func zip(t *testing.T, text string) []byte {
	t.Helper()
	var file bytes.Buffer
	compressed := gzip.NewWriter(&file)
	if _, err := compressed.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := compressed.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func unzip(t *testing.T, file []byte) string {
	t.Helper()
	plain, err := gzip.NewReader(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if _, err := text.ReadFrom(plain); err != nil {
		t.Fatal(err)
	}
	return text.String()
}
