"""Tests what the faults of `graftd chaos clients` do to the clients of etcd's API, and what the trace records."""

import contextlib
import json
import os
import re

import pytest

from harness import Cluster, chaos, run_graftd, wait_until
from harness.gateway import call, post, reply, send
from harness.grpc_client import GrpcConnection, GrpcError
from harness.wire import field

TIMED_OUT = "etcdserver: request timed out"


@pytest.fixture
def node():
    with Cluster(1) as cluster:
        cluster.flags = ["-trace", "full", "-events", os.path.join(cluster.directory, "events")]
        yield cluster.start().nodes[0]


def inject(node, *arguments):
    run = chaos(node, "clients", *arguments)
    assert run.returncode == 0, run.stderr
    return run.stdout.decode()


def events(node, kind):
    with open(os.path.join(node.cluster.directory, "events")) as file:
        return [json.loads(line)["d"] for line in file if line.endswith("\n") and f'"type":"{kind}"' in line]


def hits(node, effect):
    return wait_until(f"a hit that is {effect}",
                      lambda: [hit["text"] for hit in events(node, "fault.hit") if hit["effect"] == effect])


def revision_of(node, key, token=None):
    """Returns the key's mod revision, or 0 if it does not exist."""
    return int(call(node, "kv/range", token, key=key).get("kvs", [{}])[0].get("mod_revision", 0))


def first_timeout(write):
    """Calls write(0), write(1) and so on, and returns the number whose reply is a timeout."""
    for number in range(4):
        message = write(number).get("message")
        assert message in (None, TIMED_OUT)
        if message:
            return number
    pytest.fail("none of the first four writes timed out")


def grpc_put(node, number):
    with GrpcConnection(node.http_port) as connection:
        try:
            connection.call("/etcdserverpb.KV/Put", field(1, b"k%d" % number) + field(2, b"secret"))
        except GrpcError as error:
            assert "request timed out" in str(error).replace("%20", " ")
            return {"message": TIMED_OUT}
    return {}


def lease(node, ttl):
    return call(node, "lease/grant", TTL=ttl)["ID"]


# Each write changes a key that begins with "k" and its number.
WRITES = {
    "put": lambda node, number: reply(node, "kv/put", key=b"k%d" % number, value=b"secret"),
    "grpc": grpc_put,
    "txn": lambda node, number: reply(node, "kv/txn", success=[{"request_put": {"key": b"k%d" % number}}]),
    "else": lambda node, number: reply(node, "kv/txn", compare=[{"key": b"no", "target": "VERSION", "version": 1}],
                                       failure=[{"request_put": {"key": b"k%d" % number}}]),
    "lock": lambda node, number: reply(node, "lock/lock", name=b"k%d" % number, lease=lease(node, 60)),
    "campaign": lambda node, number: reply(node, "election/campaign", name=b"k%d" % number, lease=lease(node, 60)),
}


def count_keys(node, number):
    return int(call(node, "kv/range", key=b"k%d" % number, range_end=b"k%d" % (number + 1)).get("count", 0))


@pytest.mark.parametrize("write", WRITES)
def test_lose_applies_a_write_and_answers_with_a_timeout(node, write):
    inject(node, "lose")
    number = first_timeout(lambda number: WRITES[write](node, number))
    assert count_keys(node, number) == 1
    [text] = hits(node, "lost")
    assert re.fullmatch(rf'a write to "k{number}\S*" was applied at revision {number + 2}, but .*', text)


@pytest.mark.parametrize("write", WRITES)
def test_late_applies_a_write_after_its_timeout(node, write):
    inject(node, "late")
    number = first_timeout(lambda number: WRITES[write](node, number))
    assert re.fullmatch(rf'the held write to "k{number}\S*" .* at revision {number + 2}', hits(node, "released")[0])
    assert count_keys(node, number) == 1
    assert "secret" not in json.dumps(events(node, "fault.hit"))


