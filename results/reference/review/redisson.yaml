# lockcost replaces the addresses and the name with those of its own servers.
sentinelServersConfig:
  masterName: mymaster
  sentinelAddresses:
    - redis://sentinel-1:26379
    - redis://sentinel-2:26379
    - redis://sentinel-3:26379
