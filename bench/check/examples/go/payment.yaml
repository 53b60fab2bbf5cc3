# lockcost check --config payment.yaml           finds the bugs
# FIXED=1 lockcost check --config payment.yaml   passes
pass-env: [FIXED]
start: STRIPE_API_KEY=sk_test_any go run .
create: curl -sSf -X POST localhost:$PORT/orders
# A card form makes a new payment method for each submit, and so does the shell's process ID here.
request: curl -sSf localhost:$PORT/orders/$ID/pay -d card=pm_visa_$$
pay-other-card: curl -sSf localhost:$PORT/orders/$ID/pay -d card=pm_mastercard_$$
state: curl -sSf localhost:$PORT/orders/$ID/charges
