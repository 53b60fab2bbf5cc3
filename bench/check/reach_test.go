package check

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/bench/check/report"
	"lockcost/env/envtest"
)

// The service gets no request, so nothing could call these hosts even if they were allowed.
func TestRun_ProviderCannotBeAllowed(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, host := range []string{"pay.example", "stripe.com"} {
		p := shop(t, "other-provider", "repeat")
		p.Setup += "\necho NO_PROXY=" + host + " >> $LOCKCOST_ENV_FILE"
		p.Request, p.Timeout = "false", 5*time.Second
		_, err := run(t.Context(), t, p, silent)
		if failed, ok := errors.AsType[*OutputError](err); !ok || !failed.Usage ||
			!strings.Contains(failed.Message, "cannot allow "+host) {
			t.Errorf("%s: got %v, want it refused as wrong usage", host, err)
		}
	}
}

// otherHost starts a provider that speaks plain HTTP. It listens on an address of this machine that is not a loopback
// address, and so counts as another host.
func otherHost(t *testing.T) (address string, calls *atomic.Int64) {
	t.Helper()
	addresses, _ := net.InterfaceAddrs()
	for _, a := range addresses {
		ip, _, _ := net.ParseCIDR(a.String())
		if ip.To4() == nil || !ip.IsGlobalUnicast() {
			continue
		}
		listener, err := net.Listen("tcp", ip.String()+":0")
		if err != nil {
			t.Fatal(err)
		}
		calls = new(atomic.Int64)
		server := &httptest.Server{Listener: listener, Config: &http.Server{
			Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if calls.Add(1) == 1 {
					time.Sleep(4 * time.Second) // so that lockcost sees the connection even on a busy machine
				}
				w.Header().Set("Connection", "close")
				_, _ = io.WriteString(w, "{}")
			}),
		}}
		server.Start()
		t.Cleanup(server.Close)
		return listener.Addr().String(), calls
	}
	envtest.Missing(t, "this test needs an address besides loopback")
	return "", nil
}

func TestRun_PlainHTTP(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	t.Run("refused", func(t *testing.T) {
		t.Parallel()
		address, calls := otherHost(t)
		p := shop(t, "", "repeat")
		p.Start, p.Timeout = "PROVIDER=http://"+address+" "+p.Start, 5*time.Second
		_, err := run(t.Context(), t, p, silent)
		if err == nil || !strings.Contains(err.Error(), "were refused") || calls.Load() > 0 {
			t.Errorf("got %v after %d calls to the host, want all of them refused", err, calls.Load())
		}
	})
	t.Run("stubbed", func(t *testing.T) {
		t.Parallel()
		p := shop(t, "other-provider key", "repeat")
		p.Start = "PROVIDER=http://pay.example " + p.Start
		if result, err := run(t.Context(), t, p, silent); err != nil || result.Serial[1].Paid != 1 || result.NoPayment {
			t.Errorf("got %+v and %v, want the payment counted", result, err)
		}
	})
	t.Run("allowed", func(t *testing.T) {
		t.Parallel()
		address, calls := otherHost(t)
		host, _, _ := net.SplitHostPort(address)
		p := shop(t, "", "repeat")
		p.Setup += "; echo NO_PROXY=" + host + " >> $LOCKCOST_ENV_FILE"
		p.Start = "PROVIDER=http://" + address + " " + p.Start
		var output strings.Builder
		_ = report.WriteMarkdown(&output, expect(t, p), nil)
		if heading, _, _ := strings.Cut(output.String(), "\n"); !strings.Contains(heading, "no payment was seen") ||
			calls.Load() == 0 {
			t.Errorf("got %q after %d calls to the host, want it to say that no payment was seen", heading, calls.Load())
		}
	})
}

func TestRun_Bypass(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, traits := range []string{"server", "job"} {
		t.Run(traits, func(t *testing.T) {
			t.Parallel()
			address, _ := otherHost(t)
			p := shop(t, traits, "race")
			command := map[string]*string{"server": &p.Start, "job": &p.Request}[traits]
			*command = "HTTP_PROXY= http_proxy= PROVIDER=http://" + address + " " + *command
			result, err := run(t.Context(), t, p, silent)
			if failed, ok := errors.AsType[*OutputError](err); !ok || !strings.Contains(failed.Message, address) {
				t.Fatalf("got %v, want an error that names %s", err, address)
			}
			if len(result.Checks) > 0 || !slices.Equal(result.DirectCalls, []string{address}) {
				t.Errorf("got %+v, want the direct call and no fault", result)
			}
		})
	}
}
