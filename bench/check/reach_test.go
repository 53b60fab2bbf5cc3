package check

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/bench/check/report"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// Each command tries to write to the servers whose addresses the shell exports.
func TestRun_InheritedAddresses(t *testing.T) {
	envtest.Long(t)
	staging := processtest.Start(t, env.Spec{Ledger: true})
	t.Setenv("JOBS", "redis://"+staging.Redis.Primary)
	t.Setenv("REDLOCK_NODES", staging.Redis.Primary)
	t.Setenv("SHOP", staging.Ledger)
	t.Setenv("GOPROXY", "https://modules.example")
	p := shop(t, "reconciles", "repeat")
	commands, tried := []*string{&p.Setup, &p.Start, &p.Create, &p.Request, &p.Reconcile, &p.State}, t.TempDir()
	for i, command := range commands {
		*command = fmt.Sprintf(`if [ ! -e %s/%d ]; then ./shop strays "${JOBS#*//}" "$REDLOCK_NODES" "$SHOP" && `+
			`[ $GOPROXY = https://modules.example ] && touch %[1]s/%[2]d; fi; %s`, tried, i, *command)
	}
	var notices []string
	if _, err := run(t.Context(), t, p, func(p experiment.Progress) {
		if p.Notice != "" {
			notices = append(notices, p.Notice)
		}
	}); err != nil {
		t.Fatalf("%v: %#v", err, err)
	}
	if files, _ := os.ReadDir(tried); len(files) != len(commands) {
		t.Errorf("only the commands %v have tried it, with $GOPROXY unchanged", files)
	}
	if envtest.HasKey(t, staging, staging.Redis.Primary, "stray") {
		t.Error("a command has written to the Redis of the shell")
	}
	schema, err := readSchema(t.Context(), staging.Ledger)
	if err != nil || strings.Contains(fmt.Sprint(schema), "stray") {
		t.Errorf("got %v and %v, want no table in the database of the shell", schema, err)
	}
	if len(notices) != 1 || strings.Contains(notices[0], "127.0.0.1") || strings.Contains(notices[0], "GOPROXY") ||
		slices.ContainsFunc([]string{"$JOBS", "$REDLOCK_NODES", "$SHOP"}, func(name string) bool {
			return !strings.Contains(notices[0], name)
		}) {
		t.Errorf("got %q, want one notice with the three names and no value", notices)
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
