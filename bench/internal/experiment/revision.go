package experiment

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"sync"
)

// commit is set by "make reference", with -ldflags -X. The VCS information that Go embeds will not do there: it
// is missing in a linked Git worktree, and says "modified" as soon as the first reference result has been
// rewritten.
var commit string

// Revision returns the commit that this program was built from, "(devel)" or "unknown".
func Revision() string {
	if commit != "" {
		return commit
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	revision := cmp.Or(info.Main.Version, "unknown")
	modified := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = "+modified"
		}
	}
	return revision + modified
}

// Build returns a name that differs between any two versions of this program. That is its Revision, followed by a hash
// of the executable if other code could have the same one.
var Build = sync.OnceValue(func() string {
	revision := Revision()
	if revision != "unknown" && revision != "(devel)" && !strings.HasSuffix(revision, "+modified") {
		return revision
	}
	name, _ := os.Executable()
	file, err := os.Open(name)
	if err != nil {
		return revision
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return revision
	}
	return fmt.Sprintf("%s+build.%.6x", revision, hash.Sum(nil))
})
