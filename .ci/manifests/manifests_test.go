// Package manifests checks the files in bench/kubernetes against the Kubernetes API. It is a module of its own, so that
// lockcost does not depend on that large API. make lint runs it.
package manifests

import (
	"fmt"
	"os"
	"slices"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// read decodes a manifest, and fails if it has a field that the Kubernetes API does not.
func read[T any](t *testing.T, name string) (object T) {
	t.Helper()
	text, err := os.ReadFile("../../bench/kubernetes/" + name)
	if err == nil {
		err = yaml.UnmarshalStrict(text, &object)
	}
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return object
}

func is(value *bool, want bool) bool { return value != nil && *value == want }

// The rules are those of https://kubernetes.io/docs/concepts/security/pod-security-standards/#restricted, and what
// clusters commonly require besides.
func TestManifests_Restricted(t *testing.T) {
	claim := read[core.PersistentVolumeClaim](t, "volume.yaml")
	for name, pod := range map[string]core.PodSpec{
		"job.yaml":  read[batch.Job](t, "job.yaml").Spec.Template.Spec,
		"copy.yaml": read[core.Pod](t, "copy.yaml").Spec,
	} {
		if len(pod.Containers) != 1 || len(pod.InitContainers) != 0 || len(pod.Volumes) != 1 {
			t.Fatalf("%s: want one container and one volume", name)
		}
		c, volume := pod.Containers[0], pod.Volumes[0].PersistentVolumeClaim
		s, capabilities := c.SecurityContext, c.SecurityContext.Capabilities
		for rule, ok := range map[string]bool{
			"no root":                      is(pod.SecurityContext.RunAsNonRoot, true) && *pod.SecurityContext.RunAsUser != 0,
			"the default seccomp profile":  pod.SecurityContext.SeccompProfile.Type == core.SeccompProfileTypeRuntimeDefault,
			"no privilege escalation":      is(s.AllowPrivilegeEscalation, false) && s.Privileged == nil,
			"no capabilities":              slices.Contains(capabilities.Drop, "ALL") && capabilities.Add == nil,
			"a read-only root file system": is(s.ReadOnlyRootFilesystem, true),
			"no namespace of the host":     !pod.HostNetwork && !pod.HostPID && !pod.HostIPC,
			"no token for the API":         is(pod.AutomountServiceAccountToken, false),
			"only the volume of results":   volume != nil && volume.ClaimName == claim.Name,
			"requests for CPU and memory":  !c.Resources.Requests.Cpu().IsZero() && !c.Resources.Requests.Memory().IsZero(),
			"no values in variables":       !slices.ContainsFunc(c.Env, func(v core.EnvVar) bool { return v.Value != "" }),
		} {
			if !ok {
				t.Errorf("%s: want %s", name, rule)
			}
		}
	}
}

func TestJob_StartsAllDriversOnce(t *testing.T) {
	job := read[batch.Job](t, "job.yaml").Spec
	if *job.CompletionMode != batch.IndexedCompletion || *job.Completions != *job.Parallelism ||
		*job.BackoffLimitPerIndex != 0 {
		t.Errorf("got %+v, want an Indexed Job with full parallelism and no restarts", job)
	}
	args := job.Template.Spec.Containers[0].Args
	if want := fmt.Sprintf("--driver=job/%d", *job.Completions); !slices.Contains(args, want) {
		t.Errorf("got the arguments %q, want %s among them", args, want)
	}
}
