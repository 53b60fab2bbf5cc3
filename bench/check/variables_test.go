package check

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockcost/bench/internal/experiment"
	"lockcost/env/envtest"
)

// Each command writes down its environment.
func TestRun_InheritedVariables(t *testing.T) {
	envtest.Long(t)
	p := shop(t, "reconciles postgres", "repeat")
	p.PassEnv = []string{"QUARKUS_*", "STRIPE_API_HOST", "WALLET_ADDRESS", "PGAPPNAME", "NODE_OPTIONS", "LOCKCOST_REDIS"}
	passed := []string{
		"QUARKUS_HTTP_HOST=0.0.0.0", "STRIPE_API_HOST=api.stripe.com", "WALLET_ADDRESS=0xabc123", "PGAPPNAME=shop",
		"GOPROXY=https://modules.example",
	}
	leftOut := []string{
		"JOBS=redis://staging", "CACHE_URL=/run/staging", "LOCK_KEY=staging:6379", "PGSERVICE=staging",
		"JAVA_TOOL_OPTIONS=-Dlocks=staging",
	}
	alsoOurs := []string{"NODE_OPTIONS=--no-warnings", "LOCKCOST_REDIS=staging"}
	for _, variable := range slices.Concat(passed, leftOut, alsoOurs) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	commands, dir := map[string]*string{
		"setup": &p.Setup, "start": &p.Start, "create": &p.Create, "request": &p.Request, "reconcile": &p.Reconcile,
		"state": &p.State,
	}, t.TempDir()
	for name, command := range commands {
		*command = fmt.Sprintf("env >>%s/%s; %s", dir, name, *command)
	}
	var notices []string
	if _, err := run(t.Context(), t, p, func(p experiment.Progress) {
		if strings.Contains(p.Notice, "--pass-env") {
			notices = append(notices, p.Notice)
		}
	}); err != nil {
		t.Fatalf("%v: %#v", err, err)
	}

	for name := range commands {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		environ := "\n" + string(data)
		for _, variable := range passed {
			if !strings.Contains(environ, "\n"+variable+"\n") {
				t.Errorf("%s lacks %s", name, variable)
			}
		}
		for _, variable := range append(leftOut, "LOCKCOST_REDIS=staging") {
			if _, value, _ := strings.Cut(variable, "="); strings.Contains(environ, "="+value) {
				t.Errorf("%s has got %s", name, variable)
			}
		}
		if !strings.Contains(environ, "--no-warnings") {
			t.Errorf("%s lacks the shell's NODE_OPTIONS", name)
		}
	}
	if len(notices) != 1 || strings.Contains(notices[0], "staging") {
		t.Fatalf("got %q, want one notice without a value", notices)
	}
	named := strings.FieldsFunc(notices[0], func(r rune) bool { return strings.ContainsRune(" ,.", r) })
	for _, variable := range slices.Concat(passed, leftOut) {
		if name, _, _ := strings.Cut(variable, "="); slices.Contains(named, name) != slices.Contains(leftOut, variable) {
			t.Errorf("the notice is wrong about %s: %s", name, notices[0])
		}
	}
}

// A command that fails may lack a variable.
func TestRun_FailureNamesLeftOutVariables(t *testing.T) {
	envtest.Long(t)
	setup, start := shop(t, ""), shop(t, "")
	setup.Setup, start.Start = `[ "$FLAGS" ]`, `[ "$FLAGS" ] && ./shop`
	t.Setenv("FLAGS", "a=on")
	for _, p := range []Plan{setup, start} {
		var notice string
		_, err := run(t.Context(), t, p, func(now experiment.Progress) {
			notice = cmp.Or(notice, now.Notice)
		})
		failed, ok := errors.AsType[*OutputError](err)
		if !ok || !strings.Contains(notice, "FLAGS") || !strings.HasSuffix(failed.Output, notice) {
			t.Errorf("got %#v, want an error that repeats the notice %q", failed, notice)
		}
	}
}