def test_a_late_write_overwrites_a_later_one(node):
    inject(node, "late")

    def is_overtaken():
        while "message" not in reply(node, "kv/put", key=b"k", value=b"late"):
            pass
        assert node.request("PUT", "/v1/kv/k", "later").status == 200
        wait_until("the held write", lambda: len(hits(node, "released")) == len(hits(node, "held")))
        return node.request("GET", "/v1/kv/k").body == b"late"
    wait_until("a write that is applied after a later one", is_overtaken)  # A slow test can miss the 0.7 s.


@pytest.mark.parametrize("fault", ["lose", "late"])
def test_one_of_the_first_four_writes_is_hit_although_they_go_to_different_nodes(fault):
    with Cluster(3) as cluster:
        nodes = cluster.start().nodes

        def write(number):
            call(nodes[number % 3], "kv/range", key=b"k")  # The node learns of the earlier writes.
            return reply(nodes[number % 3], "kv/put", key=b"k")

        for seed in range(8):
            before = revision_of(nodes[0], b"k") or 1
            for node in nodes:
                revision_of(node, b"k")
                inject(node, fault, "-seed", str(seed))
            last = before + first_timeout(write) + 1
            wait_until("the write that timed out", lambda: revision_of(nodes[0], b"k") == last)


def test_lose_spares_writes_that_change_nothing(node):
    inject(node, "lose")
    for _ in range(8):
        call(node, "kv/deleterange", key=b"absent")
        call(node, "kv/txn", compare=[{"key": b"no", "target": "VERSION", "version": 1}],
             success=[{"request_put": {"key": b"k"}}])
    first_timeout(lambda _: reply(node, "kv/put", key=b"k"))


def test_the_same_seed_hits_the_same_writes(node):
    def timeouts(seed):
        inject(node, "lose", "-seed", seed)
        return [number for number in range(30) if "message" in reply(node, "kv/put", key=b"k")]
    assert timeouts("5") == timeouts("5") != timeouts("6")


@pytest.mark.parametrize("fault", ["lose", "late", "watch", "lease"])
def test_reads_and_the_http_api_are_never_disturbed(node, fault):
    inject(node, fault)
    held = lease(node, 60)
    for _ in range(12):
        assert node.request("PUT", "/v1/kv/k", "v").status == 200
        assert node.request("POST", f"/v1/leases/{held}/keepalive").status == 200
        call(node, "kv/range", key=b"k")
        call(node, "kv/txn", success=[{"request_range": {"key": b"k"}}])
        call(node, "lease/revoke", ID=lease(node, 60))
    assert node.request("GET", "/chaos").json()["client_faults"][0]["counts"] == {"seen": 0, "hit": 0}


@pytest.mark.parametrize("fault", ["lose", "late"])
def test_a_denial_is_never_hidden(fault):
    with Cluster(1, flags=["-access-rules", "etcd"]) as cluster:
        node = cluster.start().nodes[0]
        inject(node, fault)
        call(node, "auth/role/add", name="writer")
        call(node, "auth/role/grant", name="writer", perm={"permType": "READWRITE", "key": b"k"})
        for user, role in (("root", "root"), ("alice", "writer")):
            call(node, "auth/user/add", name=user, password="long-password")
            call(node, "auth/user/grant", user=user, role=role)
        call(node, "auth/enable")
        token = call(node, "auth/authenticate", name="alice", password="long-password")["token"]
        for _ in range(8):
            assert reply(node, "kv/put", token, key=b"other")["message"] == "etcdserver: permission denied"
        number = first_timeout(lambda _: reply(node, "kv/put", token, key=b"k"))
        wait_until("the write", lambda: revision_of(node, b"k", token) == number + 2)


@contextlib.contextmanager
def stream(node, path, *requests):
    """Yields an iterator over the lines of a stream of the gateway."""
    with contextlib.closing(send(node, path, *requests)) as connection:
        def lines():
            yield from map(json.loads, connection.getresponse())
        yield lines()


