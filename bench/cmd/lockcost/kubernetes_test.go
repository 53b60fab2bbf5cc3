package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/results/store"
)

const manifests = "../../kubernetes/"

// job reads the Job, which is the last document of a manifest.
func job(t *testing.T, name string) batch.Job {
	t.Helper()
	text := must(os.ReadFile(manifests + name))(t)
	documents := bytes.Split(text, []byte("\n---\n"))
	var found batch.Job
	if err := yaml.Unmarshal(documents[len(documents)-1], &found); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	pod := found.Spec.Template.Spec
	if found.APIVersion != "batch/v1" || len(pod.Containers) != 1 || pod.RestartPolicy != core.RestartPolicyNever {
		t.Fatalf("%s: %s, %d containers, restart policy %q", name, found.APIVersion, len(pod.Containers), pod.RestartPolicy)
	}
	for _, mount := range pod.Containers[0].VolumeMounts {
		if len(pod.Volumes) != 1 || mount.Name != pod.Volumes[0].Name {
			t.Errorf("%s: no volume %s", name, mount.Name)
		}
	}
	return found
}

// arguments returns the container's arguments with old, new pairs substituted.
func arguments(j batch.Job, values ...string) []string {
	var args []string
	for _, arg := range j.Spec.Template.Spec.Containers[0].Args {
		args = append(args, strings.NewReplacer(values...).Replace(arg))
	}
	return args
}

// The commands of the manifests run as local processes against one stack.
func TestManifests_RunAndMerge(t *testing.T) {
	envtest.Long(t)
	loadJob, mergeJob := job(t, "load.yaml"), job(t, "merge.yaml")
	d := deploy(t, env.Spec{})
	program, stack := build(t), d.stack

	const rate, seconds = 300, 1
	extra := []string{"--ledger=" + stack.Ledger, fmt.Sprint("--rate=", rate), fmt.Sprint("--duration=", seconds, "s"),
		"--rounds=1", "--warmup=100ms", "--gap=3s", "--paths=setnx", "--quiet"}
	var volume string
	for lead := 10 * time.Second; ; lead *= 2 { // a busy machine may need longer to prepare
		volume = t.TempDir()
		at := time.Now().Add(lead).UTC().Format(time.RFC3339)
		var drivers sync.WaitGroup
		for index := range int(*loadJob.Spec.Completions) {
			args := arguments(loadJob, "START_AT", at, "$(JOB_COMPLETION_INDEX)", fmt.Sprint(index), "/results", volume)
			c := exec.CommandContext(t.Context(), program, append(args, extra...)...)
			// Drivers that were pinned to the same CPU would keep each other waiting.
			c.Env = append(os.Environ(), "LOCKCOST_REDIS="+stack.Redis.Primary, fmt.Sprint(jobIndex, "=", index),
				placement.PinEnv+"=off")
			drivers.Go(func() {
				if out, err := c.CombinedOutput(); err != nil {
					t.Errorf("driver %d: %v\n%s", index, err, out)
				}
			})
		}
		drivers.Wait()
		if t.Failed() {
			return
		}
		if lead > time.Minute || !missed(t, filepath.Join(volume, "load")) {
			break
		}
	}
	d.checkContents(t, d.before)

	table, _ := callDone(t, arguments(mergeJob, "/results", volume)...)
	merged := filepath.Join(volume, "load", "merged")
	record := must(store.Runs.Load(merged))(t)
	for _, p := range record.Paths {
		for _, r := range p.Runs {
			if r.Offered != rate*seconds || r.Offered != r.Completed+r.Expired {
				t.Errorf("%s: got %d offered, %d completed, %d expired; want %v offered, each completed or expired",
					p.Label(), r.Offered, r.Completed, r.Expired, rate*seconds)
			}
			if r.Held > 0 {
				t.Errorf("%d of %d acquires found the lock held, want each driver to have its own keys", r.Held, r.Offered)
			}
			if r.Clock == nil || r.Clock.OffsetNS > int64(time.Second) {
				t.Errorf("%s: got clock %+v, want an offset under 1s", p.Label(), r.Clock)
			}
			if r.AuditFailure != "" {
				t.Errorf("%s: got audit failure %q, want none", p.Label(), r.AuditFailure)
			}
		}
	}
	if record.Anomalies != nil {
		t.Errorf("got anomalies %v, want none", record.Anomalies)
	}
	checkPlot(t, merged, table)
}

// missed reports whether a driver missed the start of a slice.
func missed(t *testing.T, load string) bool {
	t.Helper()
	dirs, _ := filepath.Glob(filepath.Join(load, "*"))
	for _, dir := range dirs {
		record := must(store.Runs.Load(dir))(t)
		for _, p := range record.Paths {
			for _, r := range p.Runs {
				if r.Offered == 0 {
					return true
				}
			}
		}
	}
	return false
}

func TestManifests_Consistent(t *testing.T) {
	load, merge := job(t, "load.yaml").Spec, job(t, "merge.yaml")
	if load.CompletionMode == nil || *load.CompletionMode != batch.IndexedCompletion ||
		*load.Completions != *load.Parallelism {
		t.Errorf("got %+v, want an Indexed Job with full parallelism", load)
	}
	// An untagged image is pulled on every start, and one without a registry comes from Docker
	// Hub.
	image := load.Template.Spec.Containers[0].Image
	if !regexp.MustCompile(`^[^/]*\.[^/]*/.*:`).MatchString(image) {
		t.Errorf("image %s: want a registry and a tag", image)
	}
	if other := merge.Spec.Template.Spec.Containers[0].Image; other != image {
		t.Errorf("the load job uses image %s, the merge job %s", image, other)
	}
	args := load.Template.Spec.Containers[0].Args
	if want := fmt.Sprintf("--shard=job/%d", *load.Completions); !slices.Contains(args, want) {
		t.Errorf("the load job has the arguments %q, want %s among them", args, want)
	}
	var want []string
	for index := range *load.Completions {
		want = append(want, fmt.Sprintf("/results/load/%d", index))
	}
	got := slices.DeleteFunc(arguments(merge), func(arg string) bool { return !strings.HasPrefix(arg, "/results/load/") })
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("directories of the merge job (-want +got):\n%s", diff)
	}
}
