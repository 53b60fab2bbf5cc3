package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/results"
)

// referenceRecords returns the file of each reference's record, by the reference's name.
func referenceRecords(t *testing.T) map[string]string {
	t.Helper()
	records := map[string]string{}
	for _, pattern := range []string{"*/*.json", "*/*/*.json"} {
		for _, file := range must(filepath.Glob(referenceDir + pattern))(t) {
			records[filepath.Base(filepath.Dir(file))] = file
		}
	}
	if len(records) == 0 {
		t.Fatal("found no references")
	}
	return records
}

// The table of the references has a row for each record, with its date and its commit.
func TestReference_Table(t *testing.T) {
	readme := string(must(os.ReadFile(referenceDir + "README.md"))(t))
	rows := regexp.MustCompile("(?m)^\\| \\[`(.+)`\\].* \\| (.+) \\| (.+) \\|$").FindAllStringSubmatch(readme, -1)
	records := referenceRecords(t)
	if len(rows) != len(records) {
		t.Errorf("got %d rows for %d records", len(rows), len(records))
	}
	for _, row := range rows {
		name, date, commit := row[1], row[2], row[3]
		var record struct {
			StartedAt   time.Time `json:"started_at"`
			Environment results.Environment
		}
		if records[name] == "" {
			t.Fatalf("%s has a row, but no record", name)
		}
		if err := json.Unmarshal(must(os.ReadFile(records[name]))(t), &record); err != nil {
			t.Fatal(err)
		}
		if want := record.StartedAt.Format(time.DateOnly); date != want {
			t.Errorf("%s: the table has the date %s, and the record %s", name, date, want)
		}
		// A record that was not made by make reference may lack its commit.
		if want := record.Environment.Lockcost; !strings.HasPrefix(want, "(devel)") &&
			!strings.HasPrefix(want, commit) {
			t.Errorf("%s: the table has the commit %s, and the record %s", name, commit, want)
		}
	}
}

// Each record has a rule that measures into its directory, with flags that lockcost accepts.
func TestReference_Rules(t *testing.T) {
	if _, err := exec.LookPath("make"); err != nil {
		envtest.Missing(t, "make is missing: sudo apt-get install make")
	}
	for name, file := range referenceRecords(t) {
		recipe, err := exec.CommandContext(t.Context(), "make", "-n", "-C", referenceDir, name).CombinedOutput()
		command := regexp.MustCompile(`(?m)^\./measure\.sh (\S+) (.*)`).
			FindStringSubmatch(strings.ReplaceAll(string(recipe), "\\\n", " "))
		if err != nil || command == nil {
			t.Errorf("%s has no rule: %v\n%s", name, err, recipe)
			continue
		}
		if dir := filepath.Join(referenceDir, command[1]); dir != filepath.Dir(file) {
			t.Errorf("%s: the rule writes to %s, but the record is %s", name, dir, file)
		}
		c, flags, err := newRoot().Find(strings.Fields(command[2]))
		if err == nil {
			err = c.ParseFlags(flags)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
