# lockcost check --config lockcost.yaml           finds the bugs
# FIXED=1 lockcost check --config lockcost.yaml   passes
pass-env: [FIXED]
start: go run .
create: curl -sSf -X POST localhost:$PORT/topups
request: curl -sSf -X POST localhost:$PORT/topups/$ID/paid
state: curl -sSf localhost:$PORT/topups/$ID/balance
