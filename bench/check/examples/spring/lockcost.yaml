# mvn package
# lockcost check --config lockcost.yaml            # fails
# FIXED=1 lockcost check --config lockcost.yaml    # passes
pass-env: [FIXED]
ledger-engine: mysql
topology: sentinel
# The JVM's flags only shorten the start, which happens after each kill.
start: >-
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -jar target/shop.jar --server.port=$PORT
  --spring.datasource.url=jdbc:mysql://$LOCKCOST_LEDGER_HOST:$LOCKCOST_LEDGER_PORT/$LOCKCOST_LEDGER_DATABASE
  --spring.datasource.username=$LOCKCOST_LEDGER_USER --spring.datasource.password=$LOCKCOST_LEDGER_PASSWORD
  --redis.sentinels=$LOCKCOST_SENTINEL --redis.master=$LOCKCOST_MASTER_NAME
  --stripe.api-key=sk_test_any
create: curl -fsS -X POST 127.0.0.1:$PORT/orders
# A card form makes a new payment method for each submit, and so does the shell's process ID here.
request: curl -fsS 127.0.0.1:$PORT/orders/$ID/pay -d card=pm_visa_$$
pay-other-card: curl -fsS 127.0.0.1:$PORT/orders/$ID/pay -d card=pm_mastercard_$$
state: curl -fsS 127.0.0.1:$PORT/orders/$ID/charges/count
