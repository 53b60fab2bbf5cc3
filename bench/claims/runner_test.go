package claims

import (
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/results"
)

// A result names its own server version, even if another was recorded in between.
func TestRunner_RepeatedServerVersion(t *testing.T) {
	envtest.Long(t)
	_, err := process.Provider{}.RedisServers()
	processtest.SkipIfMissing(t, err)
	l := &runner{record: &results.Claims{}, watch: func(string) {}}
	wait, name := withStack(env.Spec{Replicas: 1}, measureOtherConnection), withStack(env.Spec{}, monitorHostname)
	if _, err := wait(t.Context(), l); err != nil {
		t.Fatal(err)
	}
	own := l.servers[0]
	l.recordServers(results.Environment{Servers: []results.Server{{Name: "primary", Kind: "Valkey", Version: "99.0.0"}}})
	waited, err := wait(t.Context(), l)
	if err != nil {
		t.Fatal(err)
	}
	named, err := name(t.Context(), l)
	if err != nil {
		t.Fatal(err)
	}
	if waited[0].Server != own || named[0].Server != own {
		t.Errorf("want server %s, got %s and %s", own, waited[0].Server, named[0].Server)
	}
}
