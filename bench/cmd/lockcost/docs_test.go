package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// readDocs returns the text of the documentation by file name.
func readDocs(t *testing.T) map[string]string {
	t.Helper()
	docs := map[string]string{}
	for _, pattern := range []string{"README.md", "*/*.md", "*/*/README.md", "*/*/*/README.md"} {
		files, _ := filepath.Glob("../../../" + pattern)
		for _, file := range files {
			data := must(os.ReadFile(file))(t)
			docs[file] = string(data)
		}
	}
	if len(docs) == 0 {
		t.Fatal("found no documentation")
	}
	return docs
}

func TestDocs_Links(t *testing.T) {
	for file, doc := range readDocs(t) {
		for _, link := range regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]+))?\)`).FindAllStringSubmatch(doc, -1) {
			target, anchor := file, link[2]
			if link[1] != "" {
				target = filepath.Join(filepath.Dir(file), link[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: broken link: %v", file, err)
			} else if anchor != "" && !slices.Contains(anchors(t, target), anchor) {
				t.Errorf("%s: broken link: %s has no heading #%s", file, target, anchor)
			}
		}
	}
}

// anchors returns the IDs that GitHub gives the headings of a Markdown file.
func anchors(t *testing.T, file string) (ids []string) {
	t.Helper()
	data := must(os.ReadFile(file))(t)
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(string(data), -1) {
		id := regexp.MustCompile(`[^\w -]`).ReplaceAllString(strings.ToLower(heading[1]), "")
		ids = append(ids, strings.ReplaceAll(id, " ", "-"))
	}
	return ids
}

// Every flag that the documentation or an example passes to a subcommand exists.
func TestDocs_Flags(t *testing.T) {
	docs := readDocs(t)
	root := newRoot()
	for _, c := range append(root.Commands(), root) {
		docs["help of "+c.Name()] = c.Example
	}
	// A command ends at a comment, a quote, the end of a code span, or the -- of lockcost env.
	for source, doc := range docs {
		doc = strings.NewReplacer("\\\n", " ", " -- ", "\n").Replace(doc)
		for _, command := range regexp.MustCompile("lockcost (\\w+)([^\n#'`]*)").FindAllStringSubmatch(doc, -1) {
			c, _, err := root.Find(command[1:2])
			if err != nil || c == root {
				continue // prose
			}
			for _, flag := range regexp.MustCompile(` --([\w-]+)`).FindAllStringSubmatch(command[2], -1) {
				if flag[1] != "help" && c.Flag(flag[1]) == nil {
					t.Errorf("%s: %q: unknown flag --%s", source, command[0], flag[1])
				}
			}
		}
	}
}

// Without -e, redis-cli exits with 0 after an error reply, and a drill takes a refused failover for one that began.
func TestDocs_TriggersReportErrors(t *testing.T) {
	docs := readDocs(t)
	docs["help of drill"] = newDrill().Example
	trigger, found := regexp.MustCompile(`(?i)(redis|valkey)-cli .*failover`), 0
	for source, doc := range docs {
		for _, command := range trigger.FindAllString(doc, -1) {
			if found++; !strings.Contains(command, " -e ") {
				t.Errorf("%s: %q lacks -e", source, command)
			}
		}
	}
	if found == 0 {
		t.Error("found no triggers")
	}
}

// Every test that the findings cite is in the file that they link to.
func TestDocs_FindingsCiteTests(t *testing.T) {
	const dir = "../../../results/"
	page := readDocs(t)[dir+"FINDINGS.md"]
	links := regexp.MustCompile(`\[(Test\w+)\]\(([^)]+)\)`).FindAllStringSubmatch(page, -1)
	if want := len(regexp.MustCompile(`\bTest[A-Z]`).FindAllString(page, -1)); len(links) != want || want == 0 {
		t.Errorf("got %d links for %d test names, want one for each", len(links), want)
	}
	for _, link := range links {
		source, err := os.ReadFile(dir + link[2])
		if err != nil {
			t.Error(err)
		} else if !strings.Contains(string(source), "\nfunc "+link[1]+"(") {
			t.Errorf("%s has no %s", link[2], link[1])
		}
	}
}
