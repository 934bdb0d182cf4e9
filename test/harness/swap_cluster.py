"""Test harness that runs a real etcd and `graftd etcd` in turn, with the same flags and data directories.

Requests go through the JSON gateway of the v3 API.
"""

import base64
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading

from dropin.etcd_cluster import EtcdCluster, Member, real_etcd, real_etcdutl
from harness import DEADLINE_S, clean_environment, graftd, http_connection, request, wait_until

ETCD, GRAFTD = "etcd", "graftd"
PERMISSION_DENIED = 7  # A gRPC status code.
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}


def encode(body):
    return json.dumps(body, default=lambda data: base64.b64encode(data).decode())


def fingerprint(*directories):
    """Returns a value that changes when anything in the directories is written, created, renamed or removed."""
    paths = [path for top in map(pathlib.Path, directories) for path in (top, *top.rglob("*"))]
    return {str(path): path.lstat().st_ctime_ns for path in paths}


class Rejected(Exception):
    """The member responded with an error, whose gRPC status is `code`."""

    def __init__(self, response):
        super().__init__(response.status, response.body)
        self.code = response.json().get("code") if response.body.startswith(b"{") else None


class Client:
    """Calls one member. `login` is a user's name and password. Not thread-safe."""

    def __init__(self, member, login=None):
        self.member, self.login = member, login
        self.headers = {}

    def post(self, path, body):
        response = request(self.member.client_port, "POST", "/v3/" + path, encode(body), 3.0, self.headers,
                           self.member.cluster.tls)
        if response.status != 200:
            raise Rejected(response)
        return response.json()

    def log_in(self):
        if self.login and not self.headers:
            name, password = self.login
            self.headers = {"Authorization": self.post("auth/authenticate",
                                                       dict(name=name, password=password))["token"]}

    def attempt(self, path, /, **body):
        """Sends a request once and returns the response. Raises Rejected or OSError."""
        try:
            self.log_in()
            return self.post(path, body)
        except (Rejected, OSError):
            self.headers = {}  # A token does not outlive its server.
            raise

    def call(self, path, /, **body):
        """Like attempt(), but repeats the request until it succeeds."""
        errors = []

        def succeeds():
            assert self.member.alive(), f"{self.member} has exited: {self.member.last_log()[-2000:]}"
            try:
                return [self.attempt(path, **body)]  # The response may be empty.
            except (Rejected, OSError) as error:
                errors.append(error)
                return None
        try:
            return wait_until(f"{path} on {self.member}", succeeds, 2 * DEADLINE_S, 0.03)[0]
        except AssertionError as failure:
            raise AssertionError(f"{failure}; the last errors were {errors[-2:]}") from None

    def watch(self, revision):
        """Yields the responses of a watch on all keys from `revision`. Raises Rejected or OSError."""
        self.log_in()
        with contextlib.closing(http_connection(self.member.client_port, 5.0, self.member.cluster.tls)) as connection:
            try:
                create = {**ALL_KEYS, "start_revision": revision, "prev_kv": True}
                connection.request("POST", "/v3/watch", encode({"create_request": create}), self.headers)
                yield from (json.loads(line)["result"] for line in connection.getresponse())
            except (http.client.HTTPException, KeyError, ValueError) as error:
                raise ConnectionError(repr(error)) from error


