# lockcost check --config lockcost.yaml           finds the bugs
# FIXED=1 lockcost check --config lockcost.yaml   passes
start: go run .
create: curl -sSf -X POST localhost:$PORT/orders
pay: curl -sS localhost:$PORT/orders/$ORDER/pay -d card=pm_card_visa
pay-other-card: curl -sS localhost:$PORT/orders/$ORDER/pay -d card=pm_card_mastercard
charges: curl -sSf localhost:$PORT/orders/$ORDER/charges
