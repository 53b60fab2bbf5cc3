// Node.js ignores HTTPS_PROXY, and so does Stripe's library. All HTTPS clients, fetch included, end up in tls.connect,
// so this file sends each connection to another machine from there to lockcost's proxy.
"use strict";

const tls = require("tls");

const connect = tls.connect;
const local = /^(localhost|127\.\d+\.\d+\.\d+|0\.0\.0\.0|::1)$/;

tls.connect = function (...args) {
  const options = { ...args.find((arg) => typeof arg === "object") };
  const host = options.host || (typeof args[1] === "string" ? args[1] : "localhost");
  if (options.socket || local.test(host)) {
    return connect.apply(this, args);
  }
  const servername = options.servername || host;
  const port = Number(process.env.LOCKCOST_TLS_PORT);
  // Without a list of its own, a client trusts NODE_EXTRA_CA_CERTS.
  const redirected = { ...options, host: "127.0.0.1", port, servername, ca: undefined, lookup: undefined };
  return connect.call(this, redirected, ...args.filter((arg) => typeof arg === "function"));
};
require("module").syncBuiltinESMExports();
