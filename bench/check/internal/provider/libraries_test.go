package provider

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockcost/bench/check/internal/httpsproxy"
	"lockcost/env"
	"lockcost/env/envtest"
)

const examplesDir = "../../examples"

// built returns the name of a file that make check-deps has made.
func built(t *testing.T, name string) string {
	t.Helper()
	envtest.Long(t)
	if _, err := os.Stat(name); err != nil {
		envtest.Missing(t, name+" is not built: run make check-deps")
	}
	return name
}

// failOnCall is an httpsproxy.Reporter for which every failed call is an error.
type failOnCall struct{ t *testing.T }

func (f failOnCall) Refused(host string) { f.t.Errorf("a call to %s was refused", host) }
func (f failOnCall) Distrusted(host string) {
	f.t.Errorf("the certificate of %s was not trusted", host)
}

// Each program in testdata makes the same calls with one of Stripe's libraries, and has no setting but its key. With
// two arguments, it verifies a webhook instead.
func TestGateway_StripeLibraries(t *testing.T) {
	for name, command := range map[string]func(*testing.T) []string{
		"go": func(t *testing.T) []string { return []string{built(t, "testdata/bin/pay")} },
		"node": func(t *testing.T) []string {
			built(t, "testdata/node_modules/stripe")
			return []string{"node", "testdata/pay.cjs"}
		},
		"python": func(t *testing.T) []string {
			return []string{built(t, examplesDir+"/python/.venv/bin/python"), "testdata/pay.py"}
		},
		"java": func(t *testing.T) []string { return []string{"java", "-cp", javaLibraries(t), "testdata/Pay.java"} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			program, c := command(t), newClient(t, Options{Events: []string{"payment_intent.succeeded"}})
			var mu sync.Mutex
			variables := startProxy(t, c.Gateway, func(r *Reply) {
				mu.Lock()
				defer mu.Unlock()
				c.money = c.money.Plus(r.Money)
			})
			expect := func(want string, args ...string) {
				cmd := exec.CommandContext(t.Context(), program[0], slices.Concat(program[1:], args)...)
				var stderr bytes.Buffer
				cmd.Env, cmd.Stderr = env.WithVariables(os.Environ(), variables), &stderr
				if got, err := cmd.Output(); err != nil || strings.Join(strings.Fields(string(got)), " ") != want {
					t.Errorf("got %q and %v, want %q\n%s", got, err, want, &stderr)
				}
			}
			expect("card_declined requires_capture succeeded payment_intent_unexpected_state 30 30 1")
			mu.Lock()
			defer mu.Unlock()
			c.expectMoney(70, 0)

			service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				expect("payment_intent.succeeded 100", string(body), r.Header.Get("Stripe-Signature"))
			}))
			defer service.Close()
			if events := c.Events(All); len(events) != 1 || c.Deliver(t.Context(), service.URL, All) != nil {
				t.Errorf("got the events %q, want one that is delivered", events)
			}
		})
	}
}

// startProxy returns the environment variables with which a program reaches the Gateway at Stripe's address.
func startProxy(t *testing.T, g *Gateway, replied func(*Reply)) map[string]string {
	t.Helper()
	authority, err := httpsproxy.NewAuthority(t.TempDir(), g.options.Hosts())
	if err != nil {
		t.Fatal(err)
	}
	proxy, err := httpsproxy.Start(authority, http.HandlerFunc(func(w http.ResponseWriter, raw *http.Request) {
		if r, err := ReadRequest(raw); err == nil {
			reply := g.Serve(r, NoFault)
			replied(reply)
			reply.Send(w)
		}
	}), failOnCall{t})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)
	return proxy.Variables(os.Getenv)
}

// javaLibraries returns a class path with Stripe's library, which it takes from the Spring example.
func javaLibraries(t *testing.T) string {
	t.Helper()
	jar, err := zip.OpenReader(built(t, examplesDir+"/spring/target/shop.jar"))
	if err != nil {
		t.Fatal(err)
	}
	defer jar.Close()
	dir := t.TempDir()
	libraries, _ := fs.Sub(jar, "BOOT-INF/lib") // the name is valid
	if err := os.CopyFS(dir, libraries); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "*")
}

func TestGateway_MatchesOpenAPI(t *testing.T) {
	validate := exec.CommandContext(t.Context(), built(t, "testdata/bin/validate"))
	var exchanges []exchange
	for _, scenario := range scenarios {
		c := newClient(t, Options{})
		scenario(c)
		exchanges = append(exchanges, c.exchanges...)
	}
	for _, route := range routes {
		if !slices.ContainsFunc(exchanges, func(e exchange) bool {
			matches, _ := path.Match(route.path, e.Path)
			return matches && e.Method == route.method && e.Status == http.StatusOK
		}) {
			t.Errorf("no scenario calls %s %s", route.method, route.path)
		}
	}
	exchanges = slices.DeleteFunc(exchanges, func(e exchange) bool { return strings.HasPrefix(e.Path, "/browser/") })
	input, _ := json.Marshal(exchanges)
	validate.Stdin = bytes.NewReader(input)
	if output, err := validate.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, output)
	}
}
