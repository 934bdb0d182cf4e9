"""The cheapest requests with the largest effect, for every method of both APIs. effects_test.py sends them.

The user "app" may write the prefix "a/", below which STORES puts its data.
"""

import dataclasses
import json

from harness.wire import field, prefix_range

LEASE = 7  # Holds the small keys of the mixed store.
WAITER_LEASE = 8
LARGE = 1_400_000
PADDING = field(1000, bytes(LARGE))  # An unknown field, which gzip shrinks to 1.4 KB.
ALL = prefix_range(b"a/")
VALUES = [b"a/value/%d" % number for number in range(16)]
LONG_NAME = b"a/" + b"n" * 700_000
OK, INVALID, DENIED = "grpc 0", "grpc 3", "grpc 7"
STARTED = "http 200"  # The first message of a call, or the response to an HTTP request.
WAITS = ""  # No reply is expected.


def put(key, value=b"", lease=0):
    return field(2, field(1, key) + field(2, value) + field(3, lease))


def txn(operations):
    """Returns a TxnRequest that runs up to 74,088 RequestOps, nested so that etcd's limit of 128 admits it."""
    while len(operations) > 42:
        operations = [field(4, txn(operations[first:first + 42])) for first in range(0, len(operations), 42)]
    return b"".join(field(2, operation) for operation in operations)


