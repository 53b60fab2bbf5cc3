# lockcost replaces the address with that of its own server.
singleServerConfig:
  address: "redis://127.0.0.1:6379"
