#!/usr/bin/env python3
"""Random requests to a real etcd and to graftd, side by side: what one answers, the other has to.

Usage: pair.py ETCD_PORT GRAFTD_PORT [--steps N] [--seed N]
Prints each difference with the request that shows it. Exit code 1 when there is one. Both stores must be
new and are written to; nobody else may use them meanwhile. Leases last an hour: time has no part in it.
"""

import argparse
import base64
import http.client
import json
import random
import sys

KEYS = ["a", "b", "c", "ca", "cb", "d"]
VALUES = ["", "1", "2", "x", "yy"]
LEASES = [7101, 7102, 7103]
REVISION_FILTERS = ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision")
# etcd 3.4 and graftd repeat an error's "message" in the field "error"; etcd 3.6 does not.
NOT_COMPARED = ("cluster_id", "member_id", "raft_term", "error")


def packed(text):
    return base64.b64encode(text.encode()).decode()


def unpacked(text):
    return base64.b64decode(text).decode()


class Server:
    """The JSON gateway of a new store."""

    def __init__(self, port):
        self.http = http.client.HTTPConnection("127.0.0.1", port, timeout=20)

    def ask(self, path, body):
        self.http.request("POST", "/v3" + path, json.dumps(body))
        return comparable(json.loads(self.http.getresponse().read()))


def comparable(value):
    if isinstance(value, list):
        return [comparable(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {name: comparable(item) for name, item in value.items() if name not in NOT_COMPARED}


class Requests:
    """Draws them. `revision` is the last that was answered."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.revision = 1

    def happens(self, share):
        return self.random.random() < share

    def key(self):
        return packed(self.random.choice(KEYS))

    def past(self):
        return max(self.revision - self.random.randrange(-2, 12), 1)

    def keys(self, open_end=True):
        wanted = {"key": self.key()}
        if self.happens(0.6):
            ends = [self.key(), packed("z")] + [packed("\0")] * open_end
            wanted["range_end"] = self.random.choice(ends)
        return wanted

    def range(self):
        wanted = self.keys()
        if self.happens(0.3):
            wanted["limit"] = self.random.randrange(4)
        if self.happens(0.3):
            wanted["revision"] = self.past()
        if self.happens(0.3):
            wanted["sort_order"] = self.random.choice(["NONE", "ASCEND", "DESCEND"])
            wanted["sort_target"] = self.random.choice(["KEY", "VERSION", "CREATE", "MOD", "VALUE"])
        for flag in ("serializable", "keys_only", "count_only"):
            if self.happens(0.1):
                wanted[flag] = True
        for name in REVISION_FILTERS:
            if self.happens(0.05):
                wanted[name] = self.past()
        return wanted

    def put(self):
        wanted = {"key": self.key(), "value": packed(self.random.choice(VALUES))}
        if self.happens(0.2):
            wanted["lease"] = self.random.choice(LEASES)
        if self.happens(0.3):
            wanted["prev_kv"] = True
        if self.happens(0.1):
            wanted["ignore_value"] = True
            wanted["value"] = "" if self.happens(0.8) else wanted["value"]
        if self.happens(0.1):
            wanted["ignore_lease"] = True
            if self.happens(0.8):
                wanted.pop("lease", None)
        return wanted

    def plain_put(self):
        """With one fault at most: which of two is told may differ."""
        wanted = self.put()
        if wanted.get("ignore_value"):
            wanted.pop("lease", None)
        return wanted

    def delete(self, open_end=True):
        return {**self.keys(open_end), "prev_kv": self.happens(0.4)}

    def compare(self):
        target = self.random.choice(["VERSION", "CREATE", "MOD", "VALUE", "LEASE"])
        wanted = {**self.keys(), "target": target,
                  "result": self.random.choice(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])}
        if target == "VALUE":
            wanted["value"] = packed(self.random.choice(VALUES))
        elif target == "LEASE":
            wanted["lease"] = self.random.choice([0, *LEASES])
        elif target == "VERSION":
            wanted["version"] = self.random.randrange(-1, 4)
        else:
            wanted[target.lower() + "_revision"] = self.past()
        return wanted

    def operation(self, deep):
        # No transaction of graftd puts and deletes the same key. etcd overlooks it where a range has
        # no end, or where one of them is in an inner transaction (docs/guides/etcd-compatibility.md).
        kinds = ["range", "put", "put"] + ["txn"] * (deep < 2) + ["delete_range"] * (deep == 0)
        kind = self.random.choice(kinds)
        body = {"range": self.range, "put": self.put, "delete_range": lambda: self.delete(False),
                "txn": lambda: self.transaction(deep + 1)}[kind]()
        return {"request_" + kind: body}

    def transaction(self, deep=0):
        def some(make, most):
            return [make() for _ in range(self.random.randrange(most))]
        return {"compare": some(self.compare, 3),
                "success": some(lambda: self.operation(deep), 4),
                "failure": some(lambda: self.operation(deep), 4)}

    def next(self):
        lease = {"ID": self.random.choice(LEASES)}
        return self.random.choices([
            ("/kv/put", self.plain_put), ("/kv/range", self.range), ("/kv/deleterange", self.delete),
            ("/kv/txn", self.transaction),
            ("/lease/grant", lambda: {**lease, "TTL": 3600}),
            ("/lease/revoke", lambda: lease),
            ("/lease/timetolive", lambda: {**lease, "keys": True}),
            ("/lease/leases", dict),
            ("/kv/compaction", lambda: {"revision": self.past()}),
        ], [30, 25, 8, 25, 3, 2, 2, 1, 1])[0]


def simplified(path, answer):
    """Without what depends on time, or on the order of a set."""
    if path == "/lease/timetolive":
        answer.pop("TTL", None)
        answer["keys"] = sorted(answer.get("keys", []))
    if path == "/lease/leases":
        answer["leases"] = sorted(answer.get("leases", []), key=str)
    return answer


FAULTS = {"etcdserver: " + text for text in (
    "key not found", "requested lease not found", "mvcc: required revision has been compacted",
    "mvcc: required revision is a future revision")}


def agree(path, wanted, told):
    """Of several faults in one transaction either may be told."""
    return wanted == told or (path == "/kv/txn" and {wanted.get("message"), told.get("message")} <= FAULTS)


def compare(etcd_port, graftd_port, steps, seed, say=print):
    """How many steps were answered in different ways."""
    etcd, graftd = Server(etcd_port), Server(graftd_port)
    requests = Requests(seed)
    differences = 0
    for step in range(steps):
        path, make = requests.next()
        body = make()
        wanted = simplified(path, etcd.ask(path, body))
        told = simplified(path, graftd.ask(path, body))
        requests.revision = int(wanted.get("header", {}).get("revision", requests.revision))
        if not agree(path, wanted, told):
            differences += 1
            say(f"step {step}: POST /v3{path} {json.dumps(body)}\n  etcd   {json.dumps(wanted)}"
                f"\n  graftd {json.dumps(told)}")
    return differences


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("etcd_port", type=int)
    parser.add_argument("graftd_port", type=int)
    parser.add_argument("--steps", type=int, default=10_000)
    parser.add_argument("--seed", type=int, default=1)
    chosen = parser.parse_args()
    differences = compare(chosen.etcd_port, chosen.graftd_port, chosen.steps, chosen.seed)
    print(f"{chosen.steps} steps, {differences} differences")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
