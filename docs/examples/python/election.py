#!/usr/bin/python3
"""Waits to become the leader, and then writes its name to "last-run" every second. Usage: election.py NAME"""

import contextlib
import os
import sys
import time

import etcd3

LEADER = "leader/scheduler"
TTL = 5
UNANSWERED = (etcd3.exceptions.ConnectionFailedError, etcd3.exceptions.ConnectionTimeoutError)
name = sys.argv[1]
endpoints = os.environ.get("ENDPOINT") or os.environ.get("ETCDCTL_ENDPOINTS") or "127.0.0.1:11000"
host, port = endpoints.split(",")[0].removeprefix("http://").rsplit(":", 1)
client = etcd3.client(host, port, timeout=2)
txn = client.transactions

# The candidate that creates the key is the leader. The others wait until the key is deleted.
while True:
    try:
        expires = time.monotonic() + TTL
        lease = client.lease(TTL)
        elected, responses = client.transaction(
            compare=[txn.create(LEADER) == 0],
            success=[txn.put(LEADER, name, lease), txn.get(LEADER)],
            failure=[txn.get(LEADER)])
    except UNANSWERED:
        time.sleep(0.2)
        continue  # This attempt may still create the key, but its lease is never renewed, so the key expires.
    _, leader = responses[-1][0]
    if elected:
        break
    print("waiting", flush=True)
    with contextlib.suppress(etcd3.Etcd3Exception):  # After a broken or compacted watch, the loop looks again.
        events, cancel = client.watch(LEADER, start_revision=leader.response_header.revision + 1)
        next(events)
        cancel()

# The leader relies on its lease only for one TTL after sending the last renewal that was confirmed.
while time.monotonic() < expires:
    try:
        # The lease can end while a write is on its way, so each write checks that the key is still this leader's.
        leading, _ = client.transaction(
            compare=[txn.create(LEADER) == leader.create_revision], success=[txn.put("last-run", name)], failure=[])
        if not leading:
            break
        print("leading", flush=True)
        time.sleep(1)
        sent = time.monotonic()
        expires = sent + lease.refresh()[0].TTL  # The TTL of an expired lease is 0.
    except UNANSWERED:
        time.sleep(0.2)
sys.exit("lost leadership")
