"""redis-py's Lock, as Redis(...).lock(name, timeout=...) returns it.

The protocol is described in ../README.md.
"""

import json
import os
import queue
import ssl
import sys
import threading
import time

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import LockNotOwnedError
from redis.sentinel import Sentinel

env = os.environ
nat_map = dict(pair.split("=") for pair in env.get("LOCKCOST_NAT_MAP", "").split(",") if pair)
sys.stdout = sys.stderr  # keep library output out of the protocol
sys.excepthook = lambda kind, error, _: print(f"{kind.__name__}: {error}")


def send(line):
    os.write(1, f"{line}\n".encode())  # one unbuffered write, so that threads do not interleave


def address(text):
    host, _, port = text.rpartition(":")
    return host, int(port)


def remap(announced):
    """Applies the address map in LOCKCOST_NAT_MAP to a (host, port) pair."""
    text = "%s:%s" % announced
    return address(nat_map.get(text, text))


class MappedSentinel(Sentinel):
    def discover_master(self, service_name):
        return remap(super().discover_master(service_name))


class PasswordFile(redis.CredentialProvider):
    """Reads the password for each new connection."""

    def get_credentials(self):
        with open(env["LOCKCOST_REDIS_PASSWORD_FILE"]) as file:
            password = file.read().rstrip("\r\n")
        return (env["LOCKCOST_USERNAME"], password) if "LOCKCOST_USERNAME" in env else (password,)


def tls_options():
    if "LOCKCOST_TLS" not in env:
        return {}
    if name := env.get("LOCKCOST_TLS_SERVER_NAME"):  # redis-py has no option for it, and passes the host
        wrap = ssl.SSLContext.wrap_socket
        ssl.SSLContext.wrap_socket = lambda *args, **options: wrap(*args, **{**options, "server_hostname": name})
    return {
        "ssl": True, "ssl_cert_reqs": "none" if "LOCKCOST_TLS_SKIP_VERIFY" in env else "required",
        "ssl_ca_certs": env.get("LOCKCOST_TLS_CA"),
        "ssl_certfile": env.get("LOCKCOST_TLS_CERT"), "ssl_keyfile": env.get("LOCKCOST_TLS_KEY"),
    }


def read_config():
    """Returns the team's own file, if there is one."""
    if "LOCKCOST_CLIENT_CONFIG" not in env:
        return {}
    with open(env["LOCKCOST_CLIENT_CONFIG"]) as file:
        return json.load(file)


def replaced(name):
    """Reports whether an argument of Redis() describes the team's own servers."""
    return name in ("host", "port", "unix_socket_path", "db", "username", "password") or name.startswith("ssl")


def describe():
    try:
        config = read_config()
        if not isinstance(config, dict) or config.keys() - {"client", "lock"}:
            raise ValueError('want an object whose only keys are "client" and "lock"')
        client = config.get("client", {})
        options = {name: value for name, value in client.items() if not replaced(name)}
        redis.Redis(**options).lock("name", **config.get("lock", {}))  # neither connects
    except Exception as e:
        send(f"invalid {e}")
        return
    if "host" in client:
        send("mode endpoint client.host")
    if names := list(filter(replaced, client)):
        send(f"note lockcost replaces these settings with those of its own servers: {', '.join(names)}.")
    if names := [name for name in config.get("lock", {}) if name in ("blocking", "blocking_timeout")]:
        send(f"note Ignored, because lockcost decides how long to wait for a lock: {', '.join(names)}.")


def connect():
    """Returns the client and the lock's options, whose times are in seconds."""
    config = read_config()
    ttl = int(env["LOCKCOST_TTL_MS"]) / 1000
    tls = tls_options()
    options = {
        **{name: value for name, value in config.get("client", {}).items() if not replaced(name)},
        **tls, "db": int(env["LOCKCOST_DB"]),
        "username": env.get("LOCKCOST_USERNAME"), "password": env.get("LOCKCOST_PASSWORD"),
    }
    if "LOCKCOST_REDIS_PASSWORD_FILE" in env:
        options.update(username=None, password=None, credential_provider=PasswordFile())
    lock = config.get("lock", {"timeout": ttl})
    if "LOCKCOST_FORCE_TTL" in env:
        lock["timeout"] = ttl
    if "LOCKCOST_CLUSTER" in env:
        del options["db"]
        nodes = [ClusterNode(*address(node)) for node in env["LOCKCOST_CLUSTER"].split(",")]
        return RedisCluster(startup_nodes=nodes, address_remap=remap, **options), lock
    if "LOCKCOST_SENTINEL" not in env or "host" in config.get("client", {}):
        options["host"], options["port"] = address(env["LOCKCOST_REDIS"])
        return redis.Redis(**options), lock
    sentinels = [address(at) for at in env["LOCKCOST_SENTINEL"].split(",")]
    credentials = {"username": env.get("LOCKCOST_SENTINEL_USERNAME"), "password": env.get("LOCKCOST_SENTINEL_PASSWORD")}
    sentinel = MappedSentinel(sentinels, sentinel_kwargs={**credentials, **tls}, **options)
    return sentinel.master_for(env["LOCKCOST_MASTER_NAME"]), lock


def work(requests, client, new_lock, lease_ms):
    """Executes a worker's requests. The token of a Lock belongs to its thread."""
    lock = None
    while True:
        id, command, _, key, *wait_ms = requests.get()
        start = time.perf_counter_ns()
        try:
            if command == "acquire":
                lock = new_lock(key)
                granted = lock.acquire(blocking=bool(wait_ms), blocking_timeout=int(wait_ms[0]) / 1000 if wait_ms else None)
                result = "granted" if granted else "held"
            elif command == "release":
                lock.release()
                result = "released"
            else:
                client.set(key, 1, nx=True, px=1000)
                result = "done"
        except LockNotOwnedError:
            result = "lost"
        except Exception as e:
            send(" ".join([id, "error", type(e).__name__, *str(e).split()]))
            continue
        elapsed = time.perf_counter_ns() - start
        lease = f" 0 {lease_ms}" if result == "granted" else ""
        send(f"{id} {result} {elapsed}{lease}")


def serve(client, new_lock, lease_ms):
    """Speaks the protocol, for this adapter and for others. lease_ms is the lease in milliseconds.

    new_lock(key) returns an object like redis-py's Lock: acquire(blocking=, blocking_timeout=) returns whether it has
    got the lock, and release() raises LockNotOwnedError if the lock was lost.
    """
    client.ping()
    workers = {}
    send("- ready")
    for line in sys.stdin:
        request = line.split()
        if request[1] == "nothing":
            send(f"{request[0]} done")
            continue
        if request[2] not in workers:
            workers[request[2]] = queue.SimpleQueue()
            threading.Thread(target=work, args=(workers[request[2]], client, new_lock, lease_ms), daemon=True).start()
        workers[request[2]].put(request)


def main():
    if "LOCKCOST_DESCRIBE" in env:
        return describe()
    client, options = connect()
    serve(client, lambda key: client.lock(key, **options), int(1000 * (options.get("timeout") or 0)))


if __name__ == "__main__":
    main()
