package usage

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"lockcost/env/placement"
)

// Quota is a cgroup's limit on CPU time, such as the CPU limit of a Kubernetes pod. Once its processes have used it up,
// the kernel throttles all of them until the period ends, which usually lasts 100 ms. The zero Quota is no limit.
//
// See "CFS Bandwidth Control" and "Control Group v2" in the documentation of Linux.
type Quota struct {
	CPUs float64 // the quota divided by its period
	dir  string
}

// ReadQuota returns the lowest quota of this process's cgroup and its visible ancestors, in cgroups v1 or v2. It
// ignores a quota that the given number of CPUs cannot exceed.
func ReadQuota(cpus int) Quota {
	self, err := procfs.Self()
	if err != nil {
		return Quota{}
	}
	groups, _ := self.Cgroups()
	mounts, _ := self.MountInfo()
	return lowestQuota(groups, mounts, cpus)
}

func lowestQuota(groups []procfs.Cgroup, mounts []*procfs.MountInfo, cpus int) (lowest Quota) {
	limit := float64(cpus)
	for _, group := range groups {
		for _, mount := range mounts {
			for _, dir := range cpuDirs(group, mount) {
				if quota := quotaIn(dir); quota > 0 && quota < limit {
					lowest, limit = Quota{quota, dir}, quota
				}
			}
		}
	}
	return lowest
}

// cpuDirs returns the directories of a cgroup and its ancestors in a mount, if they can have a CPU quota.
func cpuDirs(group procfs.Cgroup, mount *procfs.MountInfo) (dirs []string) {
	_, hasCPU := mount.SuperOptions["cpu"]
	v1 := mount.FSType == "cgroup" && hasCPU && slices.Contains(group.Controllers, "cpu")
	v2 := mount.FSType == "cgroup2" && group.HierarchyID == 0
	path, err := filepath.Rel(mount.Root, group.Path)
	if !v1 && !v2 || err != nil || !filepath.IsLocal(path) {
		return nil
	}
	for ; path != "."; path = filepath.Dir(path) {
		dirs = append(dirs, filepath.Join(mount.MountPoint, path))
	}
	return append(dirs, mount.MountPoint)
}

// quotaIn returns the quota of a cgroup in CPUs. It is not above 0 if there is none.
func quotaIn(dir string) float64 {
	var text []byte
	for _, name := range []string{"cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"} { // v2 has the first, v1 the others
		content, _ := os.ReadFile(filepath.Join(dir, name))
		text = append(text, content...)
	}
	var quota, period float64
	if _, err := fmt.Sscan(string(text), &quota, &period); err != nil {
		return 0
	}
	return quota / period
}

// Throttled returns for how long the cgroup has been throttled so far, summed over the CPUs. The kernel adds each
// throttling when it ends. The result is 0 if it is unknown.
func (q Quota) Throttled() time.Duration {
	if q.dir == "" {
		return 0
	}
	stat, _ := os.ReadFile(filepath.Join(q.dir, "cpu.stat"))
	return time.Duration(counter(stat, "throttled_time")) + time.Duration(counter(stat, "throttled_usec"))*time.Microsecond
}

// counter returns the number after a name in a file that has one such pair on each line, or 0.
func counter(file []byte, name string) (n int64) {
	_, value, _ := strings.Cut("\n"+string(file), "\n"+name+" ")
	_, _ = fmt.Sscan(value, &n)
	return n
}

// AvailableCPUs returns how many CPUs this process and its servers can keep busy, within their affinity and quota.
func AvailableCPUs() float64 {
	cpus := placement.Current().CPUs()
	return cmp.Or(ReadQuota(cpus).CPUs, float64(cpus))
}
