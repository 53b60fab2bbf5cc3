package httpsproxy

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"testing"
)

// reports is a Reporter.
type reports chan string

func (r reports) Refused(host string)    { r <- "refused " + host }
func (r reports) Distrusted(host string) { r <- "distrusted " + host }

func TestServer(t *testing.T) {
	authority, err := NewAuthority(t.TempDir(), []string{"pay.example"})
	if err != nil {
		t.Fatal(err)
	}
	reported := make(reports, 1)
	s, err := Start(authority, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Host)
	}), reported)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	outside := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the proxy has forwarded a call")
	}))
	defer outside.Close()

	proxy, _ := url.Parse(s.Variables()["HTTPS_PROXY"])
	certificate, _ := os.ReadFile(s.Variables()["SSL_CERT_FILE"])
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