def test_watch_breaks_a_stream_in_place_of_an_event(node):
    inject(node, "watch")
    with stream(node, "watch", {"create_request": {"key": b"k"}}) as lines:
        assert next(lines)["result"]["created"]
        for revision in range(2, 6):
            call(node, "kv/put", key=b"k")
            if "error" in (line := next(lines)):
                break
            assert line["result"]["events"][0]["kv"]["mod_revision"] == str(revision)
    assert "transport is closing" in json.dumps(line)
    assert hits(node, "broken") == [f'a watch broke before it reported the change of "k" at revision {revision}']
    wait_until("the outcome", lambda: "transport is closing" in json.dumps(events(node, "client.resp")))


def test_watch_breaks_the_stream_of_an_observer(node):
    leader = call(node, "election/campaign", name=b"e", lease=lease(node, 60))["leader"]
    inject(node, "watch")
    with stream(node, "election/observe", {"name": b"e"}) as lines:
        next(lines)
        for _ in range(4):
            call(node, "election/proclaim", leader=leader, value=b"v")
            if "error" in (line := next(lines)):
                break
    assert "transport is closing" in json.dumps(line)


def test_watch_compacts_before_some_watches_and_the_others_miss_nothing(node):
    inject(node, "watch", "-seed", "1")
    outcomes = set()
    while len(outcomes) < 2:
        start = int(call(node, "kv/put", key=b"k")["header"]["revision"])
        call(node, "kv/put", key=b"k")
        with stream(node, "watch", {"create_request": {"key": b"k", "start_revision": start}}) as lines:
            assert next(lines)["result"]["created"]
            result = next(lines).get("result")
        if result and result.get("canceled"):
            assert int(result["compact_revision"]) == start + 1
            outcomes.add("compacted")
        elif result:
            assert int(result["events"][0]["kv"]["mod_revision"]) == start
            outcomes.add("served")
    assert "is canceled, because the history was compacted" in hits(node, "compacted")[0]


def test_watch_lets_a_watch_without_a_start_revision_miss_writes(node):
    inject(node, "watch")

    def misses_writes():
        with stream(node, "watch", {"create_request": {"key": b"k"}}) as lines:
            call(node, "kv/put", key=b"other")
            last = call(node, "kv/put", key=b"k")["header"]["revision"]
            return next(lines)["result"]["header"]["revision"] == last and events(node, "fault.hit")
    wait_until("a watch that begins late", misses_writes)
    assert "without a start revision was sent at revision" in hits(node, "delayed")[0]


def renew_until_held(node, held):
    """Renews a lease until the node holds a keep-alive, and returns the connection that waits for it."""
    def counts():
        return node.request("GET", "/chaos").json()["client_faults"][0]["counts"]

    for sent in range(1, 5):
        connection = send(node, "lease/keepalive", {"ID": held})
        wait_until("the keep-alive", lambda: counts()["seen"] == sent)
        if counts()["hit"]:
            return connection
        with contextlib.closing(connection):
            assert json.loads(connection.getresponse().readline())["result"]["TTL"]
    pytest.fail("none of the first four keep-alives was held")


def test_lease_holds_one_lease_until_it_has_expired(node):
    inject(node, "lease")
    held, other = lease(node, 5), lease(node, 60)
    call(node, "kv/put", key=b"owned", lease=held)
    with contextlib.closing(renew_until_held(node, held)), \
            stream(node, "lease/keepalive", {"ID": held}, {"ID": other}) as lines:
        assert [(line["result"]["ID"], line["result"].get("TTL")) for line in lines] == [(other, "60"), (held, None)]
    assert revision_of(node, b"owned") == 0
    [expiry] = wait_until("the expiry", lambda: [txn for txn in events(node, "txn.apply") if txn.get("expired")])
    assert (expiry["revoked_leases"], expiry["keys"][0]["key"]) == ([int(held)], "owned")


