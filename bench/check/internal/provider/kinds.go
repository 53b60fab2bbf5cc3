package provider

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
	kindInvoice = &kind{
		name: "invoice", prefix: "in",
		fields: object{
			"livemode": false, "attempted": true, "attempt_count": int64(1), "auto_advance": false, "currency": "usd",
			"billing_reason": "subscription_create", "collection_method": "charge_automatically",
			"amount_overpaid": int64(0), "amount_paid_off_stripe": int64(0), "amount_shipping": int64(0),
			"starting_balance": int64(0), "pre_payment_credit_notes_amount": int64(0),
			"post_payment_credit_notes_amount": int64(0), "default_tax_rates": []object{}, "discounts": []object{},
			"issuer":             object{"type": "self"},
			"lines":              object{"object": "list", "data": []object{}, "has_more": false, "url": "/v1/invoices"},
			"automatic_tax":      object{"enabled": false}.withNulls("disabled_reason liability provider status"),
			"payment_settings":   object{}.withNulls("default_mandate payment_method_options payment_method_types"),
			"status_transitions": object{}.withNulls("finalized_at marked_uncollectible_at paid_at voided_at"),
		},
		nulls: "account_country account_name account_tax_ids application automatically_finalizes_at charge " +
			"custom_fields customer_account customer_address customer_email customer_name customer_phone " +
			"customer_shipping customer_tax_exempt customer_tax_ids default_payment_method default_source description " +
			"due_date effective_at ending_balance footer from_invoice hosted_invoice_url invoice_pdf " +
			"last_finalization_error latest_revision next_payment_attempt number on_behalf_of parent receipt_number " +
			"rendering shipping_cost shipping_details statement_descriptor subtotal_excluding_tax test_clock " +
			"total_discount_amounts total_excluding_tax total_pretax_credit_amounts total_taxes webhooks_delivered_at",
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
