package provider

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Stripe's test methods that do not simply succeed; see https://docs.stripe.com/testing. Every other ID does.
var (
	declinedCard   = regexp.MustCompile(`(?i)chargeDeclined|chargeCustomerFail|radarBlock|RequiredProcessingError`)
	challengedCard = regexp.MustCompile(`(?i)authenticationRequired|threeDSecure2?Required`)
	// unattachableCard is declined as soon as it is attached to a customer.
	unattachableCard = regexp.MustCompile(`^pm_card_(visa_)?chargeDeclined`)
	// unsimulatedMethod is a bank debit, which is processing at first, or a card whose fate depends on Radar's settings.
	unsimulatedMethod = regexp.MustCompile(`^pm_(usBankAccount|nzBankAccount|(sepa|bacs|auBecs|acss)Debit)|` +
		`^pm_(success|failed|disputed|exceedsWeekly|insufficientFunds)[A-Za-z]*_[a-z]{2}$|` +
		`^(pm_card|tok)_(riskLevelHighest|highFraudDisputeScore|highEfwScore|radarDynamicRiskThreshold|` +
		`freeTrialAbuseBlock|adaptive3dsChallenge|cvcCheckFail|avsZipFail|avsFail)`)
	// failingNumbers are the numbers of the cards that are declined, need 3-D Secure, or depend on Radar.
	failingNumbers = strings.Fields(`4000000000000002 4000000000009995 4000000000009987 4000000000009979 4000000000000069
		4000000000000127 4000000000000119 4242424242424241 4000000000006975 4000000000000341 4100000000000019
		4000002500003155 4000002760003184 4000003800000446 4000008260003178 4000000000003220 4000008400001629
		4000008400000027 4000008400001280 4000000032200000 4000582600000094 4000582600000045 4000582600000102
		4000582600000110 4000000000004954 4000008400000407 4000008400000159 4000008400001017 4001858821843804
		4000008405600003 4000000000000101 4000000000000036 4000058400307872 4000058400306072 4000000000000010`)
)

// cardFault returns Decline, Challenge or NoFault. A test card has its fault even if the call has none.
func cardFault(r *Request, card string) Fault {
	switch {
	case r.fault == Decline || declinedCard.MatchString(card):
		return Decline
	case r.fault == Challenge || challengedCard.MatchString(card):
		return Challenge
	}
	return NoFault
}

// defaultCard returns the card that pays for a call's customer if the call names none, or "".
func (s *stripe) defaultCard(r *Request) string {
	customer := s.objects[r.params.Get("customer")]
	settings, _ := customer["invoice_settings"].(object)
	return cmp.Or(settings.text("default_payment_method"), customer.text("default_source"))
}

// unsimulatedMethod returns a payment method in a call that would succeed here but may not at Stripe, or "".
func (r *Request) unsimulatedMethod() string {
	for _, name := range slices.Sorted(maps.Keys(r.params)) {
		var found bool
		value := r.params.Get(name)
		switch name[strings.LastIndex(name, ".")+1:] {
		case "payment_method", "default_payment_method", "source", "card":
			found = unsimulatedMethod.MatchString(value)
		case "token": // a method that is made of a token or a number gets a new ID, which would succeed
			found = unsimulatedMethod.MatchString(value) || declinedCard.MatchString(value) || challengedCard.MatchString(value)
		case "number":
			found = slices.Contains(failingNumbers, value)
		case "type":
			found = value != "card" && (name == "payment_method_data.type" || r.matches("/v1/payment_methods"))
		}
		if found && r.Writes() && !strings.Contains(name, "metadata.") {
			return value
		}
	}
	return ""
}
