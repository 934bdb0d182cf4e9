"""What TLS and a token cost, and what a crowd of new connections does to a leader."""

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

WORK = (("put", "writes", ()), ("linearizable get", "reads", ("-reads", "100")),
        ("local get", "reads", ("-reads", "100", "-local")))
RETRY = hashlib.sha256(b"HelloRetryRequest").digest()  # RFC 8446, 4.1.3


def rate(cluster, credentials, kind, flags, seconds):
    done = run_client("-endpoints", f"127.0.0.1:{cluster.wait_leader().http_port}", *credentials, "-o",
                      "json", "bench", "-keep", "-connections", "64", "-warm-up", "300ms",
                      "-duration", f"{seconds}s", *flags)
    if done.returncode != 0:
        raise RuntimeError(done.stdout + done.stderr)
    return json.loads(done.stdout)[kind]["per_second"]


def heartbeats_ms(leader, seconds):
    """p50, p99 and the longest of linearizable reads: each waits for a round of heartbeats."""
    link = Connection(leader.http_port, leader.cluster.tls())
    link.get("/livez")
    took, end = [], time.monotonic() + seconds
    while (begin := time.monotonic()) < end:
        if (answer := link.get("/v1/kv/none")).status != 404:
            raise RuntimeError(answer.body)
        took.append((time.monotonic() - begin) * 1000)
        time.sleep(0.005)
    link.close()
    return statistics.median(took), sorted(took)[len(took) * 99 // 100], max(took)


def client_hello():
    """The first bytes of a client of TLS 1.3, with a key of the curve that a node wants."""
    sent, context = ssl.MemoryBIO(), ssl.create_default_context()
    context.set_ecdh_curve("X25519")
    session = context.wrap_bio(ssl.MemoryBIO(), sent, server_hostname="a")
    with contextlib.suppress(ssl.SSLWantReadError):
        session.do_handshake()
    return sent.read()


def send_hellos(port, seconds, per_second=1000):
    """New connections at that rate; how many a second were answered. Each sends the same hello, for
    which the node makes a key and signs, and leaves at the answer: that costs the crowd little."""
    os.nice(19)
    hello, answered, begun = client_hello(), 0, 0
    with selectors.DefaultSelector() as waiting:
        begin = time.monotonic()
        while (passed := time.monotonic() - begin) < seconds:
            while begun < passed * per_second:
                begun += 1
                link = socket.create_connection(("127.0.0.1", port))
                link.sendall(hello)
                waiting.register(link, selectors.EVENT_READ)
            for ready, _ in waiting.select(1 / per_second):
                answer = ready.fileobj.recv(4096)
                if RETRY in answer:
                    raise RuntimeError("the node asks for another hello, which costs it nothing")
                answered += answer.startswith(b"\x16")
                waiting.unregister(ready.fileobj)
                ready.fileobj.close()
    return answered / seconds


def shake_hands(port, seconds):
    """Whole handshakes with a request each, as many as the cores bear; how many a second."""
    said = subprocess.run(["wrk", "-t2", "-c16", f"-d{seconds}", "-H", "Connection: close",
                           f"https://127.0.0.1:{port}/livez"],
                          env={**os.environ, "OPENSSL_CONF": os.devnull},  # may ask for slow curves
                          stdout=subprocess.PIPE, text=True, check=True).stdout
    return float(re.search(r"Requests/sec:\s+([\d.]+)", said).group(1))


def crowd_rows(table, cluster, seconds):
    leader = cluster.wait_leader()
    term = leader.status()["term"]

    def heartbeat_rows(when):
        for figure, took in zip(("p50", "p99", "longest"), heartbeats_ms(leader, seconds)):
            table.add(f"a round of heartbeats {when}, {figure}", took, unit=" ms", digits=2)

    heartbeat_rows("without a crowd")
    for name, crowd in (("hellos", send_hellos), ("whole handshakes", shake_hands)):
        with ProcessPoolExecutor(1) as beside:
            per_second = beside.submit(crowd, leader.http_port, seconds)
            heartbeat_rows(f"beside {name}")
            table.add(f"{name} of TLS with the leader, per second", per_second.result())
    table.add("elections meanwhile", leader.status()["term"] - term)


def token_flags(cluster):
    made = cluster.client("token", "new", "admin", "-role", "admin")
    made.check_returncode()
    return ["-token", made.stdout.decode().strip()]


def measure(table, rounds, seconds):
    with Cluster() as plain, Cluster(secure=True) as closed:
        plain.start()
        credentials = closed.start().credentials("anybody") + token_flags(closed)
        for name, *work in WORK:
            # Round by round: the machine's speed swings more than the two differ.
            pairs = [(rate(plain, [], *work, seconds), rate(closed, credentials, *work, seconds))
                     for _ in range(2 * rounds)]
            table.add(f"{name} with TLS and a token, per second",
                      statistics.median(with_both for _, with_both in pairs))
            table.add("that in relation to neither",
                      statistics.median(with_both / bare for bare, with_both in pairs), digits=3)
        crowd_rows(table, closed, seconds)
