package usage

import (
	"os"
	"testing"
	"testing/fstest"
	"time"

	"github.com/prometheus/procfs"
)

func TestLowestQuota(t *testing.T) {
	type files = map[string]string
	for name, c := range map[string]struct {
		fsType, root string // of the mount; the process is in /pod/app
		files        files
		cpus         float64
		throttled    time.Duration
	}{
		"v2": {"cgroup2", "/", files{
			"pod/app/cpu.max": "50000 100000", "pod/app/cpu.stat": "nr_throttled 3\nthrottled_usec 7000",
		}, 0.5, 7e6},
		"v2, on the parent": {"cgroup2", "/", files{
			"pod/app/cpu.max": "max 100000", "pod/cpu.max": "100000 100000",
		}, 1, 0},
		"v2, as many as there are CPUs": {"cgroup2", "/", files{"pod/app/cpu.max": "400000 100000"}, 0, 0},
		"v1, in a container": {"cgroup", "/pod/app", files{
			"cpu.cfs_quota_us": "75000", "cpu.cfs_period_us": "50000", "cpu.stat": "throttled_time 9000",
		}, 1.5, 9e3},
		"v1, no limit": {"cgroup", "/pod/app", files{
			"cpu.cfs_quota_us": "-1", "cpu.cfs_period_us": "50000",
		}, 0, 0},
		"the mount of another cgroup": {"cgroup2", "/other", files{"cpu.max": "50000 100000"}, 0, 0},
	} {
		dir, tree := t.TempDir(), fstest.MapFS{}
		for path, content := range c.files {
			tree[path] = &fstest.MapFile{Data: []byte(content + "\n")}
		}
		if err := os.CopyFS(dir, tree); err != nil {
			t.Fatal(err)
		}
		groups := []procfs.Cgroup{{Path: "/pod/app"}, {HierarchyID: 3, Controllers: []string{"cpu"}, Path: "/pod/app"}}
		mount := &procfs.MountInfo{FSType: c.fsType, Root: c.root, MountPoint: dir, SuperOptions: files{"cpu": ""}}
		if got := lowestQuota(groups, []*procfs.MountInfo{mount}, 4); got.CPUs != c.cpus || got.Throttled() != c.throttled {
			t.Errorf("%s: got %v CPUs, throttled for %v; want %v and %v", name, got.CPUs, got.Throttled(), c.cpus, c.throttled)
		}
	}
}
