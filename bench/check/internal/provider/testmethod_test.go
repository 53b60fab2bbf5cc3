package provider

import (
	"slices"
	"strings"
	"testing"
)

func TestGateway_NamesTestMethodsThatItDoesNotSimulate(t *testing.T) {
	for parameter, values := range map[string]string{
		"payment_method": "pm_usBankAccount_processing pm_sepaDebit_failed_at pm_failedDelayed_at " +
			"pm_auBecsDebit_referToCustomer pm_card_riskLevelHighest",
		"payment_method_data[type]":         "sepa_debit oxxo",
		"payment_method_data[card][token]":  "tok_visa_chargeDeclined",
		"payment_method_data[card][number]": "4000000000000002 4000008400001280 4000000000004954 4000582600000045",
	} {
		for value := range strings.FieldsSeq(values) {
			c := newClient(t, Options{})
			c.expect(postIntent, price+"&confirm=true&"+parameter+"="+value, 404, Refused, "does not simulate")
			want := []string{"lockcost does not simulate POST /v1/payment_intents with " + value}
			if got := c.Problems(); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
	c := newClient(t, Options{})
	for _, method := range []string{
		"payment_method=pm_failed_1234", "payment_method=pm_card_createDispute&metadata[card]=pm_card_riskLevelHighest",
		"payment_method_data[type]=card&payment_method_data[card][number]=4242424242424242",
	} {
		c.expect(postIntent, price+"&confirm=true&"+method, 200, Charged, succeeded)
	}
}
