package httpsproxy

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
)

// reports is a Reporter.
type reports chan string

func (r reports) Refused(host string)    { r <- "refused " + host }
func (r reports) Distrusted(host string) { r <- "distrusted " + host }

// start returns a server that answers the calls to pay.example with that name.
func start(t *testing.T, reporter Reporter) *Server {
	t.Helper()
	authority, err := NewAuthority(t.TempDir(), []string{"pay.example"})
	if err != nil {
		t.Fatal(err)
	}
	s, err := Start(authority, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Host)
	}), reporter)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func TestServer(t *testing.T) {
	reported := make(reports, 1)
	s := start(t, reported)
	outside := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the proxy has forwarded a call")
	}))
	defer outside.Close()

	proxy, _ := url.Parse(s.Variables(os.Getenv)["HTTPS_PROXY"])
	certificate, _ := os.ReadFile(s.Variables(os.Getenv)["SSL_CERT_FILE"])
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(certificate)
	for _, test := range []struct {
		url    string
		roots  *x509.CertPool
		report string
	}{
		{"https://pay.example/v1", trusted, ""},
		{"https://pay.example/v1", x509.NewCertPool(), "distrusted pay.example"},
		{"https://mail.example/v1", trusted, "refused mail.example"},
		{"https://" + outside.Listener.Addr().String(), trusted, "refused 127.0.0.1"},
		{outside.URL, trusted, "refused 127.0.0.1"},
	} {
		client := http.Client{Transport: &http.Transport{
			Proxy: http.ProxyURL(proxy), TLSClientConfig: &tls.Config{RootCAs: test.roots}, DisableKeepAlives: true,
		}}
		var body []byte
		if response, err := client.Get(test.url); err == nil {
			body, _ = io.ReadAll(response.Body)
			_ = response.Body.Close()
		}
		if answered := string(body) == "pay.example"; answered != (test.report == "") {
			t.Fatalf("%s: got the reply %q", test.url, body)
		}
		if test.report != "" {
			if got := <-reported; got != test.report {
				t.Errorf("%s: got %q, want %q", test.url, got, test.report)
			}
		}
	}
}

// Stripe's libraries for these languages are not in Debian, so the programs in testdata connect as they do.
func TestServer_Preloads(t *testing.T) {
	envtest.Long(t)
	for language, program := range map[string]string{"ruby": "testdata/call.rb", "php": "testdata/call.php"} {
		t.Run(language, func(t *testing.T) {
			if _, err := exec.LookPath(language); err != nil {
				envtest.Missing(t, language+" is not installed: run make check-deps")
			}
			cmd := exec.CommandContext(t.Context(), language, program)
			cmd.Env = env.WithVariables(os.Environ(), start(t, make(reports, 1)).Variables(os.Getenv))
			if output, err := cmd.CombinedOutput(); err != nil || string(output) != "pay.example" {
				t.Errorf("got %q and %v, want the reply of the proxy", output, err)
			}
		})
	}
}

// Each client gets the URL as its last argument. Most of them ignore HTTP_PROXY.
func TestServer_PlainHTTP(t *testing.T) {
	envtest.Long(t)
	for name, command := range map[string][]string{
		"curl":       {"curl", "-s"},
		"java":       {"java", "testdata/Get.java"},
		"node http":  {"node", "-e", `require("http").get(process.argv[1], (r) => r.pipe(process.stdout))`},
		"node fetch": {"node", "-e", `fetch(process.argv[1]).then((r) => r.text()).then(console.log)`},
		"php":        {"php", "-r", `curl_exec(curl_init($argv[1]));`},
		"ruby":       {"ruby", "-e", `require "net/http"; print Net::HTTP.new(ARGV[0][7..], 80, nil).get("/").body`},
		"python": {"python3", "-c", `import http.client, sys; c = http.client.HTTPConnection(sys.argv[1][7:]); ` +
			`c.request("GET", "/"); print(c.getresponse().read().decode())`},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath(command[0]); err != nil {
				envtest.Missing(t, command[0]+" is not installed: run make check-deps")
			}
			reported := make(reports, 1)
			variables := start(t, reported).Variables(os.Getenv, "exempt.example")
			get := func(url string) string {
				cmd := exec.CommandContext(t.Context(), command[0], append(command[1:], url)...)
				cmd.Env = env.WithVariables(os.Environ(), variables)
				output, _ := cmd.Output() // some clients fail after a refusal
				return strings.TrimSpace(string(output))
			}
			if got := get("http://pay.example"); got != "pay.example" {
				t.Errorf("got %q, want the reply of the proxy", got)
			}
			if got := get("http://mail.example"); len(reported) == 0 || <-reported != "refused mail.example" {
				t.Errorf("got %q, want a refusal", got)
			}
		})
	}
}
