package provider

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestGateway_Deliver(t *testing.T) {
	c := newClient(t, Options{Events: []string{"charge.succeeded", "payment_intent.succeeded"}})
	var got []string
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e struct{ Type string }
		_ = json.NewDecoder(r.Body).Decode(&e)
		if got = append(got, e.Type); len(got) == 1 {
			http.Error(w, "busy", http.StatusServiceUnavailable)
		}
	}))
	defer service.Close()
	c.expect(postIntent, confirmed, 200, Charged, "")
	if err := c.Deliver(t.Context(), service.URL, All); err == nil || !strings.Contains(err.Error(), "busy") {
		t.Errorf("got %v, want the service's error", err)
	}
	for _, d := range []Delivery{Pending, Pending, Backward} {
		if err := c.Deliver(t.Context(), service.URL, d); err != nil {
			t.Error(err)
		}
	}
	const charge, intent = "charge.succeeded", "payment_intent.succeeded"
	if want := []string{charge, intent, charge, intent, charge}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
