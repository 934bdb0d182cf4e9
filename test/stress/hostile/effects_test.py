"""Sends the requests of effect_table.py, and compares what they cost with the documented bounds.

The methods come from the server's own tables, and one without a row fails. Time is the member's CPU time, so the
load of the machine does not count. The bounds are those of docs/operations/threat-model.md and sizing.md.
"""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import gzip
import json
import os
import pathlib
import re
import shutil
import struct
import time

import pytest

from harness import REPOSITORY, Cluster, Node, wait_until
from harness.grpc_client import Http2Connection
from harness.wire import TXN, WATCH, Connection, Tally, field, grpc_message, hpack_literal, http_request, prefix_range
from stress.hostile.effect_table import (ALL, CASES, DENIED, LEASE, OK, PADDING, PUT_X, STORES, WAITER_LEASE, WAITS,
                                         Case, txn)

MIB = 1 << 20
MEMORY_LIMIT = 512 * MIB
CLIENT_MEMORY = 64 * MIB
QUOTA = 126 * MIB
# Limits that fit in MEMORY_LIMIT, which is not imposed because that needs a cgroup.
FLAGS = ["-quota-bytes", str(QUOTA), "-client-memory", str(CLIENT_MEMORY), "-pending-bytes-max", "32MiB",
         "-bcrypt-cost", "4", "-access-rules", "etcd"]
CLIENT_GROWTH_MAX = CLIENT_MEMORY * 5 // 4 + 64 * MIB
DISK_MAX = 10**9 + 5 * QUOTA
WAIT_MAX_S = 3  # For another user's write.
REPLAY_MAX_S = 5  # What the requests may add to the next start.
CONNECTIONS = 100
CALLS = 4  # On each connection.
ATTACK_S = 2  # An attack ends earlier if the member becomes idle.
DEADLINE_S = 120
GZIP = hpack_literal(b"grpc-encoding", b"gzip")
SHORT_TIMEOUT = hpack_literal(b"grpc-timeout", b"10m")
IMPATIENT_CONNECTIONS = 32
# A write that also waits for the threads that read values.
COLD_WRITE = {"if": [{"key": "other/large", "value": "a", "is": "<"}] * 3, "then": [{"put": "other", "value": ""}]}


def methods():
    """Yields the name of each method of both APIs, and whether it requires an administrator."""
    def source(name):
        return pathlib.Path(REPOSITORY, "net", name).read_text(encoding="utf-8")
    calls = re.findall(r'RequiredPermission::(\w+),\s*"(/[\w.]+/\w+)"', source("etcd/methods.cpp"))
    assert len(calls) == len(re.findall(r'"/\w+\.[\w.]+/\w+"', source("etcd/methods.cpp"))) > 0
    yield from ((name, permission == "admin") for permission, name in calls)
    table = source("rest/routes.cpp").split("std::array routes = {")[1].split("};")[0]
    routes = re.findall(r'(?:"([A-Z]+)",\s*)?"(/[^"]*)"(?:,\s*Needs::(\w+))?', table)
    assert ("POST", "/v1/compact", "admin") in routes
    yield from ((f"{verb or 'GET'} {path}", permission == "admin") for verb, path, permission in routes)


def short_name(method):
    return method.rpartition(".")[2] if method.startswith("/") else method


def denied_case(method):
    if method.startswith("/"):
        return Case("denied", PADDING, DENIED)
    return Case("denied", b"", "http 403", method.split()[1].replace("*", "x"))


