#!/usr/bin/python3
"""Acquires a lock, reads a line, and writes it to the key "report" only if the lock is still held."""

import os
import sys

import etcd3

LOCK = "locks/report"
host, port = os.environ.get("ENDPOINT", "127.0.0.1:11000").rsplit(":", 1)
client = etcd3.client(host, port, timeout=5)
txn = client.transactions

# client.lock() provides no fencing token, so this loop creates the lock's key itself.
while True:
    lease = client.lease(ttl=30)  # Longer work must call lease.refresh().
    acquired, responses = client.transaction(
        compare=[txn.create(LOCK) == 0],
        success=[txn.put(LOCK, "", lease), txn.get(LOCK)],
        failure=[txn.get(LOCK)])
    _, holder = responses[-1][0]
    if acquired:
        break
    lease.revoke()
    print("waiting", flush=True)
    client.watch_once(LOCK, start_revision=holder.response_header.revision + 1)

# Each holder creates the key anew, so its create revision is a token that only grows.
token = holder.create_revision
print(f"locked with token {token}; type a line", flush=True)
line = sys.stdin.readline().rstrip("\n")

# The lease may have expired by now. The comparison and the write are one atomic step.
written, _ = client.transaction(
    compare=[txn.create(LOCK) == token], success=[txn.put("report", line)], failure=[])
if not written:
    sys.exit(f"refused: token {token} is stale")
print("written", flush=True)
lease.revoke()  # Deletes the key, which releases the lock.
