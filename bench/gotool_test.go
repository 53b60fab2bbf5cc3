package bench

import (
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// awaitGoCommand waits until the go command that has started this process has nothing else to do. With several
// packages, it builds all tests before the first benchmark and runs them one at a time, but it vets the other packages
// beside that benchmark. Without /proc, awaitGoCommand returns at once.
func awaitGoCommand() {
	parent, err := procfs.NewProc(os.Getppid())
	if err != nil {
		return
	}
	isVet := func(p procfs.Proc) bool {
		stat, err := p.Stat()
		return err == nil && stat.PPID == parent.PID && stat.Comm == "vet"
	}
	for used := -1.0; ; time.Sleep(250 * time.Millisecond) {
		stat, err := parent.Stat()
		if err != nil || stat.Comm != "go" {
			return
		}
		all, _ := procfs.AllProcs()
		if stat.CPUTime() == used && !slices.ContainsFunc(all, isVet) {
			break
		}
		used = stat.CPUTime()
	}
	syscall.Sync() // the kernel would otherwise write the test binaries to disk during the benchmark
}