class Member(Node):
    """A single member that can return to a saved copy of each store."""

    def __init__(self, cluster):
        super().__init__(cluster, 0)
        self.tokens = {}  # By store and user.
        self.store = None
        self.start_s = 0

    def runnable_s(self):
        """Returns the time that the member and this test have spent on a CPU or waiting for one."""
        total = 0
        for pid in self.process.pid, os.getpid():
            for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"):
                with contextlib.suppress(OSError):
                    total += sum(map(int, path.read_text(encoding="ascii").split()[:2]))
        return total / 1e9

    def save(self):
        """Makes the member save its state, and returns the most disk space that it used meanwhile."""
        applied, sizes = self.call("GET", "/v1/status", user="other").json()["applied_index"], []

        def is_saved():
            saved = self.call("GET", "/v1/status", user="other").json()["snapshot_index"]
            sizes.append(self.disk_bytes())
            return saved >= applied or sizes[-1] > DISK_MAX
        for _ in range(5):
            self.call("PUT", "/v1/kv/other?timeout=1m", "x" * MIB, "other")
        wait_until("a snapshot", is_saved, DEADLINE_S)
        return max(sizes)

    def disk_bytes(self):
        total = 0
        for path in pathlib.Path(self.directory).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                total += path.lstat().st_size
        return total

    def call(self, method, path, body=None, user=None):
        headers = {"Authorization": f"Bearer {self.tokens[self.store, user]}"} if user else {}
        response = self.request(method, path, body and json.dumps(body), DEADLINE_S, headers)
        assert response.status < 300, f"{method} {path} returned {response.status} {response.body[:200]!r}"
        return response

    def log_in(self, user):
        login = self.call("POST", "/v1/login", {"user": user, "password": f"{user}-password"})
        self.tokens[self.store, user] = login.json()["token"]

    def start_serving(self):
        """Returns the CPU time of the start."""
        def is_ready():
            with contextlib.suppress(OSError):
                return self.request("GET", "/readyz").status == 200
            return False
        self.start()
        wait_until("the start", is_ready, DEADLINE_S)
        return self.cpu_s()

    async def load(self):
        with contextlib.closing(await connect(self)) as connection:
            for message in STORES[self.store]():
                stream = await connection.call(TXN, message)
                while not stream.outcome:
                    await connection.exchange()
                assert stream.outcome == OK, stream.detail

    def create_store(self):
        self.start_serving()
        for lease in LEASE, WAITER_LEASE:
            self.call("POST", f"/v1/leases?ttl=10h&id={lease}")
        asyncio.run(self.load())
        self.call("POST", "/v3/auth/user/add", {"name": "root", "password": "root-password"})
        self.call("POST", "/v3/auth/user/grant", {"user": "root", "role": "root"})
        self.call("POST", "/v3/auth/enable")
        self.log_in("root")
        for user, prefix in ("app", "a/"), ("other", "other"):
            self.call("PUT", f"/v1/roles/{user}", {"write": [prefix], "permissions": ["observe"]}, "root")
            self.call("PUT", f"/v1/users/{user}", {"roles": [user], "password": f"{user}-password"}, "root")
            self.log_in(user)
        self.terminate()

    def reset(self, store):
        if self.alive():
            self.kill()
        self.store, saved = store, os.path.join(self.cluster.directory, store)
        shutil.rmtree(self.directory, ignore_errors=True)
        if os.path.exists(saved):
            shutil.copytree(saved, self.directory, symlinks=True)
        else:
            self.create_store()
            shutil.copytree(self.directory, saved, symlinks=True)
        self.start_s = self.start_serving()


async def connect(member, token=None, tally=None, **settings):
    connection = Http2Connection(token, tally)
    await connection.open(member.http_port, None)
    await connection.start(**settings)
    return connection


async def send_calls(member, method, token, messages, tally, reads):
    with contextlib.suppress(OSError), contextlib.closing(
            await connect(member, token, tally, window=1 << 30 if reads else 0)) as connection:
        for message in messages:
            await connection.write(await connection.open_stream(method, headers=GZIP), message, end=method != WATCH)
        await connection.read_forever()


async def send_requests(member, requests, tally):
    with contextlib.suppress(OSError), contextlib.closing(Connection(tally=tally)) as connection:
        await connection.open(member.http_port, None, receive_buffer=4096)
        await connection.send(requests)
        await connection.read_status()
        await connection.hold()


async def keep_giving_up(member, method, token, case, message, tally):
    """Sends the request with a short timeout, disconnects soon after that, and starts over."""
    target = case.target.replace("&timeout=1m", "") + ("&" if "?" in case.target else "?") + "timeout=10ms"

    async def send_once():
        if not method.startswith("/"):
            return await send_requests(member, http_request(method.split()[0], target, token, case.body), tally)
        with contextlib.closing(await connect(member, token, tally)) as connection:
            stream = await connection.open_stream(method, headers=GZIP + SHORT_TIMEOUT)
            await connection.write(stream, message, end=method != WATCH)
            return await connection.read_forever()
    while True:
        with contextlib.suppress(OSError):  # Includes TimeoutError.
            async with asyncio.timeout(0.05):
                await send_once()


def measure(member, case, tally):
    """Writes as another user until the attack is over. Returns the longest wait and the most disk space."""
    begin, deadline, wait_s, disk, idle_rounds = member.cpu_s(), time.monotonic() + DEADLINE_S, 0, 0, 0
    while (case.reply and not tally.replies[case.reply]) or (member.cpu_s() - begin < ATTACK_S and idle_rounds < 5):
        assert time.monotonic() < deadline and idle_rounds < 100, f"no reply was {case.reply}"
        before = member.cpu_s()
        member.call("PUT", "/v1/kv/other?timeout=1m", user="other")
        wait_s, disk = max(wait_s, member.cpu_s() - before), max(disk, member.disk_bytes())
        before = member.runnable_s()
        time.sleep(0.1)
        idle_rounds = idle_rounds + 1 if member.runnable_s() - before < 0.03 else 0
    return wait_s, disk


def measure_backlog(member, *_):
    """Like measure(), but lets the work of abandoned requests pile up first."""
    time.sleep(ATTACK_S)
    before = member.cpu_s()
    member.call("POST", "/v1/txn?timeout=1m", COLD_WRITE, "other")
    return member.cpu_s() - before, member.disk_bytes()


