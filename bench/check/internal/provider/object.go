package provider

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// object is a JSON object of Stripe's API. Its numbers are of type int64.
type object map[string]any

// kind is a type of objects.
type kind struct {
	name, prefix string
	// seeded means that an unknown ID is taken to exist, because a service's test data refers to such objects.
	seeded bool
	fields object // of a new object
	// nulls lists its fields that are null, since some libraries raise an error for one that is missing. A few, such as
	// a charge's dispute, are not in Stripe's schema any more, but are still sent and read.
	nulls string
}

var (
	kindIntent = &kind{
		name: "payment_intent", prefix: "pi",
		fields: object{
			"livemode": false, "amount": int64(0), "amount_capturable": int64(0), "amount_received": int64(0),
			"currency": "usd", "capture_method": "automatic", "confirmation_method": "automatic",
			"payment_method_types": []string{"card"}, "status": needsMethod,
		},
		nulls: "allowed_payment_method_types application application_fee_amount automatic_payment_methods canceled_at " +
			"cancellation_reason client_secret customer customer_account description excluded_payment_method_types " +
			"invoice last_payment_error latest_charge managed_payments next_action on_behalf_of payment_method " +
			"payment_method_configuration_details payment_method_options processing receipt_email review " +
			"setup_future_usage shipping source statement_descriptor statement_descriptor_suffix transfer_data " +
			"transfer_group",
	}
	kindCharge = &kind{
		name: "charge", prefix: "ch",
		fields: object{
			"livemode": false, "amount_captured": int64(0), "amount_refunded": int64(0), "billing_details": noDetails,
			"captured": false, "disputed": false, "paid": true, "refunded": false, "status": succeeded,
			"payment_method_details": object{"type": "card", "card": card.withNulls("amount_authorized authorization_code " +
				"installments mandate network network_token network_transaction_id three_d_secure transaction_link_id")},
		},
		nulls: "application application_fee application_fee_amount balance_transaction calculated_statement_descriptor " +
			"customer description dispute failure_balance_transaction failure_code failure_message fraud_details " +
			"invoice on_behalf_of outcome payment_intent payment_method receipt_email receipt_number receipt_url " +
			"refunds review shipping source source_transfer statement_descriptor statement_descriptor_suffix " +
			"transfer_data transfer_group",
	}
	kindRefund = &kind{
		name: "refund", prefix: "re", fields: object{"status": succeeded},
		nulls: "balance_transaction charge customer customer_account payment_intent payment_method reason receipt_number " +
			"source_transfer_reversal transfer_reversal",
	}
	kindCustomer = &kind{
		name: "customer", prefix: "cus", seeded: true,
		fields: object{
			"livemode": false, "balance": int64(0), "delinquent": false,
			"invoice_settings": object{}.withNulls("custom_fields default_payment_method footer rendering_options"),
		},
		nulls: "address cash_balance currency customer_account default_source description discount email invoice_prefix " +
			"name phone preferred_locales shipping tax_exempt test_clock",
	}
	kindMethod = &kind{
		name: "payment_method", prefix: "pm", seeded: true,
		fields: object{
			"livemode": false, "type": "card", "billing_details": noDetails,
			"card": card.withNulls("display_brand generated_from networks three_d_secure_usage"),
		},
		nulls: "customer customer_account",
	}
	kindSession = &kind{
		name: "checkout.session", prefix: "cs_test",
		fields: object{
			"livemode": false, "mode": "payment", "status": "open", "payment_status": "unpaid", "currency": "usd",
			"payment_method_types": []string{"card"}, "automatic_tax": object{"enabled": false},
			"custom_fields": []object{}, "custom_text": object{}, "shipping_options": []object{},
		},
		nulls: "adaptive_pricing after_expiration allow_promotion_codes billing_address_collection cancel_url " +
			"client_reference_id client_secret collected_information consent consent_collection currency_conversion " +
			"customer customer_account customer_creation customer_details customer_email discounts " +
			"integration_identifier invoice invoice_creation locale managed_payments optional_items origin_context " +
			"payment_intent payment_link payment_method_collection payment_method_configuration_details " +
			"payment_method_options permissions recovered_from saved_payment_method_options setup_intent " +
			"shipping_address_collection shipping_cost submit_type subscription success_url total_details ui_mode " +
			"wallet_options",
	}
	kindSubscription = &kind{
		name: "subscription", prefix: "sub",
		fields: object{
			"livemode": false, "status": "incomplete", "currency": "usd", "cancel_at_period_end": false,
			"collection_method": "charge_automatically", "discounts": []object{}, "billing_schedules": []object{},
			"automatic_tax": object{"enabled": false}.withNulls("disabled_reason liability"),
			"billing_mode":  object{"type": "classic"}.withNulls("flexible"),
			"invoice_settings": object{"issuer": object{"type": "self"}}.withNulls(
				"account_tax_ids custom_fields description footer"),
		},
		nulls: "application application_fee_percent billing_cycle_anchor_config billing_thresholds cancel_at canceled_at " +
			"cancellation_details customer customer_account days_until_due default_payment_method default_source " +
			"default_tax_rates description ended_at latest_invoice managed_payments next_pending_invoice_item_invoice " +
			"on_behalf_of pause_collection payment_settings pending_invoice_item_interval pending_setup_intent " +
			"pending_update schedule test_clock transfer_data trial_end trial_settings trial_start",
	}
	kindItem = &kind{
		name: "subscription_item", prefix: "si", fields: object{"discounts": []object{}},
		nulls: "billing_thresholds tax_rates",
	}
	kindPrice = &kind{
		name: "price", prefix: "price",
		fields: object{
			"livemode": false, "active": true, "billing_scheme": "per_unit", "currency": "usd", "type": "recurring",
			"product":   "prod_1",
			"recurring": object{"interval": "month", "interval_count": int64(1), "usage_type": "licensed", "meter": nil},
		},
		nulls: "custom_unit_amount lookup_key nickname tax_behavior tiers_mode transform_quantity unit_amount_decimal",
	}
	kindEndpoint = &kind{
		name: "webhook_endpoint", prefix: "we",
		fields: object{"livemode": false, "status": "enabled", "enabled_events": []string{"*"}, "secret": WebhookSecret},
		nulls:  "api_version application description",
	}

	noDetails = object{}.withNulls("address email name phone tax_id")
	card      = object{
		"brand": "visa", "country": "US", "exp_month": int64(12), "exp_year": int64(2099), "funding": "credit",
		"last4": "4242",
	}.withNulls("checks fingerprint regulated_status wallet")
)

