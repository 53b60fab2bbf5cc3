package history

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"lockcost/results/disk"
)

// Writer writes a history that is too long to keep in memory. The header is known only at the end, so until Close is
// called, the operations go to a temporary file with the suffix ".part". A Writer is not safe for concurrent use.
type Writer struct {
	path       string
	part       *os.File
	compressed *gzip.Writer
	lines      *json.Encoder
}

// Create starts a history at path.
func Create(path string) (*Writer, error) {
	part, err := os.Create(path + ".part")
	if err != nil {
		return nil, fmt.Errorf("cannot write the history: %w", err)
	}
	compressed, _ := gzip.NewWriterLevel(part, gzip.BestSpeed) // fails only for an invalid level
	return &Writer{path: path, part: part, compressed: compressed, lines: json.NewEncoder(compressed)}, nil
}

// Append writes operations in the given order. Close reports any error.
func (w *Writer) Append(ops []Op) {
	for i := range ops {
		_ = w.lines.Encode(&ops[i]) // gzip.Writer keeps its first error
	}
}

// Close writes the final file, which consists of the header h and the appended operations, and removes the
// temporary file. After an error the temporary file remains.
func (w *Writer) Close(h Header) error {
	err := disk.Replace(w.path, func(out io.Writer) error {
		// The header and the operations are compressed separately. Concatenated gzip streams are a valid gzip file.
		if err := errors.Join(w.compressed.Close(), encode(out, h, nil)); err != nil {
			return err
		}
		if _, err := w.part.Seek(0, io.SeekStart); err != nil {
			return err
		}
		_, err := io.Copy(out, w.part)
		return err
	})
	if err := errors.Join(err, w.part.Close()); err != nil {
		return err
	}
	return os.Remove(w.part.Name())
}
