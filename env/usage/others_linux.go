//go:build !portable

package usage

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"lockcost/env/placement"
)

const (
	// clocksPerPoll limits the work of a poll to some tens of microseconds, however many processes there are.
	clocksPerPoll = 16
	// activeFor is how long a process counts as active after it has last run.
	activeFor = 2 * time.Second
	// A crowd is so many processes that start or work within crowdWindow.
	crowd, crowdWindow = 6, 100 * time.Millisecond
	// exitTime is the CPU time that a process is assumed to have used after its clock was last read.
	exitTime = time.Millisecond
	// unseenTime is that of one that has come and gone between two polls, which may have been only a thread.
	unseenTime = 200 * time.Microsecond
)

// Others follows the CPU clocks of the processes that are not ours. It needs no privileges, but does not see the
// processes outside its container. It is not safe for concurrent use.
//
// The idle time in /proc/stat would reveal even those, but it has steps of 10 ms, and some kernels only sample it at
// each clock tick. With a periodic load it is then wrong by up to half of a CPU.
type Others struct {
	fs      procfs.FS
	loadavg *os.File // ends with the PID that the kernel has given out last
	cpus    []int
	ours    map[int]bool      // by PID
	worked  map[int]time.Time // when each process last started or did notable work, within crowdWindow
	lastPID int
	began   uint64 // when the youngest process at the beginning was started, in clock ticks since the boot
	polled  time.Time
	// The processes wait for their turn in two queues, so that the few that do any work are read far more often.
	active, dormant []*otherProcess
}

type otherProcess struct {
	pid       int
	share     float64       // the share of the CPUs on which it may run that are ours, 0 to 1
	used      time.Duration // its CPU clock
	read, ran time.Time     // when that clock was last read, and last found to have advanced
}

// WatchOthers starts following the processes that may run on the given CPUs, except for those with the PIDs in ours and
// their descendants. It fails if /proc cannot be read. The caller must call Close.
func WatchOthers(cpus, ours []int) (*Others, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil, err
	}
	o := &Others{fs: fs, cpus: cpus, ours: map[int]bool{}, worked: map[int]time.Time{}}
	if o.loadavg, err = os.Open("/proc/loadavg"); err != nil {
		return nil, err
	}
	o.lastPID = o.readLastPID()
	stats := allProcesses(fs)
	o.polled = time.Now()
	for pid, stat := range stats {
		o.began = max(o.began, stat.Starttime)
		if descendsFrom(ours, pid, stats) {
			o.ours[pid] = true
		} else if share := o.shareOf(stat); share > 0 {
			used, _ := cpuTime(pid, false)
			o.dormant = append(o.dormant, &otherProcess{pid: pid, share: share, used: used, read: o.polled})
		}
	}
	return o, nil
}

// Close releases the file that o keeps open.
func (o *Others) Close() error { return o.loadavg.Close() }

// Poll reads the clocks whose turn it is. For each that has advanced, it calls found with the CPU time, and with the
// time since which that was used. Call it about once a millisecond.
func (o *Others) Poll(now time.Time, found func(used time.Duration, since time.Time)) {
	o.addNew(now, found)
	for _, queue := range []*[]*otherProcess{&o.active, &o.dormant} {
		for range min(len(*queue), clocksPerPoll) {
			p := (*queue)[0]
			*queue = (*queue)[1:]
			used, alive := cpuTime(p.pid, false)
			if !alive {
				used = p.used + exitTime
			}
			if ran := used - p.used; ran > 0 {
				// The clock of a process on another CPU advances only at each tick, so it may have begun before p.read.
				found(time.Duration(p.share*float64(ran)), now.Add(-max(now.Sub(p.read), min(ran, clockTick))))
				if p.ran = now; ran >= exitTime/2 {
					o.worked[p.pid] = now
				}
			}
			p.used, p.read = used, now
			switch {
			case !alive:
			case now.Sub(p.ran) < activeFor:
				o.active = append(o.active, p)
			default:
				o.dormant = append(o.dormant, p)
			}
		}
	}
	maps.DeleteFunc(o.worked, func(_ int, at time.Time) bool { return now.Sub(at) > crowdWindow })
	o.polled = now
}

// Crowded reports whether many processes are at work, as in a parallel build. They can keep any other from its CPU,
// also the caller of Poll, which then misses some of their time.
func (o *Others) Crowded() bool { return len(o.worked) >= crowd }

// KnownUntil returns the time up to which Poll has reported the work of all processes.
func (o *Others) KnownUntil() time.Time {
	known := o.polled
	for _, queue := range [][]*otherProcess{o.active, o.dormant} {
		if len(queue) > 0 && queue[0].read.Before(known) {
			known = queue[0].read
		}
	}
	return known.Add(-clockTick)
}

// addNew finds the processes that have started since the last poll. The kernel gives out PIDs in ascending order, so
// that does not take a listing of /proc, and it reveals even those that have ended again.
func (o *Others) addNew(now time.Time, found func(used time.Duration, since time.Time)) {
	last := o.readLastPID()
	if last < o.lastPID { // the PIDs have wrapped around
		o.lastPID = last - 1
	}
	for pid := o.lastPID + 1; pid <= last; pid++ {
		if _, isProcess := cpuTime(pid, false); !isProcess && unix.Kill(pid, 0) != unix.ESRCH {
			continue // a thread, whose time is on the clock of its process
		}
		if stat, err := statOf(o.fs, pid); err != nil {
			found(unseenTime, o.polled)
			o.worked[pid] = now
		} else if stat.Starttime < o.began {
			continue // the kernel has skipped this PID, because it is still in use
		} else if o.ours[stat.PPID] {
			o.ours[pid] = true
		} else if share := o.shareOf(stat); share > 0 {
			o.active = append(o.active, &otherProcess{pid: pid, share: share, read: o.polled, ran: o.polled})
			o.worked[pid] = now
		}
	}
	o.lastPID = last
}

func (o *Others) readLastPID() int {
	var buffer [96]byte
	n, _ := unix.Pread(int(o.loadavg.Fd()), buffer[:], 0)
	line := bytes.TrimSpace(buffer[:max(n, 0)])
	pid, err := strconv.Atoi(string(line[bytes.LastIndexByte(line, ' ')+1:]))
	if err != nil {
		return o.lastPID
	}
	return pid
}

// shareOf returns how much of the CPU time of another process is taken from our CPUs, from 0 to 1.
func (o *Others) shareOf(stat procfs.ProcStat) float64 {
	allowed, _ := placement.Affinity(stat.PID)
	// A process at idle priority gives way at once.
	if len(allowed) == 0 || stat.Policy == unix.SCHED_IDLE || mayWorkForUs(stat) {
		return 0
	}
	total := len(allowed)
	shared := len(slices.DeleteFunc(allowed, func(cpu int) bool { return !slices.Contains(o.cpus, cpu) }))
	return float64(shared) / float64(total)
}

// mayWorkForUs reports whether a process is a kernel thread that may do a part of the servers' work. That is assumed of
// all but those that scan the whole machine's memory on a timer.
func mayWorkForUs(stat procfs.ProcStat) bool {
	return stat.Flags&kernelThread != 0 && !strings.HasPrefix(stat.Comm, "kdamond") && stat.Comm != "ksmd"
}
