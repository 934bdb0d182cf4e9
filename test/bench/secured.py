"""What TLS and a token cost, and what a crowd of new connections does to a leader."""

import json
import os
import re
import statistics
import subprocess
import time

from harness import Cluster, Connection, run_client

WORK = (("put", "writes", ()), ("linearizable get", "reads", ("-reads", "100")),
        ("local get", "reads", ("-reads", "100", "-local")))


def rate(cluster, credentials, kind, flags, seconds):
    done = run_client("-endpoints", f"127.0.0.1:{cluster.wait_leader().http_port}", *credentials, "-o",
                      "json", "bench", "-keep", "-connections", "64", "-warm-up", "300ms",
                      "-duration", f"{seconds}s", *flags)
    if done.returncode != 0:
        raise RuntimeError(done.stdout + done.stderr)
    return json.loads(done.stdout)[kind]["per_second"]


def heartbeats_ms(leader, seconds):
    """p99 and the longest of linearizable reads, each of which waits for a round of heartbeats."""
    link = Connection(leader.http_port, leader.cluster.tls())
    link.get("/livez")
    took, end = [], time.monotonic() + seconds
    while (begin := time.monotonic()) < end:
        if (answer := link.get("/v1/kv/none")).status != 404:
            raise RuntimeError(answer.body)
        took.append((time.monotonic() - begin) * 1000)
        time.sleep(0.005)
    link.close()
    return sorted(took)[len(took) * 99 // 100], max(took)


def crowd_rows(table, cluster, seconds):
    leader = cluster.wait_leader()
    term = leader.status()["term"]
    quiet = heartbeats_ms(leader, seconds)
    with subprocess.Popen(["wrk", "-t2", "-c16", f"-d{seconds}", "-H", "Connection: close",
                           f"https://127.0.0.1:{leader.http_port}/livez"],
                          env={**os.environ, "OPENSSL_CONF": os.devnull},  # may ask for slow curves
                          stdout=subprocess.PIPE, text=True) as crowd:
        beside = heartbeats_ms(leader, seconds)
        said = crowd.communicate()[0]
    table.add("new connections with TLS to the leader, per second",
              float(re.search(r"Requests/sec:\s+([\d.]+)", said).group(1)))
    for name, figures in (("beside them", beside), ("without them", quiet)):
        table.add(f"a round of heartbeats {name}, p99", figures[0], unit=" ms", digits=2)
        table.add(f"a round of heartbeats {name}, longest", figures[1], unit=" ms", digits=2)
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
