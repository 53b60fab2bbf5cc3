# lockcost check --config payment.yaml           finds the bugs
# FIXED=1 lockcost check --config payment.yaml   passes
start: go run .
create: curl -sSf -X POST localhost:$PORT/orders
request: curl -sSf localhost:$PORT/orders/$ID/pay -d card=pm_card_visa
pay-other-card: curl -sSf localhost:$PORT/orders/$ID/pay -d card=pm_card_mastercard
state: curl -sSf localhost:$PORT/orders/$ID/charges
