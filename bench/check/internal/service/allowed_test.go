package service

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/bench/check/internal/fence"
	"lockcost/bench/check/internal/provider"
)

func TestDescription_Allowance(t *testing.T) {
	dir := t.TempDir()
	d := Description{Allow: []string{"localhost:9200", "search.test:443", "[fd00::7]:5672", dir}}
	got, err := d.allowance(inheritance{passed: []string{"DOCKER_HOST=ssh://me@builder"}}.getenv)
	want := allowance{
		hosts: []string{"localhost", "search.test", "fd00::7", "builder"}, ports: []uint16{9200, 443, 5672},
		sockets: []string{dir},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(want)); diff != "" || err != nil {
		t.Errorf("%v; -want +got:\n%s", err, diff)
	}
}

func TestDescription_Allowance_Refused(t *testing.T) {
	const form = "such as localhost:9200"
	for entry, want := range map[string]string{
		"": form, "9200": form, ":9200": form, "search.test": form, "search.test:0": form, "search.test:65536": form,
		"search.test:http": form, "*.test:80": form, "redis://:secret@cache:6379": form, "tmp/app.sock": form,
		"/no/such.sock": "no such file", "stripe.com:443": "cannot allow stripe.com", "pay.example:443": "cannot allow",
	} {
		d := Description{Allow: []string{entry}, Provider: provider.Options{Stubs: []string{"pay.example=http://[::1]:9"}}}
		_, err := d.allowance(inheritance{}.getenv)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", entry, err, want)
		}
	}
}

func TestInheritance_DownloadPorts(t *testing.T) {
	got := inheritance{passed: []string{
		"https_proxy=proxy:3128", "GOPROXY=https://me:6379@modules.test:8443/go|http://[::1]:3000,direct",
		"PIP_EXTRA_INDEX_URL=https://a.test/simple http://b.test:8081/simple", "no_proxy=cache:6379", "CACHE=//cache:6380",
	}}.downloadPorts()
	slices.Sort(got)
	if want := []uint16{22, 80, 443, 3000, 3128, 8081, 8443}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDeployment_FenceNotice(t *testing.T) {
	for _, c := range []struct {
		level    fence.Level
		start    string
		unfenced bool
		want     string
	}{
		{fence.Nothing, "npm start", false, "Only Linux 6.7 or later"},
		{fence.Ports, "npm start", false, "through Unix sockets"},
		{fence.Ports, "docker-compose up", false, "and from containers"},
		{fence.Sockets, "podman compose up", false, "servers from containers"},
		{fence.Sockets, "npm start", true, "With --allow all-ports"},
		{fence.Sockets, "npm start", false, ""},
	} {
		s := &Deployment{Description: Description{Start: c.start}, allowed: allowance{unfenced: c.unfenced}}
		if got := s.fenceNotice(c.level); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestCoveredHost(t *testing.T) {
	for entry, want := range map[string]string{
		"api.stripe.com": "api.stripe.com", "API.Stripe.com.": "api.stripe.com", "stripe.com": "api.stripe.com",
		"pay.example": "pay.example", "ample": "pay.example", "::ffff:10.0.0.7": "10.0.0.7",
		"files.stripe.com": "", "eu.pay.example": "", "search.test": "", "0.0.0.7": "",
	} {
		if got := coveredHost(entry, []string{"api.stripe.com", "pay.example", "10.0.0.7"}); got != want {
			t.Errorf("%s: got %q, want %q", entry, got, want)
		}
	}
}
