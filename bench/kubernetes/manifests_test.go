package kubernetes

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// violations lists missing required fields, which decoding accepts.
func violations(object reflect.Value, path string) []string {
	var found []string
	switch object.Kind() {
	case reflect.Pointer:
		if !object.IsNil() {
			return violations(object.Elem(), path)
		}
	case reflect.Slice:
		for i := range object.Len() {
			found = append(found, violations(object.Index(i), fmt.Sprintf("%s[%d]", path, i))...)
		}
	case reflect.Struct:
		for i := range object.NumField() {
			name, options, _ := strings.Cut(object.Type().Field(i).Tag.Get("json"), ",")
			inside := strings.TrimSuffix(path+"."+name, ".") // embedded structs are inlined
			// Optional fields are tagged omitempty.
			if name != "" && object.Field(i).IsZero() && !strings.Contains(options, "omit") {
				found = append(found, inside+" is missing")
			}
			found = append(found, violations(object.Field(i), inside)...)
		}
	}
	return found
}

// validate checks a manifest against the Kubernetes API types. The API server enforces
// further rules.
func validate(manifest []byte) error {
	var errs []error
	for document := range bytes.SplitSeq(manifest, []byte("\n---\n")) {
		var kind struct{ APIVersion, Kind string }
		if err := yaml.Unmarshal(document, &kind); err != nil {
			return err
		}
		var object any
		switch kind.APIVersion + " " + kind.Kind {
		case "batch/v1 Job":
			object = &batch.Job{}
		case "v1 PersistentVolumeClaim":
			object = &core.PersistentVolumeClaim{}
		default:
			return fmt.Errorf("unexpected kind %s %s", kind.APIVersion, kind.Kind)
		}
		errs = append(errs, yaml.UnmarshalStrict(document, object))
		for _, violation := range violations(reflect.ValueOf(object), kind.Kind) {
			errs = append(errs, errors.New(violation))
		}
	}
	return errors.Join(errs...)
}

func TestManifests_Valid(t *testing.T) {
	for _, name := range []string{"load.yaml", "merge.yaml"} {
		if err := validate(read(t, name)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestValidate_InvalidManifests(t *testing.T) {
	manifest := string(read(t, "load.yaml"))
	for _, c := range []struct{ old, new, want string }{
		{"- topologyKey: kubernetes.io/hostname\n            labelSelector:", "- labelSelector:", "topologyKey is missing"},
		{"- name: lockcost\n        image:", "- image:", "Job.spec.template.spec.containers[0].name is missing"},
		{"parallelism:", "parallel:", `unknown field "parallel"`},
	} {
		err := validate([]byte(strings.Replace(manifest, c.old, c.new, 1)))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q instead of %q: got %v, want %s", c.new, c.old, err, c.want)
		}
	}
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
