"""Runs a member from etcd's flags, with `graftd etcd` or a real etcd."""

import json
import os
import pathlib
import shutil
import subprocess

from harness import gateway
from harness.disks import fingerprint, preloading
from harness.gateway import ALL_KEYS, Client
from harness.http_client import request
from harness.ports import Ports
from harness.programs import clean_environment, etcdctl, etcdctl_output, graftd, real_etcd, real_etcdutl
from harness.server import Server
from harness.waiting import DEADLINE_S

ETCD, GRAFTD = "etcd", "graftd"


class Member(Server):
    """One process of `graftd etcd` or etcd, with the operations that both support.

    A test may change the attributes before start(). `settings` maps flag names, without dashes, to
    values that replace the defaults; None omits a flag.
    """

    def __init__(self, cluster, name):
        super().__init__(cluster, name)
        self.metrics_port = Ports.allocate()
        self.client_url = f"{cluster.scheme}://127.0.0.1:{self.http_port}"
        self.peer_url = f"{cluster.peer_scheme}://127.0.0.1:{self.raft_port}"
        self.database = pathlib.Path(self.data_file("snap/db"))  # Only etcd has this file.
        self.program = [graftd(), "etcd"]
        self.settings = {}

    def all_settings(self):
        """Returns the defaults merged with `settings`."""
        merged = {"name": self.name, "data-dir": self.directory,
                  "listen-client-urls": self.client_url, "advertise-client-urls": self.client_url,
                  "listen-peer-urls": self.peer_url, "initial-advertise-peer-urls": self.peer_url,
                  "listen-metrics-urls": f"http://127.0.0.1:{self.metrics_port}",
                  "initial-cluster": self.cluster.initial_cluster(), **self.settings}
        return {name: value for name, value in merged.items() if value is not None}

    def start(self, *extra):
        """Starts the process with its settings and the `extra` flags. Returns self without waiting."""
        return self.launch(*(f"--{name}={value}" for name, value in self.all_settings().items()),
                           *self.cluster.flags, *extra)

    def launch(self, *arguments):
        """Starts the process with only `arguments`. Returns self without waiting."""
        return self.spawn([*self.program, *arguments], cwd=self.cluster.directory)

    def start_as(self, program, *extra):
        """Starts ETCD or GRAFTD and returns self without waiting."""
        self.program = [real_etcd()] if program == ETCD else [*self.wrapper, graftd(), "etcd"]
        return self.start(*extra)

    def fail_reads(self, text=b""):
        """Makes the reads of `text` from any file fail, or none. Call it for the first time before start()."""
        path = pathlib.Path(self.directory + ".unreadable")
        self.environment.update(preloading(self.cluster.directory, "failing_reads"), FAILING_READS_FILE=str(path))
        path.write_bytes(text)

    def probe(self, path):
        """Sends a GET to the metrics listener and returns the Response. Raises OSError if there is none."""
        return request(self.metrics_port, "GET", path, timeout=DEADLINE_S)

    def wait_ready(self, path="/readyz"):
        """Waits until the metrics listener answers `path` with 200, and returns self."""
        self.wait_for(path, lambda: self.is_ready(path))
        return self

    def is_ready(self, path="/readyz"):
        try:
            return self.probe(path).status == 200
        except OSError:
            return False

    def is_leader(self):
        try:
            status = gateway.reply(self, "maintenance/status", timeout=1.0)
            return status["leader"] == status["header"]["member_id"]
        except (OSError, ValueError, KeyError):
            return False

    def etcdctl(self, *arguments, stdin=""):
        """Runs etcdctl against this member and returns the CompletedProcess."""
        return etcdctl(self.client_url, *self.cluster.etcdctl_flags, *arguments, stdin=stdin)

    def output(self, *arguments, stdin=""):
        """Runs etcdctl against this member, asserts that it succeeds, and returns its output."""
        return etcdctl_output(self.client_url, *self.cluster.etcdctl_flags, *arguments, stdin=stdin)

    def json(self, *arguments):
        """Like output(), but returns the parsed result of `-w json`."""
        return json.loads(self.output(*arguments, "-w", "json"))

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

    def call(self, path, /, **body):
        """Repeats a request to the JSON gateway as the cluster's `login` until it succeeds, and returns the result."""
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
