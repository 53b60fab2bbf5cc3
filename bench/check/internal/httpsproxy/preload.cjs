// Node.js ignores HTTP_PROXY and HTTPS_PROXY, and so does Stripe's library. This file sends the connections of its HTTP
// clients to lockcost's proxy instead, unless they are to this machine or to a host in NO_PROXY.
"use strict";

const http = require("http");
const net = require("net");
const tls = require("tls");

const exempt = (process.env.NO_PROXY || "").split(",");
const direct = (host) => /^((.*\.)?localhost|127\.\d+\.\d+\.\d+|0\.0\.0\.0|::1)$/.test(host) || exempt.includes(host);

// All HTTPS clients, fetch included, end up in tls.connect.
const connect = tls.connect;
tls.connect = function (...args) {
  const options = { ...args.find((arg) => typeof arg === "object") };
  const host = options.host || (typeof args[1] === "string" ? args[1] : "localhost");
  if (options.socket || direct(host)) {
    return connect.apply(this, args);
  }
  const servername = options.servername || host;
  const port = Number(process.env.LOCKCOST_TLS_PORT);
  // Without a list of its own, a client trusts NODE_EXTRA_CA_CERTS.
  const redirected = { ...options, host: "127.0.0.1", port, servername, ca: undefined, lookup: undefined };
  return connect.call(this, redirected, ...args.filter((arg) => typeof arg === "function"));
};

function toProxy(options) {
  if (!options?.host || options.socketPath || direct(options.host)) {
    return options;
  }
  return { ...options, host: "127.0.0.1", port: Number(process.env.LOCKCOST_HTTP_PORT), lookup: undefined };
}

const createConnection = http.Agent.prototype.createConnection;
http.Agent.prototype.createConnection = function (options, ...rest) {
  return createConnection.call(this, toProxy(options), ...rest);
};

// fetch has no such agent. It calls net.connect, as the clients of other protocols do, but announces that just before.
let announced = false;
require("diagnostics_channel").subscribe?.("undici:client:beforeConnect", ({ connectParams }) => {
  announced = connectParams.protocol === "http:";
  queueMicrotask(() => (announced = false));
});
const connectPlain = net.connect;
net.connect = function (options, ...rest) {
  const redirected = announced ? toProxy(options) : options;
  announced = false;
  return connectPlain.call(this, redirected, ...rest);
};
require("module").syncBuiltinESMExports();