// add stores a new object. If id is "", it makes one up.
func (s *stripe) add(k *kind, id string) object {
	id = cmp.Or(id, newID(k.prefix))
	o := object{"id": id, "object": k.name, "created": time.Now().Unix(), "metadata": object{}}
	o.set(k.fields.withNulls(k.nulls))
	s.objects[id], s.created = o, append(s.created, o)
	return o
}

// find returns nil if there is no object of a kind with the ID.
func (s *stripe) find(k *kind, id string) object {
	switch o := s.objects[id]; {
	case o == nil && k.seeded && id != "":
		return s.add(k, id)
	case o["object"] == k.name:
		return o
	}
	return nil
}

func (o object) text(name string) string  { value, _ := o[name].(string); return value }
func (o object) number(name string) int64 { value, _ := o[name].(int64); return value }
func (o object) set(fields object)        { maps.Copy(o, fields) }

// withNulls returns a copy of an object in which the fields with some names, separated by spaces, are null.
func (o object) withNulls(names string) object {
	o = maps.Clone(o)
	for name := range strings.FieldsSeq(names) {
		o[name] = nil
	}
	return o
}

// take copies the metadata from a call, and those of the named parameters that are fields of the object.
func (o object) take(r *Request, names ...string) {
	for _, name := range names {
		if _, isField := o[name]; isField && r.params.Get(name) != "" {
			o[name] = r.params.Get(name)
		}
	}
	o["metadata"] = withParameters(o["metadata"], r, "metadata.")
}

