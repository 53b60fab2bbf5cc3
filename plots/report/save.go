package report

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"lockcost/results/disk"
)

// Files returns the names of the files that Save writes: the page and its Markdown
// version.
func Files(page string) []string {
	stem := strings.TrimSuffix(page, ".html")
	return []string{stem + ".html", stem + ".md"}
}

// CheckNotExist returns an error if Save would overwrite a file.
func CheckNotExist(page string) error {
	for _, name := range Files(page) {
		if _, err := os.Lstat(name); err == nil {
			return fmt.Errorf("%s already exists: choose another --out or use --force", name)
		}
	}
	return nil
}

// Save writes the files, and replaces existing ones.
func (r *Report) Save(page string) error {
	if err := os.MkdirAll(filepath.Dir(page), 0o755); err != nil {
		return fmt.Errorf("create report directory: %w", err)
	}
	var html, markdown bytes.Buffer
	if err := errors.Join(r.WriteHTML(&html), r.WriteMarkdown(&markdown)); err != nil {
		return err
	}
	files := Files(page)
	return errors.Join(disk.WriteFile(files[0], html.Bytes()), disk.WriteFile(files[1], markdown.Bytes()))
}
