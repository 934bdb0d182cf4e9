"""A booking service with one classic bug for each round of `graftd demo -faults`.

usage: booking_program.py PART buggy|fixed

Each part checks its own result, and prints BROKEN if that is wrong. It uses etcd's JSON gateway.
"""

import base64
import http.client
import json
import os
import sys
import threading
import time

NODES = os.environ["ETCDCTL_ENDPOINTS"].split(",")
IS_FIXED = sys.argv[2] == "fixed"


class Failure(Exception):
    pass


def send(path, node=0, timeout=30, **body):
    connection = http.client.HTTPConnection(NODES[node], timeout=timeout)
    connection.request("POST", "/v3/" + path, json.dumps(body, default=lambda data: base64.b64encode(data).decode()))
    response = connection.getresponse()
    if response.status != 200:
        raise Failure(response.read())
    return response


def call(path, **body):
    return json.load(send(path, **body))


def retried(path, **body):
    while True:
        try:
            return call(path, **body)
        except Failure:
            pass


def read(key, **options):
    return call("kv/range", key=key, **options).get("kvs", [{}])[0]


def put_if_unchanged(key, value, revision):
    unchanged = {"key": key, "target": "MOD", "mod_revision": revision}
    return retried("kv/txn", compare=[unchanged], success=[{"request_put": {"key": key, "value": value}}])


def book():
    """Books seats. The bug takes the failure of a repeated transaction for another guest's booking."""
    for seat in (b"seat/%d" % number for number in range(6)):
        is_booked = put_if_unchanged(seat, b"Ada", 0).get("succeeded")
        if not is_booked and not (IS_FIXED and base64.b64decode(read(seat)["value"]) == b"Ada"):
            return "a guest was turned away from their own seat"
    return None


def reprice():
    """Raises a price. The bug repeats a plain put, whose first attempt can overwrite a later price."""
    for price in (b"%d" % number for number in range(12)):
        if IS_FIXED:
            put_if_unchanged(b"price", price, read(b"price").get("mod_revision", 0))
        else:
            retried("kv/put", key=b"price", value=price)
    latest = int(read(b"price")["mod_revision"])
    prices = [int(base64.b64decode(read(b"price", revision=revision)["value"])) for revision in range(2, latest + 1)]
    return None if prices == sorted(prices) else "the price went back"


def notify():
    """Sees every booking. The bug resumes a broken watch at the present."""
    seen, revision, everything = set(), 1, {"key": b"seat/", "range_end": b"seat0"}
    lines, has_watched = iter(()), False
    for seat in (b"seat/%d" % number for number in range(5)):
        written = int(call("kv/put", key=seat)["header"]["revision"])
        while revision < written:
            result = json.loads(next(lines, "{}")).get("result")
            if result is None:
                start = revision + 1 if IS_FIXED or not has_watched else 0
                has_watched = True
                lines = send("watch", create_request={**everything, "start_revision": start})
                next(lines)
                revision = revision if start else written
            elif result.get("canceled"):
                listing = call("kv/range", **everything)
                seen |= {pair["key"] for pair in listing["kvs"]}
                revision, lines = int(listing["header"]["revision"]), iter(())
            else:
                seen |= {event["kv"]["key"] for event in result["events"]}
                revision = int(result["events"][-1]["kv"]["mod_revision"])
    return None if len(seen) == 5 else "a booking was missed"


def register():
    """Stays registered. The bug never creates its key again."""
    def create():
        lease = call("lease/grant", TTL=3)["ID"]
        call("kv/put", key=b"desk", lease=lease)
        return lease

    lease = create()
    for _ in range(5):
        if "TTL" not in call("lease/keepalive", ID=lease)["result"] and IS_FIXED:
            create()
            break
    return None if read(b"desk") else "the desk is not registered"


def confirm():
    """Shows a booking on another node. The bug uses a serializable read."""
    missing = []

    def book_and_show(seat):
        retried("kv/put", key=seat)
        if not read(seat, node=1, serializable=not IS_FIXED):
            missing.append(seat)

    guests = [threading.Thread(target=book_and_show, args=[b"seat/%d" % number]) for number in range(4)]
    for guest in guests:
        guest.start()
    for guest in guests:
        guest.join()
    return "a confirmed booking was not found" if missing else None


def hold_briefly():
    """Renews a lease a few times, and ends long before its TTL."""
    lease = call("lease/grant", TTL=60)["ID"]

    def renew():
        for _ in range(4):
            call("lease/keepalive", ID=lease)

    renewer = threading.Thread(target=renew, daemon=True)
    renewer.start()
    deadline = time.monotonic() + 30
    while renewer.is_alive() and time.monotonic() < deadline:
        connection = http.client.HTTPConnection(NODES[0])
        connection.request("GET", "/chaos")
        if any(fault["counts"]["hit"] for fault in json.load(connection.getresponse())["client_faults"]):
            break
        renewer.join(0.05)


if problem := globals()[sys.argv[1]]():
    sys.exit(f"BROKEN: {problem}")