// withParameters returns a copy of an object with the parameters whose names have a prefix. An empty value removes a
// field.
func withParameters(base any, r *Request, prefix string) object {
	o := object{}
	if base, ok := base.(object); ok {
		o.set(base)
	}
	for name := range r.params {
		if field, ok := strings.CutPrefix(name, prefix); ok && r.params.Get(name) == "" {
			delete(o, field)
		} else if ok {
			o[field] = r.params.Get(name)
		}
	}
	return o
}

// expand returns a copy of an object in which the ID at a path, such as latest_charge.customer, is replaced by the
// object that it names.
func (s *stripe) expand(o object, path string) object {
	field, rest, _ := strings.Cut(path, ".")
	o = maps.Clone(o)
	switch value := o[field].(type) {
	case string:
		if k := map[string]*kind{"customer": kindCustomer, "payment_method": kindMethod}[field]; k != nil {
			s.find(k, value)
		}
		if named := s.objects[value]; named != nil && field != "id" {
			o[field] = s.expand(named, rest)
		}
	case object:
		o[field] = s.expand(value, rest)
	case []object:
		expanded := slices.Clone(value)
		for i := range expanded {
			expanded[i] = s.expand(expanded[i], rest)
		}
		o[field] = expanded
	case nil:
		if field == "refunds" && o["object"] == kindCharge.name {
			refunds := newest(s.created, kindRefund, func(refund object) bool { return refund["charge"] == o["id"] })
			o[field] = object{"object": "list", "data": refunds, "has_more": false, "url": "/v1/refunds"}
		}
	}
	return o
}

// newest returns the objects of a kind that match, the newest first.
func newest(all []object, k *kind, matches func(object) bool) []object {
	found := []object{}
	for _, o := range slices.Backward(all) {
		if o["object"] == k.name && o["deleted"] == nil && matches(o) {
			found = append(found, o)
		}
	}
	return found
}

func list(k *kind) handler {
	return func(s *stripe, r *Request) *Reply {
		found := newest(s.created, k, func(o object) bool {
			differs := func(name string) bool {
				return r.params.Has(name) && o[name] != r.params.Get(name) && r.params.Get(name) != "all"
			}
			if k == kindSubscription && o["status"] == canceled && !r.params.Has("status") {
				return false
			}
			at := o.number("created")
			return !slices.ContainsFunc([]string{"customer", "payment_intent", "charge", "email", "type", "status"}, differs) &&
				at > r.integer("created.gt", at-1) && at >= r.integer("created.gte", at) &&
				at < r.integer("created.lt", at+1) && at <= r.integer("created.lte", at)
		})
		if r.params.Has("ending_before") {
			return unmodeled(r, " with ending_before")
		}
		return s.retrieve(r, page(r, "list", found, r.params.Get("starting_after")))
	}
}

// page returns a part of a list, which begins after the object with an ID.
func page(r *Request, name string, all []object, after string) object {
	rest := all[slices.IndexFunc(all, func(o object) bool { return o["id"] == after })+1:]
	n := min(len(rest), int(max(1, r.integer("limit", 10))))
	return object{"object": name, "data": rest[:n], "has_more": n < len(rest), "url": r.URL.Path}
}

// searchClause matches a test for equality in Stripe's query language, such as metadata['order']:'7'.
var searchClause = regexp.MustCompile(`^(?:metadata\[['"](.+)['"]\]|(\w+)):['"]([^'"]*)['"]$`)

func search(k *kind) handler {
	return func(s *stripe, r *Request) *Reply {
		found := newest(s.created[:s.indexed], k, func(object) bool { return true })
		for clause := range strings.SplitSeq(r.params.Get("query"), " AND ") {
			match := searchClause.FindStringSubmatch(strings.TrimSpace(clause))
			if match == nil {
				return unmodeled(r, " with anything but tests for equality")
			}
			found = slices.DeleteFunc(found, func(o object) bool {
				if match[1] != "" {
					o = o["metadata"].(object)
				}
				return !strings.EqualFold(o.text(match[1]+match[2]), match[3])
			})
		}
		result := page(r, "search_result", found, r.params.Get("page"))
		if result["next_page"] = nil; result["has_more"] == true {
			shown := result["data"].([]object)
			result["next_page"] = shown[len(shown)-1]["id"]
		}
		return s.retrieve(r, result)
	}
}