def test_clear_releases_a_held_keep_alive(node):
    inject(node, "lease")
    with contextlib.closing(renew_until_held(node, lease(node, 600))) as connection:
        assert chaos(node, "clear").returncode == 0
        assert json.loads(connection.getresponse().readline())["result"]["TTL"] == "600"


def test_status_clear_and_for_know_the_faults():
    with Cluster(3) as cluster:
        environment = {"GRAFTD_ENDPOINTS": cluster.start().endpoints()}

        def run(*arguments, code=0):
            result = run_graftd("chaos", *arguments, environment=environment)
            assert result.returncode == code, result.stderr
            return (result.stdout + result.stderr).decode()

        def faults():
            return [(fault["node"], fault["fault"]) for fault in json.loads(run("status", "-json"))["faults"]]

        undo = re.search(r"undo: +graftd chaos (.*)", run("clients", "lose", "-seed", "7"))[1]
        assert faults() == [("node0", "lose"), ("node1", "lose"), ("node2", "lose")]
        assert re.search(r"node1 +clients lose \(seed 7\) .* hit 0 of 0 writes", run("status"))
        run(*undo.split())
        assert faults() == []
        run("clients", "watch", "-on", "node1", "-for", "300ms", "-detach")
        wait_until("the end of the fault", lambda: not faults())
        advice = re.search(r"graftd chaos (delay .*)", run("clients", "stale", code=2))[1]
        assert "from every peer to node1" in run(*advice.split())


def test_a_node_without_chaos_refuses_the_faults():
    with Cluster(1, flags=[]) as cluster:
        node = cluster.nodes[0]
        node.spawn([word for word in node.command() if word != "-chaos"])
        cluster.wait_leader()
        run = chaos(node, "clients", "lose")
        assert (run.returncode, b"-chaos" in run.stderr) == (3, True)


def outcome_of(node, **fields):
    """Returns the `client.req` that has these fields, and its `client.resp`."""
    def find():
        responses = {response["op"]: response for response in events(node, "client.resp")}
        return next(((request, responses[request["op"]]) for request in events(node, "client.req")
                     if fields.items() <= request.items() and request["op"] in responses), None)
    return wait_until(f"the request {fields}", find)


def test_the_trace_names_the_client_the_keys_and_the_true_outcome(node):
    post(node, "kv/put", key=b"a", headers={"User-Agent": "billing"})
    call(node, "kv/txn", compare=[{"key": b"guard"}], success=[{"request_put": {"key": b"b"}}])
    call(node, "kv/deleterange", key=b"c/", range_end=b"c0")
    call(node, "kv/range", key=b"d", serializable=True)
    call(node, "kv/compaction", revision=3)
    node.request("GET", "/v1/kv/e")
    with stream(node, "watch", {"create_request": {"key": b"f", "start_revision": 2}}) as lines:
        assert [next(lines), next(lines)][1]["result"]["canceled"]
    assert node.request("GET", "/v1/watch?key=g&start_revision=2", headers={"X-Graftd-Trace": "mine"}).status == 410

    request, response = outcome_of(node, kind="put", key="a", api="etcd")
    assert re.fullmatch(r"127\.0\.0\.1:\d+ \(billing\)", request["client"]) and response["rev"] == 2
    outcome_of(node, kind="txn", key="b")
    outcome_of(node, kind="txn", key="c/", range_end="c0")
    assert outcome_of(node, key="d", consistency="local")[1]["rev"] == 3
    outcome_of(node, key="e", api="http")
    for watch in ({"key": "f", "api": "etcd"}, {"key": "g", "op": "mine"}):
        _, response = outcome_of(node, kind="watch", rev=2, **watch)
        assert response["status"] == "refused" and "compacted" in response["error"]
    assert len([request for request in events(node, "client.req") if request["kind"] == "watch"]) == 2
