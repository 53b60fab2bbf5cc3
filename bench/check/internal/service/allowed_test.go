package service

import "testing"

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