class SwapMember(Member):
    """A member that can run either program. Its requests are those of the cluster's `login`."""

    def __init__(self, cluster, name):
        super().__init__(cluster, name)
        self.database = pathlib.Path(self.directory, "member/snap/db")
        self.log_offset = 0
        self.wrapper = []  # A command that runs graftd, such as strace.

    def start_as(self, program, *extra):
        """Starts ETCD or GRAFTD and returns self without waiting."""
        self.program = [real_etcd()] if program == ETCD else [*self.wrapper, graftd(), "etcd"]
        self.log_offset = len(self.log()) if os.path.exists(self.log_path) else 0
        return self.start(*extra)

    def last_log(self):
        """Returns what the member has logged since its last start."""
        return self.log()[self.log_offset:]

    def wait_log(self, text):
        """Waits until graftd has logged `text` since its last start, and returns that line."""
        return wait_until(f"the message {text!r} on {self}", lambda: next(
            (line for line in self.last_log().split("\n")[:-1] if text in line), None), interval_s=0.05)

    def refusal(self, *extra):
        """Starts graftd, asserts that it fails without modifying the directory, and returns its error message."""
        before = fingerprint(self.directory)
        assert self.start_as(GRAFTD, *extra).wait_exit() == 1
        assert fingerprint(self.directory) == before, f"{self.directory} was modified"
        return self.error()

    def error(self):
        """Waits until graftd has failed, and returns its error message."""
        assert self.wait_exit() == 1
        return json.loads(self.last_log().splitlines()[-1])["detail"]

    def check(self, *extra):
        """Runs `graftd etcd check` with the member's flags. Returns the exit code and the output."""
        flags = (f"--{name}={value}" for name, value in self.all_settings().items())
        result = subprocess.run([*self.wrapper, graftd(), "etcd", "check", *flags, *self.cluster.flags, *extra],
                                capture_output=True, text=True, timeout=60, check=False, cwd=self.cluster.directory,
                                env={**clean_environment(), **self.environment})
        return result.returncode, result.stdout + result.stderr

    def is_ready(self):
        try:
            return self.probe("/readyz").status == 200
        except OSError:
            return False

    def call(self, path, /, **body):
        return Client(self, self.cluster.login).call(path, **body)

    def header(self):
        """Waits until the member serves a linearizable read, and returns the response's header."""
        return self.call("kv/range", key=b"any")["header"]

    def put(self, key, value=b"value", **fields):
        """Returns the revision of the write."""
        return int(self.call("kv/put", key=key, value=value, **fields)["header"]["revision"])

    def keys(self):
        """Returns all keys with their values, revisions, versions and leases."""
        return self.call("kv/range", **ALL_KEYS).get("kvs", [])

    def history(self, first=2):
        """Returns the compacted revision, or 0, and the later events from the revision `first`."""
        last, events = int(self.header()["revision"]), []
        for response in Client(self, self.cluster.login).watch(first) if first <= last else ():
            if compacted := int(response.get("compact_revision", 0)):
                return compacted, self.history(compacted + 1)[1]
            events += response.get("events", [])
            if events and int(events[-1]["kv"]["mod_revision"]) >= last:
                break
        return 0, events

    def contents(self):
        """Returns everything that must be the same after a move, except for users and members."""
        leases = {}
        for lease in self.call("lease/leases").get("leases", []):
            details = self.call("lease/timetolive", ID=lease["ID"], keys=True)
            leases[lease["ID"]] = details["grantedTTL"], sorted(details.get("keys", []))
        return {"revision": self.header()["revision"], "keys": self.keys(), "history": self.history(), "leases": leases}

    def member_list(self):
        return {entry["ID"]: (entry.get("name"), entry["peerURLs"], entry.get("isLearner", False))
                for entry in self.call("cluster/member/list")["members"]}

    def fill(self):
        """Writes a little of everything: versions, a compaction, a transaction, a deletion and leases."""
        for lease in (101, 102):
            self.call("lease/grant", ID=lease, TTL=3600 + lease)
        self.put(b"old")
        self.call("kv/compaction", revision=self.put(b"overwritten", b"1"), physical=True)
        self.put(b"overwritten", b"2")
        self.call("kv/txn", success=[{"request_put": {"key": key, "value": key}} for key in (b"z", b"deleted", b"a")])
        self.call("kv/deleterange", key=b"deleted")
        self.put(b"leased", lease=101)

    def add_user(self, name, password, prefix=None):
        """Adds a user and a role of that name, which may read and write the keys with `prefix`."""
        self.call("auth/user/add", name=name, password=password)
        self.call("auth/role/add", name=name)
        if prefix:
            end = prefix[:-1] + bytes([prefix[-1] + 1])
            self.call("auth/role/grant", name=name, perm={"permType": "READWRITE", "key": prefix, "range_end": end})
        self.call("auth/user/grant", user=name, role=name)

    def enable_auth(self):
        self.add_user("root", "root's password")
        self.call("auth/enable")
        self.cluster.login = "root", "root's password"

    def flush(self):
        """Makes etcd commit all earlier writes to its database."""
        self.header()
        self.call("maintenance/defragment")

    def save(self, name="backup.db"):
        """Saves a snapshot and returns its path."""
        self.header()
        path = os.path.join(self.cluster.directory, name)
        self.output("snapshot", "save", path)
        return path

    def restore(self, snapshot, *extra):
        """Replaces the data directory with the one that etcd's own tool makes from `snapshot`."""
        shutil.rmtree(self.directory, ignore_errors=True)
        settings = self.all_settings()
        flags = (f"--{name}={settings[name]}"
                 for name in ("name", "data-dir", "initial-cluster", "initial-advertise-peer-urls"))
        result = real_etcdutl("snapshot", "restore", snapshot, *flags, *extra)
        assert result.returncode == 0, result.stderr


