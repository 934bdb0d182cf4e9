"""Measures the cost of TLS and token authentication, and the effect of a TLS connection flood on a leader."""

import contextlib
import hashlib
import json
import os
import re
import selectors
import socket
import ssl
import statistics
import subprocess
import time
from concurrent.futures import ProcessPoolExecutor

from harness import Cluster, Connection, run_client

WORKLOADS = (("put", "writes", ()), ("linearizable get", "reads", ("-reads", "100")),
             ("local get", "reads", ("-reads", "100", "-local")))
HELLO_RETRY_REQUEST = hashlib.sha256(b"HelloRetryRequest").digest()  # RFC 8446, 4.1.3


def rate(cluster, credentials, kind, flags, seconds):
    """Returns the requests per second of `kind` ("reads" or "writes") on 64 connections to the leader."""
    result = run_client("-endpoints", f"127.0.0.1:{cluster.wait_leader().http_port}", *credentials, "-o",
                        "json", "bench", "-keep", "-connections", "64", "-warm-up", "300ms",
                        "-duration", f"{seconds}s", *flags)
    if result.returncode != 0:
        raise RuntimeError(result.stdout + result.stderr)
    return json.loads(result.stdout)[kind]["per_second"]


def heartbeats_ms(leader, seconds):
    """Returns the p50, p99 and maximum of a heartbeat round trip, measured with linearizable reads."""
    connection = Connection(leader.http_port, leader.cluster.tls())
    connection.get("/livez")
    latencies, end = [], time.monotonic() + seconds
    while (begin := time.monotonic()) < end:
        if (response := connection.get("/v1/kv/none")).status != 404:
            raise RuntimeError(response.body)
        latencies.append((time.monotonic() - begin) * 1000)
        time.sleep(0.005)
    connection.close()
    return statistics.median(latencies), sorted(latencies)[len(latencies) * 99 // 100], max(latencies)


def client_hello():
    """Returns a TLS 1.3 ClientHello with a key share for the curve that the node prefers."""
    sent, context = ssl.MemoryBIO(), ssl.create_default_context()
    context.set_ecdh_curve("X25519")
    session = context.wrap_bio(ssl.MemoryBIO(), sent, server_hostname="a")
    with contextlib.suppress(ssl.SSLWantReadError):
        session.do_handshake()
    return sent.read()


def send_hellos(port, seconds, per_second=1000):
    """Opens `per_second` connections per second and returns how many per second got a ServerHello.

    Each connection sends the same ClientHello and closes at the response. This is cheap for the client,
    while the node has to generate a key and a signature.
    """
    os.nice(19)
    hello, responses, opened = client_hello(), 0, 0
    with selectors.DefaultSelector() as selector:
        begin = time.monotonic()
        while (elapsed := time.monotonic() - begin) < seconds:
            while opened < elapsed * per_second:
                opened += 1
                connection = socket.create_connection(("127.0.0.1", port))
                connection.sendall(hello)
                selector.register(connection, selectors.EVENT_READ)
            for ready, _ in selector.select(1 / per_second):
                response = ready.fileobj.recv(4096)
                if HELLO_RETRY_REQUEST in response:
                    raise RuntimeError("the node sent a HelloRetryRequest, so it did no expensive work")
                responses += response.startswith(b"\x16")
                selector.unregister(ready.fileobj)
                ready.fileobj.close()
    return responses / seconds


def run_handshakes(port, seconds):
    """Runs full TLS handshakes, with one request each, as fast as possible. Returns the rate."""
    output = subprocess.run(["wrk", "-t2", "-c16", f"-d{seconds}", "-H", "Connection: close",
                             f"https://127.0.0.1:{port}/livez"],
                            env={**os.environ, "OPENSSL_CONF": os.devnull},  # could select slow curves
                            stdout=subprocess.PIPE, text=True, check=True).stdout
    return float(re.search(r"Requests/sec:\s+([\d.]+)", output).group(1))


def measure_floods(table, cluster, seconds):
    """Adds rows for the heartbeat latency without and with each kind of connection flood."""
    leader = cluster.wait_leader()
    term = leader.status()["term"]

    def heartbeat_rows(when):
        for metric, latency in zip(("p50", "p99", "max"), heartbeats_ms(leader, seconds)):
            table.add(f"heartbeat round trip {when}, {metric}", latency, unit=" ms", digits=2)

    heartbeat_rows("without a flood")
    for name, flood in (("ClientHellos", send_hellos), ("full handshakes", run_handshakes)):
        with ProcessPoolExecutor(1) as pool:
            per_second = pool.submit(flood, leader.http_port, seconds)
            heartbeat_rows(f"during {name}")
            table.add(f"TLS {name} on the leader, per second", per_second.result())
    table.add("elections during the floods", leader.status()["term"] - term)


def token_flags(cluster):
    created = cluster.client("token", "new", "admin", "-role", "admin")
    created.check_returncode()
    return ["-token", created.stdout.decode().strip()]


def measure(table, rounds, seconds):
    with Cluster() as plain, Cluster(secure=True) as secured:
        plain.start()
        credentials = secured.start().credentials("anybody") + token_flags(secured)
        for name, *workload in WORKLOADS:
            # Compare within each round: the machine's speed varies more than the clusters differ.
            pairs = [(rate(plain, [], *workload, seconds), rate(secured, credentials, *workload, seconds))
                     for _ in range(2 * rounds)]
            table.add(f"{name} with TLS and a token, per second",
                      statistics.median(secured_rate for _, secured_rate in pairs))
            table.add(f"{name} with TLS and a token, relative to without",
                      statistics.median(secured_rate / plain_rate for plain_rate, secured_rate in pairs), digits=3)
        measure_floods(table, secured, seconds)
