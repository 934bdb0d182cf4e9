#!/usr/bin/python3
"""Acquires a lock, reads a line, and writes it to the key "report" only if the lock is still held."""

import contextlib
import os
import sys
import time

import etcd3
import grpc

LOCK = "locks/report"
endpoints = os.environ.get("ENDPOINT") or os.environ.get("ETCDCTL_ENDPOINTS") or "127.0.0.1:11000"
host, port = endpoints.split(",")[0].removeprefix("http://").rsplit(":", 1)
client = etcd3.client(host, port, timeout=5)
txn = client.transactions


def retry(request, *arguments, **options):
    """Repeats a request until it is answered. A failed attempt may have been applied, or may be applied later."""
    while True:
        try:
            return request(*arguments, **options)
        except (etcd3.exceptions.ConnectionFailedError, etcd3.exceptions.ConnectionTimeoutError):
            time.sleep(0.2)


def revoke(lease):
    try:
        retry(lease.revoke)
    except grpc.RpcError as error:
        if error.code() != grpc.StatusCode.NOT_FOUND:  # An earlier attempt may have revoked the lease.
            raise


# client.lock() provides no fencing token, so this loop creates the lock's key itself.
while True:
    lease = retry(client.lease, ttl=30)  # Longer work must call lease.refresh().
    _, responses = retry(
        client.transaction,
        compare=[txn.create(LOCK) == 0], success=[txn.put(LOCK, "", lease), txn.get(LOCK)], failure=[txn.get(LOCK)])
    _, holder = responses[-1][0]
    if holder.lease_id == lease.id:  # An attempt that timed out may have created the key.
        break
    revoke(lease)  # Without its lease, a late attempt cannot take the lock.
    print("waiting", flush=True)
    with contextlib.suppress(etcd3.Etcd3Exception):  # After a broken or compacted watch, the loop looks again.
        events, cancel = client.watch(LOCK, start_revision=holder.response_header.revision + 1)
        next(events)
        cancel()

# Each holder creates the key anew, so its create revision is a token that only grows.
token = holder.create_revision
print(f"locked with token {token}; type a line", flush=True)
line = sys.stdin.readline().rstrip("\n")

# The lease may have expired by now. The comparisons and the write are one atomic step.
# The receipt prevents a second write, and shows whether an attempt that timed out was applied.
receipt = f"receipts/{token}"
written, responses = retry(
    client.transaction,
    compare=[txn.create(LOCK) == token, txn.create(receipt) == 0],
    success=[txn.put("report", line), txn.put(receipt, "")],
    failure=[txn.get(receipt)])
if not written and not responses[0]:
    sys.exit(f"refused: token {token} is stale")
print("written", flush=True)
revoke(lease)  # Deletes the lock's key. From now on, the token alone stops a late attempt.
retry(client.delete, receipt)
