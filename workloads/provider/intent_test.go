package provider

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
)

func mustCreate(t *testing.T, c *Client, order int64, key string) string {
	t.Helper()
	intent, err := c.CreateIntent(t.Context(), order, key)
	if err != nil {
		t.Fatal(err)
	}
	return intent
}

func TestIntent_OutlivesItsKey(t *testing.T) {
	p, c := start(t, Options{KeyTTL: time.Nanosecond})
	intent := mustCreate(t, c, 1, "k")
	if again := mustCreate(t, c, 1, "k"); again == intent {
		t.Errorf("got %s again after its key has expired", again)
	}
	checkLog(t, p, nil)
	for range 2 {
		if err := c.Confirm(t.Context(), intent, 0); err != nil {
			t.Fatal(err)
		}
	}
	checkLog(t, p, map[int64]int64{1: 1})
}

func TestIntent_SecondConfirmationIsRefusedButPaid(t *testing.T) {
	p, c := start(t, Options{})
	intent := mustCreate(t, c, 1, "k")
	if err := c.Confirm(t.Context(), intent, 0); err != nil {
		t.Fatal(err)
	}
	body, err := c.call(t.Context(), http.MethodPost, "/intents/"+intent+"/confirm?latency=0s", "")
	if !strings.Contains(fmt.Sprint(err), "400") || !strings.Contains(string(body), `"status":"succeeded"`) {
		t.Errorf("got %s, %v; want 400 with an intent that has succeeded", body, err)
	}
	if err := c.Confirm(t.Context(), intent, 0); err != nil {
		t.Errorf("got %v, want the intent to count as paid", err)
	}
	checkLog(t, p, map[int64]int64{1: 1})
}

func TestIntent_LostConfirmationAsksForTheStatus(t *testing.T) {
	for _, arrives := range []bool{true, false} {
		handler := newHandler(0)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasSuffix(r.URL.Path, "/confirm") {
				handler.ServeHTTP(w, r)
				return
			}
			if arrives {
				handler.ServeHTTP(httptest.NewRecorder(), r)
			}
			panic(http.ErrAbortHandler)
		}))
		server.Config.Protocols = protocols()
		server.Start()
		t.Cleanup(server.Close)
		c := NewClient(server.Listener.Addr().String())
		t.Cleanup(c.Close)
		if err := c.Confirm(t.Context(), mustCreate(t, c, 1, "k"), 0); (err == nil) != arrives {
			t.Errorf("the confirmation arrived: %v; got the error %v", arrives, err)
		}
	}
}

func TestIntent_Refusals(t *testing.T) {
	p, c := start(t, Options{})
	intent := mustCreate(t, c, 1, "k")
	if again := mustCreate(t, c, 1, "k"); again != intent {
		t.Errorf("got %s and %s for one key", intent, again)
	}
	if _, err := c.CreateIntent(t.Context(), 2, "k"); err == nil {
		t.Error("the key was accepted for another order")
	}
	if c.Confirm(t.Context(), "pi_unknown", 0) == nil {
		t.Error("an unknown intent was confirmed")
	}
	go func() { _ = c.Confirm(t.Context(), intent, time.Hour) }()
	envtest.Eventually(t, "the payment begins", func() error {
		if got, err := p.Payments(t.Context(), 1, 1); got[1] != 1 {
			return fmt.Errorf("got %v: %w", got, err)
		}
		return nil
	})
	if err := c.Confirm(t.Context(), intent, 0); !errors.Is(err, ErrInProgress) {
		t.Errorf("got %v, want ErrInProgress", err)
	}
}
