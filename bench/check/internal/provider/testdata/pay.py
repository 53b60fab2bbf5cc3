"""See TestGateway_StripeLibraries."""

import http.client
import sys

import stripe

stripe.api_key = "sk_test_any"

if len(sys.argv) > 1:
    event = stripe.Webhook.construct_event(sys.argv[1], sys.argv[2], "whsec_lockcost")
    print(event.type, event.data.object.amount_received)
    sys.exit()

direct = http.client.HTTPSConnection("api.stripe.com")  # it ignores HTTPS_PROXY
direct.request("GET", "/v1/customers")
assert direct.getresponse().status == 200

customer = stripe.Customer.create(email="a@example.com")
intent = stripe.PaymentIntent.create(amount=100, currency="eur", customer=customer.id, capture_method="manual")
try:
    stripe.PaymentIntent.confirm(intent.id, payment_method="pm_card_chargeDeclined")
except stripe.CardError as error:
    print(error.code)
print(stripe.PaymentIntent.confirm(intent.id, payment_method="pm_card_visa").status)
print(stripe.PaymentIntent.capture(intent.id).status)
try:
    stripe.PaymentIntent.cancel(intent.id)
except stripe.InvalidRequestError as error:
    print(error.code)
for _ in range(2):
    print(stripe.Refund.create(payment_intent=intent.id, amount=30, idempotency_key="refund").amount)
print(len(stripe.PaymentIntent.list(customer=customer.id).data))
