# python3 -m venv .venv && .venv/bin/pip install -r requirements.txt
# lockcost check --config lockcost.yaml            # fails
# FIXED=1 lockcost check --config lockcost.yaml    # passes
pass-env: [FIXED]
ledger-engine: postgres
setup: DATABASE_URL=$LOCKCOST_LEDGER .venv/bin/flask create-tables
start: >-
  DATABASE_URL=$LOCKCOST_LEDGER REDIS_URL=redis://$LOCKCOST_REDIS
  STRIPE_API_KEY=sk_test_any
  .venv/bin/flask run --port $PORT
create: curl -fsS -X POST 127.0.0.1:$PORT/orders
# A card form makes a new payment method for each submit, and so does the shell's process ID here.
request: curl -fsS 127.0.0.1:$PORT/orders/$ID/pay -d card=pm_visa_$$
pay-other-card: curl -fsS 127.0.0.1:$PORT/orders/$ID/pay -d card=pm_mastercard_$$
state: curl -fsS 127.0.0.1:$PORT/orders/$ID/charges/count
