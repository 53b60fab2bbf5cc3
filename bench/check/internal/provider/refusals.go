package provider

// This file has the calls that Stripe refuses whatever the settings of the account are. The rules for automatic payment
// methods are those of https://docs.stripe.com/changelog/2023-08-16/automatic-payment-methods. They apply here only to
// an intent that asks for such methods, since the default depends on the account's version of the API and dashboard.

// checkAmount returns nil if a call has a valid amount and a currency.
func checkAmount(r *Request) *Reply {
	switch {
	case !r.params.Has("amount") || !r.params.Has("currency"):
		return invalid("parameter_missing", "The parameters amount and currency are required.")
	case r.integer("amount", 0) <= 0:
		return invalidAmount()
	}
	return nil
}

func invalidAmount() *Reply {
	return invalid("parameter_invalid_integer", "The amount must be a positive integer.")
}

// automaticMethods returns the field automatic_payment_methods of the intent that a call creates, or nil.
func automaticMethods(r *Request) object {
	if !r.flag("automatic_payment_methods.enabled", false) {
		return nil
	}
	if r.params.Get("automatic_payment_methods.allow_redirects") == "never" {
		return object{"enabled": true, "allow_redirects": "never"}
	}
	return object{"enabled": true, "allow_redirects": "always"}
}

// checkNewIntent returns nil if the parameters of a new intent go together.
func checkNewIntent(r *Request) *Reply {
	switch {
	case r.has("automatic_payment_methods") && !r.has("automatic_payment_methods.enabled"):
		return invalid("parameter_missing", "The parameter automatic_payment_methods[enabled] is required.")
	case automaticMethods(r) != nil && (r.has("payment_method_types") || r.has("confirmation_method")):
		return invalid("", "With automatic_payment_methods, leave out payment_method_types and confirmation_method.")
	case r.flag("confirm", false):
		return checkConfirmation(r, automaticMethods(r))
	}
	for _, name := range []string{
		"error_on_requires_action", "off_session", "return_url", "mandate", "mandate_data.customer_acceptance.type",
	} {
		if r.isSet(name) {
			return invalid("", "The parameter "+name+" can only be used with confirm=true.")
		}
	}
	return nil
}

// checkConfirmation returns nil if a call may confirm an intent with these automatic methods, which may be nil.
func checkConfirmation(r *Request, automatic object) *Reply {
	switch {
	case automatic == nil:
	case r.isSet("error_on_requires_action"):
		return invalid("", "The parameter error_on_requires_action cannot be used with automatic_payment_methods.")
	case automatic["allow_redirects"] != "never" && !r.isSet("return_url") && !r.isSet("off_session"):
		return invalid("", "This PaymentIntent accepts payment methods that redirect, so you must provide a return_url. "+
			"Or create it with automatic_payment_methods[allow_redirects]=never.")
	}
	return nil
}
