#!/usr/bin/python3
"""Waits to become the leader, and then writes its name to "last-run" every second. Usage: election.py NAME"""

import os
import sys
import time

import etcd3

LEADER = "leader/scheduler"
name = sys.argv[1]
host, port = os.environ.get("ENDPOINT", "127.0.0.1:11000").rsplit(":", 1)
client = etcd3.client(host, port, timeout=5)
txn = client.transactions

# The candidate that creates the key is the leader. The others wait until the key is deleted.
while True:
    lease = client.lease(ttl=5)
    elected, responses = client.transaction(
        compare=[txn.create(LEADER) == 0],
        success=[txn.put(LEADER, name, lease), txn.get(LEADER)],
        failure=[txn.get(LEADER)])
    _, leader = responses[-1][0]
    if elected:
        break
    lease.revoke()
    print("waiting", flush=True)
    client.watch_once(LEADER, start_revision=leader.response_header.revision + 1)

# A leader can lose its lease at any moment, so each write checks that the key is still its own.
# A request that fails or times out raises an exception, which also stops the work.
while True:
    leading, _ = client.transaction(
        compare=[txn.create(LEADER) == leader.create_revision], success=[txn.put("last-run", name)], failure=[])
    if not leading:
        sys.exit("lost leadership")
    print("leading", flush=True)
    time.sleep(1)
    lease.refresh()
