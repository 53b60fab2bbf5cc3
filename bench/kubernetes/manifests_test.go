package kubernetes

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// enumValues maps each Kubernetes enum type to its values. They are parsed from the
// source, because the schemas in the Go modules lack them and the API server's validation
// takes minutes to build.
func enumValues(t *testing.T) map[string][]string {
	t.Helper()
	enumerated := map[string][]string{}
	for _, path := range []string{reflect.TypeFor[core.Pod]().PkgPath(), reflect.TypeFor[batch.Job]().PkgPath()} {
		source, err := build.Import(path, ".", build.FindOnly)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(source.Dir, "types.go"), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		constants := constantsByType(file)
		for _, declared := range file.Decls {
			group, ok := declared.(*ast.GenDecl)
			if !ok || group.Tok != token.TYPE || !strings.Contains(group.Doc.Text(), "+enum") {
				continue
			}
			name := group.Specs[0].(*ast.TypeSpec).Name.Name
			enumerated[path+"."+name] = constants[name]
		}
	}
	return enumerated
}

// constantsByType returns a file's string constants by type name.
func constantsByType(file *ast.File) map[string][]string {
	constants := map[string][]string{}
	ast.Inspect(file, func(n ast.Node) bool {
		if constant, ok := n.(*ast.ValueSpec); ok && len(constant.Values) == 1 {
			name, named := constant.Type.(*ast.Ident)
			value, literal := constant.Values[0].(*ast.BasicLit)
			if named && literal && value.Kind == token.STRING {
				text, _ := strconv.Unquote(value.Value)
				constants[name.Name] = append(constants[name.Name], text)
			}
		}
		return true
	})
	return constants
}

// violations lists missing required fields and invalid enum values, which decoding
// accepts.
func violations(object reflect.Value, path string, values map[string][]string) []string {
	var found []string
	switch object.Kind() {
	case reflect.Pointer:
		if !object.IsNil() {
			return violations(object.Elem(), path, values)
		}
	case reflect.Slice:
		for i := range object.Len() {
			found = append(found, violations(object.Index(i), fmt.Sprintf("%s[%d]", path, i), values)...)
		}
	case reflect.Struct:
		for i := range object.NumField() {
			name, options, _ := strings.Cut(object.Type().Field(i).Tag.Get("json"), ",")
			inside := strings.TrimSuffix(path+"."+name, ".") // embedded structs are inlined
			// Optional fields are tagged omitempty.
			if name != "" && object.Field(i).IsZero() && !strings.Contains(options, "omit") {
				found = append(found, inside+" is missing")
			}
			found = append(found, violations(object.Field(i), inside, values)...)
		}
	case reflect.String:
		allowed := values[object.Type().PkgPath()+"."+object.Type().Name()]
		if allowed != nil && object.String() != "" && !slices.Contains(allowed, object.String()) {
			found = append(found, fmt.Sprintf("%s is %q, not one of %q", path, object, allowed))
		}
	}
	return found
}

// validate checks a manifest against the Kubernetes API types. The API server enforces
// further rules.
func validate(manifest []byte, values map[string][]string) error {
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
		for _, violation := range violations(reflect.ValueOf(object), kind.Kind, values) {
			errs = append(errs, errors.New(violation))
		}
	}
	return errors.Join(errs...)
}

func TestManifests_Valid(t *testing.T) {
	values := enumValues(t)
	for _, name := range []string{"load.yaml", "merge.yaml"} {
		if err := validate(read(t, name), values); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestValidate_InvalidManifests(t *testing.T) {
	values, manifest := enumValues(t), string(read(t, "load.yaml"))
	for _, c := range []struct{ old, new, want string }{
		{"- topologyKey: kubernetes.io/hostname\n            labelSelector:", "- labelSelector:", "topologyKey is missing"},
		{"- name: lockcost\n        image:", "- image:", "Job.spec.template.spec.containers[0].name is missing"},
		{"ReadWriteMany", "ReadWriteMost", `PersistentVolumeClaim.spec.accessModes[0] is "ReadWriteMost"`},
		{"Indexed", "Numbered", `Job.spec.completionMode is "Numbered"`},
		{"parallelism:", "parallel:", `unknown field "parallel"`},
	} {
		err := validate([]byte(strings.Replace(manifest, c.old, c.new, 1)), values)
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