class SwapCluster(EtcdCluster):
    """Members that can run either program. A method without `members` applies to all of them."""

    def __init__(self, size=3, flags=(), scheme="http"):
        election_ms = 100 if size == 1 else 500
        super().__init__(0, [f"--heartbeat-interval={election_ms // 10}", f"--election-timeout={election_ms}",
                             "--bcrypt-cost=4", *flags], scheme, scheme)
        self.members = [SwapMember(self, f"m{number}") for number in range(size)]
        self.login = None
        self.tls = None

    def launch(self, program, *members):
        for member in members or self.members:
            member.start_as(program)

    def run(self, program, *members):
        """Starts the members, waits until they serve, and returns the first."""
        self.launch(program, *members)
        for member in members or self.members:
            member.header()
        return (members or self.members)[0]

    def stop(self, how=signal.SIGKILL):
        """Sends the signal to all running members at once, and waits until they have exited."""
        running = [member for member in self.members if member.alive()]
        for member in running:
            member.process.send_signal(how)
        for member in running:
            member.process.wait(2 * DEADLINE_S)

    def move_leader(self):
        """Hands the leadership to another member, which raises the term."""
        by_id = {member.header()["member_id"]: member for member in self.members}
        leader = by_id.pop(self.members[0].call("maintenance/status")["leader"])
        leader.call("maintenance/transfer-leadership", targetID=next(iter(by_id)))

    def add_member(self, is_learner=False):
        """Adds a member through the first one, without starting it. Returns the member and its ID."""
        member = SwapMember(self, f"m{len(self.members)}")
        member.settings["initial-cluster-state"] = "existing"
        added = self.members[0].call("cluster/member/add", peerURLs=[member.peer_url], isLearner=is_learner)
        self.members.append(member)
        return member, added["member"]["ID"]

    @contextlib.contextmanager
    def only_in_wal(self):
        """Kills etcd after the block, and leaves the block's requests in the WAL but not in the database.

        etcd commits some requests at once, so the earlier database is put back. That is the state after a crash
        just before the commit. etcd must be idle at the start of the block.
        """
        databases = {}
        for member in filter(Member.alive, self.members):
            member.flush()
            databases[member] = member.database.read_bytes()
        yield
        self.stop()
        for member, content in databases.items():
            member.database.write_bytes(content)

    def assert_one_cluster(self, expected_keys, *members):
        """Asserts that the members have the result of an earlier keys(), and that they replicate a new write."""
        members = members or self.members
        for member in members:
            assert member.keys() == expected_keys, f"{member} has {member.keys()} instead of {expected_keys}"
        revision = members[-1].put(b"replicated")
        headers = [member.header() for member in members]
        assert all(int(header["revision"]) >= revision for header in headers), headers
        assert len({header["cluster_id"] for header in headers}) == 1, headers


class Writers:
    """A context manager with two threads per member that write unique values, also while the member is down."""

    def __init__(self, cluster, login=None):
        self.acknowledged = []  # Tuples of key, value and revision.
        self.is_done = threading.Event()
        self.numbers = itertools.count()
        self.threads = [threading.Thread(target=self.write, args=(Client(member, login),))
                        for member in cluster.members * 2]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_done.set()
        for thread in self.threads:
            thread.join()

    def write(self, client):
        while not self.is_done.is_set():
            number = next(self.numbers)
            put = {"key": b"load/%d" % (number % 50), "value": b"%d" % number}
            delete = {"key": b"load/%d" % ((number + 7) % 50)}
            try:
                response = (client.attempt("kv/put", **put) if number % 3 else
                            client.attempt("kv/txn", success=[{"request_put": put}, {"request_delete_range": delete}]))
                self.acknowledged.append((put["key"], put["value"], int(response["header"]["revision"])))
            except (Rejected, OSError):
                self.is_done.wait(0.05)

    def wait_progress(self, writes=100):
        goal = len(self.acknowledged) + writes
        wait_until(f"{writes} more writes", lambda: len(self.acknowledged) >= goal, 2 * DEADLINE_S)

    def missing_from(self, events):
        """Returns the acknowledged writes that `events` lack, or have at another revision."""
        puts = {(base64.b64decode(event["kv"]["key"]), base64.b64decode(event["kv"].get("value", "")),
                 int(event["kv"]["mod_revision"])) for event in events}
        return [write for write in self.acknowledged if write not in puts]