def comparisons(count, prefix=b"a/", target=field(4, 1 << 40)):
    """Returns RequestOps with `count` true comparisons of a prefix."""
    one = field(1, field(1, 3) + field(3, prefix) + target + field(64, prefix[:-1] + b"0"))
    return [field(4, one * 40)] * (count // 40)


def keys(prefix, count, length=0, lease=0):
    """Yields the TxnRequests that create `count` keys."""
    step = max(1_000_000 // max(length, 100), 1)
    for first in range(0, count, step):
        yield txn([put((b"%s%06d" % (prefix, number)).ljust(length, b"k"), lease=lease)
                   for number in range(first, min(first + step, count))])


def mixed_store():
    yield from keys(b"a/small/", 120_000, lease=LEASE)
    yield txn([put(b"other/large", bytes(LARGE))])
    yield from keys(b"a/long/", 8, LARGE)
    yield from (txn([put(key, bytes(LARGE))]) for key in VALUES)
    yield txn([put(LONG_NAME + b"/0")])


# All but the first fill the quota of 126 MiB.
STORES = {"mixed": mixed_store,
          "short keys": lambda: keys(b"a/", 770_000),
          "long keys": lambda: keys(b"a/", 30_000, 4100),
          "huge keys": lambda: keys(b"a/", 92, LARGE)}


@dataclasses.dataclass
class Case:
    """One request, which many connections send repeatedly."""

    what: str
    body: bytes = b""
    reply: str = OK  # A reply that proves that the request has had its effect, or has reached its limit.
    target: str = ""  # The URL, if the method is an HTTP route that needs more than its pattern.
    user: str = "app"
    store: str = "mixed"
    writes: bool = False
    gives_up: bool = False  # The client waits for only 10 ms, and sends the request again.


def write(what, body=b"", reply=STARTED, **options):
    """The few calls that are admitted may all be on connections that do not read, where OK never arrives."""
    return Case(what, body, reply, writes=True, **options)


def get(target, **options):
    return Case(target, reply=STARTED, target=target, **options)


def change(target, body=b"", reply=STARTED, **options):
    return write(target, body, reply, target=target, **options)


def as_json(value):
    return json.dumps(value).encode()


PUT_X = [put(b"a/x")]
FULL_STORES = list(STORES)[1:]
LEADER = field(1, field(2, VALUES[0]))

# A method that only administrators may call needs no row: by default, "app" sends the largest body and is denied.
CASES = {
    "KV/Range": [Case("all keys", ALL, STARTED),
                 Case("sorted by value", ALL + field(3, 1) + field(5, 2) + field(6, 4), STARTED),
                 Case("sorted without a limit", prefix_range(b"a/small/") + field(5, 2) + field(6, 3)),
                 Case("all keys", ALL, STARTED, store="huge keys"),
                 Case("filtered", ALL + field(10, 1 << 40), STARTED)],
    "KV/RangeStream": [Case("all keys", ALL, STARTED), Case("a long range", prefix_range(LONG_NAME))],
    "KV/Put": [write("a compressed value", field(1, b"a/x") + field(2, bytes(LARGE))),
               write("ignore_value and prev_kv", field(1, VALUES[0]) + field(4, 1) + field(5, 1))],
    "KV/DeleteRange": [write("all keys", ALL + field(3, 1), store=store) for store in STORES],
    "KV/Txn": [
        write("comparisons above the limit", txn(PUT_X + comparisons(20_000)), INVALID),
        write("comparisons below the limit", txn(PUT_X + comparisons(80, b"a/small/"))),
        write("comparisons before a long key", txn(PUT_X + comparisons(20_000, b"a/k/"))),
        write("comparisons of values",
              txn(PUT_X + comparisons(800, target=field(2, 3) + field(7, bytes(1000)))), INVALID),
        write("ignore_value", txn([field(2, field(1, key) + field(5, 1)) for key in VALUES])),
        write("deletes around reads", txn([field(3, ALL)] * 10_000 + [
            field(1, field(1, b"a/%d" % number)) for number in range(10_000)]), INVALID),
        write("overlapping deletes", txn([field(3, prefix_range(b"a/long/"))] * 20_000)),
        write("reads beside a write", txn(PUT_X + [field(1, ALL)] * 10_000), WAITS),
        Case("only comparisons", txn(comparisons(20_000)), WAITS),
        Case("only comparisons", txn(comparisons(100)), WAITS, store="huge keys")],
    "KV/Compact": [write("all history", field(1, 30), user="root")],
    "Watch/Watch": [Case("all history", field(1, ALL + field(3, 1) + field(6, 1)), STARTED),
                    Case("a long range", field(1, prefix_range(LONG_NAME)), STARTED)],
    "Lease/LeaseGrant": [write("padded", field(1, 1000) + PADDING)],
    "Lease/LeaseRevoke": [write("many keys", field(1, LEASE))],
    "Lease/LeaseKeepAlive": [Case("many keys", field(1, LEASE) + PADDING, STARTED)],
    "Lease/LeaseTimeToLive": [Case("many keys", field(1, LEASE) + field(2, 1))],
    "Lease/LeaseLeases": [Case("padded", PADDING)],
    "Cluster/MemberList": [Case("linearizable", field(1, 1))],
    "Maintenance/Status": [Case("padded", PADDING)],
    "Maintenance/Alarm": [Case("padded", PADDING)],
    "Maintenance/Defragment": [Case("as root", user="root")],
    "Maintenance/Hash": [Case("all keys")],
    "Maintenance/HashKV": [Case("an old revision", field(1, 30))],
    "Maintenance/Snapshot": [Case("as root", reply=STARTED, user="root")],
    "Lock/Lock": [write("a long name", field(1, LONG_NAME) + field(2, WAITER_LEASE), "grpc 8"),
                  write("many contenders", field(1, b"a/small") + field(2, WAITER_LEASE), WAITS),
                  write("long contenders", field(1, b"a/long") + field(2, WAITER_LEASE), WAITS)],
    "Lock/Unlock": [write("a long key", field(1, LONG_NAME + b"/0"))],
    "Election/Campaign": [
        write("a large value", field(1, b"a/value") + field(2, WAITER_LEASE) + field(3, bytes(LARGE)), WAITS)],
    "Election/Proclaim": [write("a large value", LEADER + field(2, bytes(LARGE)), "grpc 2")],
    "Election/Leader": [Case("many candidates", field(1, b"a/small")), Case("a large value", field(1, b"a/value")),
                        Case("long candidates", field(1, b"a/long"))],
    "Election/Observe": [Case("a long name", field(1, LONG_NAME), STARTED),
                         Case("a large value", field(1, b"a/value"), STARTED),
                         Case("without permission", field(1, bytes(LARGE)), DENIED)],
    "Election/Resign": [write("padded", LEADER + PADDING, "grpc 2")],
    "Auth/AuthStatus": [Case("empty")],
    "Auth/Authenticate": [write("a login", field(1, b"app") + field(2, b"app-password"))],
    "Health/Check": [Case("empty")],
    "Health/Watch": [Case("empty", reply=STARTED)],

    "POST /key": [change("/key", as_json({f"a/{number}": "" for number in range(1000)}))],
    "GET /key/*": [get("/key/a%2Fvalue%2F0")],
    "DELETE /key/*": [change("/key/a%2Fvalue%2F0")],
    "GET /v1/kv/*": [get("/v1/kv/a/value/0?json")],
    "PUT /v1/kv/*": [change("/v1/kv/a/value/0?prev&ttl=1h")],
    "DELETE /v1/kv/*": [change("/v1/kv/a/value/0")],
    "GET /v1/kv": [get("/v1/kv?prefix=a/small/"), get("/v1/kv?prefix=a/&count&revision=2")],
    "DELETE /v1/kv": [change("/v1/kv?prefix=a/&timeout=1m", store=store) for store in FULL_STORES],
    "GET /v1/watch": [get("/v1/watch?prefix=a/&start_revision=1&prev_kv")],
    "GET /v1/history": [get("/v1/history?prefix=a/&limit=10000")],
    "GET /v1/usage": [get("/v1/usage?prefix=a/small/"), get("/v1/usage?prefix=a/long/"),
                      get("/v1/usage?prefix=a/", store="huge keys")],
    "POST /v1/txn": [change("/v1/txn", as_json({"if": [{"prefix": "a/", "version": 0, "is": ">"}] * 999,
                                                "then": [{"put": "a/x", "value": ""}]}), "http 400"),
                     write("comparisons of one value",
                           as_json({"if": [{"key": "a/value/0", "value": "a", "is": "<"}] * 45,
                                    "then": [{"put": "a/x", "value": ""}]}), target="/v1/txn")],
    "POST /v1/compact": [change("/v1/compact", user="root")],
    "GET /v1/snapshot": [get("/v1/snapshot", user="root")],
    "POST /v1/leases": [change("/v1/leases?ttl=1h", reply="http 201")],
    "GET /v1/leases/*": [get(f"/v1/leases/{LEASE}")],
    "DELETE /v1/leases/*": [change(f"/v1/leases/{LEASE}")],
    "POST /v1/leases/*": [get(f"/v1/leases/{LEASE}/keepalive")],
    "POST /v1/sessions": [change("/v1/sessions", reply="http 201")],
    "POST /v1/login": [change("/v1/login", as_json({"user": "app", "password": "app-password"}))],
    "DELETE /v1/login": [change("/v1/login")],
    **{f"GET {path}": [get(path)] for path in (
        "/v1/events", "/v1/leases", "/v1/status", "/v1/members", "/v1/leader", "/v1/login", "/livez", "/readyz",
        "/health", "/livez/serializable_read", "/readyz/data_corruption", "/readyz/serializable_read",
        "/readyz/linearizable_read", "/readyz/non_learner", "/version", "/metrics", "/openapi.json")},
}
