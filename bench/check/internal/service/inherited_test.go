package service

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestDescription_Inherit(t *testing.T) {
	passed := []string{
		"HOME=/home/me", "LC_ALL=C", "GOCACHE=/opt/build", "GOMODCACHE=/opt/modules", "GOFLAGS=-buildvcs=false",
		"JAVA_HOME=/opt/jdk", "PYENV_ROOT=/opt/pyenv", "PIP_INDEX_URL=https://index.example", "https_proxy=proxy:3128",
		"DOCKER_HOST=tcp://docker:2375", "WALLET_ADDRESS=0xabc123", "SHOP_HOST=0.0.0.0", "SHOP_EMPTY=",
		"ASPNETCORE_ENVIRONMENT=Development", "DOTNET_ENVIRONMENT=Development",
	}
	others := []string{
		"WALLET_ADDRESS_2=cache", "wallet_address=cache", "GOOGLE_APPLICATION_CREDENTIALS=/key", "PGHOSTADDR=10.0.0.1",
		"DOCKER_REDIS_URL=redis://cache", "JAVA_TOOL_OPTIONS=-Dredis.host=cache", "SHLVL=2",
	}
	got := Description{PassEnv: []string{"WALLET_ADDRESS", "SHOP_*", "UNSET"}}.inherit(append(others, passed...))
	want := inheritance{passed, strings.Fields(
		"DOCKER_REDIS_URL GOOGLE_APPLICATION_CREDENTIALS JAVA_TOOL_OPTIONS PGHOSTADDR WALLET_ADDRESS_2 wallet_address")}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(want)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// The limit is thousands of times what it takes, so that a busy machine passes.
func TestDeployment_Environ_LongValue(t *testing.T) {
	t.Setenv("FLAGS", strings.Repeat("a=on,b=on,", 2000))
	began := time.Now()
	s := &Deployment{private: t.TempDir(), inherited: Description{PassEnv: []string{"FLAGS"}}.inherit(os.Environ())}
	if !slices.Contains(s.environ(nil, project{}), "FLAGS="+os.Getenv("FLAGS")) || time.Since(began) > 10*time.Second {
		t.Errorf("want the value unchanged and at once; it has taken %v", time.Since(began))
	}
}

func TestDescription_CheckPassEnv(t *testing.T) {
	for _, entry := range []string{"", "TOKEN=secret", "$TOKEN", "A B", "A["} {
		err := Description{PassEnv: []string{entry}}.checkPassEnv()
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want an error without a value", entry, err)
		}
	}
}

func TestDescription_RefuseLiveKeys_OnlyIfPassed(t *testing.T) {
	t.Setenv("STRIPE_KEY", "sk_live_"+strings.Repeat("ab", 15))
	d := Description{Dir: t.TempDir()}
	if err := d.refuseLiveKeys(); err != nil {
		t.Errorf("got %v for a variable that no command gets", err)
	}
	if d.PassEnv = []string{"STRIPE_*"}; d.refuseLiveKeys() == nil {
		t.Error("a live key is passed on")
	}
}