async def attack(member, method, case, tally):
    """Half of the gRPC connections read their responses. A write also has watchers on every thread.

    A read begins with a single call, because the others may wait behind responses that are never read.
    bursts_test.py requires that clients that all read are all served.
    """
    token = member.tokens[case.store, case.user]
    watch = grpc_message(field(1, ALL + field(6, 1)))
    compressed = gzip.compress(case.body)
    message = struct.pack(">BI", 1, len(compressed)) + compressed

    def send(calls, reads):
        if case.gives_up:
            return keep_giving_up(member, method, token, case, message, tally)
        if method.startswith("/"):
            return send_calls(member, method, token, [message] * calls, tally, reads)
        return send_requests(member, http_request(method.split()[0], case.target, token, case.body) * calls, tally)
    tasks = [asyncio.create_task(send_calls(member, WATCH, token, [watch] * CALLS, Tally(), False))
             for _ in range(8 * case.writes)]
    if case.reply and not case.writes:
        tasks.append(asyncio.create_task(send(1, True)))
        await asyncio.to_thread(wait_until, f"the reply {case.reply}", lambda: tally.replies[case.reply], DEADLINE_S)
    connections = IMPATIENT_CONNECTIONS if case.gives_up else CONNECTIONS
    tasks += [asyncio.create_task(send(CALLS, number % 2 == 0)) for number in range(connections)]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        measurement = pool.submit(measure_backlog if case.gives_up else measure, member, case, tally)
        result = await asyncio.wrap_future(measurement)
    for task in tasks:
        task.result() if task.done() else task.cancel()
    return result


def check(member, method, case, tally):
    """Returns the figures as text. Raises AssertionError if one exceeds its bound."""
    member.reset(case.store)
    pathlib.Path(f"/proc/{member.process.pid}/clear_refs").write_text("5", encoding="ascii")  # Resets VmHWM.
    resident = member.memory_bytes("VmRSS")
    wait_s, disk = asyncio.run(attack(member, method, case, tally))
    peak, replay_s = member.memory_bytes("VmHWM"), 0
    if case.writes:
        member.kill()
        replay_s = max(member.start_serving() - member.start_s, 0)
        disk = max(disk, member.save())
        peak = max(peak, member.memory_bytes("VmHWM"))
    figures = (f"wait {wait_s:.2f} s, replay {replay_s:.2f} s, memory {resident // MIB} to {peak // MIB} MiB, "
               f"disk {disk // MIB} MiB")
    memory_max = MEMORY_LIMIT if case.writes else resident + CLIENT_GROWTH_MAX
    assert wait_s <= WAIT_MAX_S and replay_s <= REPLAY_MAX_S and peak <= memory_max and disk <= DISK_MAX, figures
    return figures


def all_cases():
    for method, needs_admin in dict(methods()).items():
        for case in CASES.get(short_name(method), []) + [denied_case(method)] * needs_admin:
            yield pytest.param(method, case, id=f"{short_name(method)}, {case.what} ({case.store})")
        for case in CASES.get(short_name(method), []):
            if case.store == "mixed":
                yield pytest.param(method, dataclasses.replace(case, gives_up=True, reply=WAITS),
                                   id=f"{short_name(method)}, {case.what} (impatient)")


@pytest.fixture(scope="module")
def member():
    with Cluster(0, FLAGS) as cluster:
        cluster.nodes.append(Member(cluster))
        yield cluster.nodes[0]


def test_the_table_has_the_methods_of_the_server():
    known = dict(methods())
    required = {short_name(method) for method, needs_admin in known.items() if not needs_admin}
    assert required <= CASES.keys() <= set(map(short_name, known))


@pytest.mark.parametrize("method, case", list(all_cases()))
def test_the_cost_is_bounded(member, method, case):
    tally = Tally()
    try:
        print(check(member, method, case, tally))
    except (AssertionError, OSError) as error:
        error.add_note(f"replies: {dict(tally.replies)}")
        raise


@pytest.mark.parametrize("reads, attackers, calls, value_bytes", [(20, 30, 50, 0), (2000, 8, 1, MIB)],
                         ids=["small", "large"])
def test_slow_transactions_leave_room_for_another_users_write(member, reads, attackers, calls, value_bytes):
    """Each read passes over 120,000 deleted keys. With 20 reads a transaction looks small, and with 2,000 large."""
    member.reset("mixed")
    member.call("DELETE", "/v1/kv?prefix=a/small/&timeout=1m", user="app")
    operations = [field(1, prefix_range(b"a/small/"))] * reads + PUT_X
    compressed = gzip.compress(txn(operations))
    messages = [struct.pack(">BI", 1, len(compressed)) + compressed] * calls
    tally = Tally()

    def measure_write():
        begin = member.cpu_s()
        wait_until("the lane to fill", lambda: member.cpu_s() - begin > ATTACK_S, DEADLINE_S)
        before = member.cpu_s()
        member.call("PUT", "/v1/kv/other?timeout=1m", "x" * value_bytes, "other")
        return member.cpu_s() - before

    async def measure_during_attack():
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(send_calls(member, TXN, member.tokens["mixed", "app"], messages, tally, True))
                     for _ in range(attackers)]
            wait_s = await asyncio.to_thread(measure_write)
            for task in tasks:
                task.cancel()
        return wait_s
    assert asyncio.run(measure_during_attack()) <= WAIT_MAX_S
    assert not tally.replies[OK], "the attack ended too early"
