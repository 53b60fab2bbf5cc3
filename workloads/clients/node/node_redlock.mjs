// node-redlock's using(), which holds a lock and extends it until its routine
// ends. The protocol is described in ../README.md.

import { readFileSync, writeSync } from "node:fs";
import { createInterface } from "node:readline";
import { Redis } from "ioredis";
import { ExecutionError, ResourceLockedError, Redlock } from "@sesamecare-oss/redlock";

process.on("uncaughtException", (e) => {
	console.error(`${e.name}: ${e.message}`);
	process.exit(1);
});

const env = process.env;
const send = (...fields) => writeSync(1, fields.join(" ").replaceAll("\n", " ") + "\n"); // an error may have several lines
const readConfig = () => JSON.parse(readFileSync(env.LOCKCOST_CLIENT_CONFIG, "utf8"));

function describe() {
	let config;
	try {
		config = readConfig();
	} catch (e) { // the rest of its message may quote a password
		return send("invalid", "not valid JSON", e.message.match(/at position \d+.*/)?.[0] ?? "");
	}
	if (!config || Object.keys(config).some((key) => key !== "client" && key !== "lock")) {
		return send("invalid", 'want an object whose only keys are "client" and "lock"');
	}
	const known = /^(driftFactor|retry(Count|Delay|Jitter)|automaticExtensionThreshold|db)$/;
	const unknown = Object.keys(config.lock ?? {}).find((key) => !known.test(key));
	if (unknown) return send("invalid", `lock.${unknown} is not a setting of Redlock`);
	if (config.client?.sentinels) send("mode", "sentinel", "client.sentinels");
	else if (config.client?.host) send("mode", "endpoint", "client.host");
	const ofServers = /^(host|port|path|db|name|natMap|username|password|tls|sentinel(s|Username|Password|TLS))$/;
	const replaced = Object.keys(config.client ?? {}).filter((key) => ofServers.test(key));
	if (replaced.length > 0) send("note", `lockcost replaces these settings with those of its own servers: ${replaced.join(", ")}.`);
	if (config.client?.keyPrefix) send("note", "Ignored, because lockcost has to find a lock under its name: keyPrefix.");
	if (config.lock?.retryCount !== undefined) {
		send("note", "Ignored, because lockcost decides how long to wait for a lock: retryCount.");
	}
}

if (env.LOCKCOST_DESCRIBE) {
	describe();
	process.exit(0);
}

const ttl = Number(env.LOCKCOST_TTL_MS);
const config = env.LOCKCOST_CLIENT_CONFIG ? readConfig() : {};
const oneAddress = config.client?.host && !config.client.sentinels;
const address = (text) => ({ host: text.slice(0, text.lastIndexOf(":")), port: Number(text.slice(text.lastIndexOf(":") + 1)) });
const natMap = Object.fromEntries((env.LOCKCOST_NAT_MAP ?? "").split(",").filter(Boolean).map((pair) => {
	const [announced, dialed] = pair.split("=");
	return [announced, address(dialed)];
}));
const read = (file) => file && readFileSync(file, "utf8");
const tls = env.LOCKCOST_TLS && {
	ca: read(env.LOCKCOST_TLS_CA), cert: read(env.LOCKCOST_TLS_CERT), key: read(env.LOCKCOST_TLS_KEY),
	servername: env.LOCKCOST_TLS_SERVER_NAME, rejectUnauthorized: !env.LOCKCOST_TLS_SKIP_VERIFY,
};

const client = new Redis({
	...config.client,
	path: undefined, keyPrefix: "", lazyConnect: true,
	...(env.LOCKCOST_SENTINEL && !oneAddress
		? { sentinels: env.LOCKCOST_SENTINEL.split(",").map(address), name: env.LOCKCOST_MASTER_NAME, natMap }
		: { sentinels: undefined, ...address(env.LOCKCOST_REDIS) }), // not the team's own servers
	db: Number(env.LOCKCOST_DB), username: env.LOCKCOST_USERNAME, password: env.LOCKCOST_PASSWORD,
	sentinelUsername: env.LOCKCOST_SENTINEL_USERNAME, sentinelPassword: env.LOCKCOST_SENTINEL_PASSWORD,
	tls, sentinelTLS: tls, enableTLSForSentinelMode: Boolean(tls),
});
if (env.LOCKCOST_REDIS_PASSWORD_FILE) { // ioredis reads this option each time it connects
	Object.defineProperty(client.options, "password", { get: () => read(env.LOCKCOST_REDIS_PASSWORD_FILE).replace(/[\r\n]+$/, "") });
}
client.on("error", (e) => console.error(e.message));
await client.connect(); // with enableOfflineQueue: false, any earlier command would fail
const settings = { ...config.lock, db: Number(env.LOCKCOST_DB) }; // Redlock selects the database itself
if (env.LOCKCOST_FORCE_TTL && settings.automaticExtensionThreshold > ttl / 2) {
	settings.automaticExtensionThreshold = ttl / 2; // it refuses every lock whose lease is below this
}
const redlock = new Redlock([client], settings);
redlock.on("error", (e) => e instanceof ResourceLockedError || console.error(e.message));

const since = (start) => process.hrtime.bigint() - start;
const held = new Map(); // by worker: the function that ends the routine that holds its lock

function acquire(id, worker, key, waitMS = 0) {
	const start = process.hrtime.bigint();
	let releasing;
	const retryCount = Math.floor(waitMS / Math.max(1, redlock.settings.retryDelay)); // it has no timeout
	redlock.using([key], ttl, { retryCount }, async (signal) => {
		send(id, "granted", since(start), 0, ttl);
		signal.onabort = () => send("-", "lost", key);
		releasing = await new Promise((release) => held.set(worker, release));
	}).then(
		() => send(releasing.id, "released", since(releasing.start)),
		async (e) => {
			const votes = e instanceof ExecutionError ? await Promise.all(e.attempts) : [];
			const against = votes.flatMap((vote) => [...vote.votesAgainst.values()]);
			const gone = against.length > 0 && against.every((reason) => reason instanceof ResourceLockedError);
			e = against.find((reason) => !(reason instanceof ResourceLockedError)) ?? e;
			if (releasing && gone) send(releasing.id, "lost", since(releasing.start));
			else if (gone) send(id, "held", since(start));
			else send((releasing ?? { id }).id, "error", e.name, e.message);
		},
	);
}

await client.ping();
send("-", "ready");
for await (const line of createInterface({ input: process.stdin })) {
	const [id, command, worker, key, waitMS] = line.split(" ");
	const start = process.hrtime.bigint();
	if (command === "nothing") send(id, "done");
	else if (command === "acquire") acquire(id, worker, key, waitMS);
	else if (command === "release") held.get(worker)({ id, start });
	else client.set(key, 1, "PX", 1000, "NX").then(() => send(id, "done", since(start)), (e) => send(id, "error", e.name, e.message));
}
process.exit(0);
