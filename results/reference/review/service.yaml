# In this directory: lockcost review --config service.yaml
lock: redisson
client-config: redisson.yaml
rate: [1000, 3000]
slo: p99=10ms
instances: 6
pool: 10
hold: 40ms
duplicates: 2%
duplicate-gap: 20ms
replica-rtt: 800us
ledger-rtt: 500us
planned-failovers-per-year: 4
kills-per-year: 1
