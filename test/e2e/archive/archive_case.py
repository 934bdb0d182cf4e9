"""Test harness that runs `graftd archive` beside `graftd etcd` or a real etcd.

The numbers in the other files' descriptions are those of the tests in the archive's design.
"""

import base64
import collections
import contextlib
import datetime
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import threading
import unittest

from harness import DEADLINE_S, Ports, clean_environment, graftd, run_graftd, tls_context, wait_until
from migration.swap_cluster import ALL_KEYS, ETCD, GRAFTD, SwapCluster

File = collections.namedtuple("File", "path number first last is_base")
BUMPS = {GRAFTD: 1000, ETCD: 0}  # graftd always bumps, and the tool of etcd 3.4.23 cannot.


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def run(*arguments, timeout=120):
    """Runs graftd and returns the CompletedProcess, with output as text."""
    return subprocess.run([graftd(), *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True,
                          timeout=timeout, text=True, errors="replace", env=clean_environment(), check=False)


def output(*arguments, **options):
    """Runs graftd, asserts that it succeeds, and returns its output."""
    result = run(*arguments, **options)
    assert result.returncode == 0, f"{arguments} exited with {result.returncode}: {result.stdout}{result.stderr}"
    return result.stdout


def json_lines(*arguments):
    return [json.loads(line) for line in output(*arguments, "-o", "json").splitlines()]


def values_of(member):
    """Returns the present keys and values of a member as text, as Archive.values() does."""
    return {base64.b64decode(entry["key"]).decode(): base64.b64decode(entry.get("value", "")).decode()
            for entry in member.keys()}


def revision_of(member):
    return int(member.header()["revision"])


def keys_at(member, revision):
    """Returns all keys at `revision` with their values, revisions, versions and leases."""
    return member.call("kv/range", **ALL_KEYS, revision=revision).get("kvs", [])


def delete(member, key, **fields):
    """Returns the revision of the deletion."""
    return int(member.call("kv/deleterange", key=key, **fields)["header"]["revision"])


def compact(member, revision):
    member.call("kv/compaction", revision=revision, physical=True)


def restore(member, program, snapshot):
    """Restores a stopped member with the tool of `program`, and starts it. The revision grows by BUMPS[program]."""
    if program == ETCD:
        member.restore(snapshot)
    else:
        shutil.rmtree(member.directory, ignore_errors=True)
        output("restore", "-id", member.name, "-bump-revision", BUMPS[GRAFTD], "-initial-cluster",
               member.cluster.initial_cluster(), snapshot, member.directory)
    return member.cluster.run(program, member)


def issue_certificates(cluster):
    """Replaces the CA and all certificates of a cluster with the scheme https. Returns the client flags of root."""
    directory = pathlib.Path(cluster.directory, "certs")
    shutil.rmtree(directory, ignore_errors=True)
    run_graftd("cert", "new", str(directory), "server", "-client", "root").check_returncode()
    for member in cluster.members:
        member.settings.update({f"{side}{flag}-file": directory / "server" / file for side in ("", "peer-")
                                for flag, file in (("cert", "tls.crt"), ("key", "tls.key"), ("trusted-ca", "ca.crt"))})
        member.settings["client-cert-auth"] = "true"
    cluster.tls = tls_context(directory / "root")
    return [f"--{flag}={directory / 'root' / file}"
            for flag, file in (("cacert", "ca.crt"), ("cert", "tls.crt"), ("key", "tls.key"))]


class Archive:
    """The directory of an archive, and the archiver that writes it."""

    def __init__(self, path, endpoints=None):
        self.path = pathlib.Path(path)
        self.endpoints = endpoints
        self.log_path = pathlib.Path(f"{path}.log")
        self.process = None

    def start(self, *flags, interval="100ms", wrapper=()):
        """Starts the archiver and returns self without waiting. `wrapper` is a command that executes it."""
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*wrapper, graftd(), "archive", "run", "-endpoints", self.endpoints, "-interval", interval, *flags,
                 self.path], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=clean_environment())
        return self

    def accept_cluster(self, *flags):
        """Waits until the archiver has refused another cluster, and starts it with the flag that it has named."""
        assert self.process.wait(DEADLINE_S) == 1
        return self.start(*re.findall(r"add (-accept-cluster) (\w+)", self.log())[-1], *flags)

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def stop(self):
        self.process.terminate()
        assert self.process.wait(DEADLINE_S) == 0, self.log()
        return self

    def kill(self):
        if self.alive():
            self.process.kill()
            self.process.wait(DEADLINE_S)

    def log(self):
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    def files(self):
        """Returns the published files, oldest first."""
        found = []
        for directory, _, names in os.walk(self.path):  # It ignores a directory that retention has just removed.
            for match in filter(None, (re.fullmatch(r"(\d+)-\S+-(\d+)-(\d+)\.(db|segment)", name) for name in names)):
                found.append(File(pathlib.Path(directory, match[0]), *map(int, match.groups()[:3]), match[4] == "db"))
        return sorted(found)

    def bases(self):
        return [file for file in self.files() if file.is_base]

    def wait(self, description, condition, deadline_s=2 * DEADLINE_S):
        """Like wait_until(), but fails with the archiver's log, and at once if it has exited."""
        def check():
            assert self.alive(), f"the archiver has exited with {self.process.returncode}"
            return condition()
        try:
            return wait_until(description, check, deadline_s, 0.03)
        except AssertionError as failure:
            raise AssertionError(f"{failure}; the archiver's log:\n{self.log()[-3000:]}") from None

    def wait_log(self, text):
        self.wait(f"the message {text!r}", lambda: text in self.log())

    def wait_base(self, revision=1):
        """Waits for a base that is published from now on and has at least `revision`, and returns it."""
        known = self.bases()
        return self.wait("another base", lambda: next(
            (base for base in self.bases() if base not in known and base.last >= revision), None))

    def catch_up(self, deadline_s=2 * DEADLINE_S):
        """Waits until the present moment can be restored, and returns self."""
        moment = datetime.datetime.now(datetime.timezone.utc)

        def is_restorable():
            spans = json.loads(run("archive", "status", "-json", self.path).stdout or "{}").get("spans")
            return spans and spans[-1]["bases"] and datetime.datetime.fromisoformat(spans[-1]["to"]) >= moment
        self.wait("the archiver's catching up", is_restorable, deadline_s)
        return self

    def status(self, *flags):
        return run("archive", "status", *flags, self.path)

    def spans(self):
        return json.loads(self.status("-json").stdout)["spans"]

    def verify(self):
        """Asserts that the files are intact. The archiver must not be removing any."""
        assert "are intact" in output("archive", "verify", self.path)

    def export(self, at=None):
        """Exports a revision, a time or the latest moment, and returns the path of the snapshot."""
        snapshot = f"{self.path}.db"
        output("export", *(("-at", at) if at else ()), self.path, snapshot)
        return snapshot

    def values(self, at=None):
        """Returns the keys and values in an export, as text."""
        listed = run("client", "get", "-from", self.export(at), "-prefix", "", "-o", "json")
        assert listed.returncode == 0 or not listed.stdout and "no key" in listed.stderr, listed.stderr
        return {entry["key"]: entry["value"] for entry in map(json.loads, listed.stdout.splitlines())}

    def refusal(self, at=None):
        """Asserts that an export fails and writes no file, and returns its error message."""
        result = run("export", *(("-at", at) if at else ()), self.path, f"{self.path}.refused")
        assert result.returncode == 1, result.stdout + result.stderr
        assert not list(self.path.parent.glob(f"{self.path.name}.refused*"))
        return result.stderr

    def history(self, *arguments):
        return json_lines("client", "history", "-from", self.path, *arguments)


class Relay:
    """A context manager that forwards TCP connections to `port`, and can disturb the responses.

    `rule` gets the number of a connection, from 0, and the bytes that the server has sent on it. It returns an action.
    """

    PASS, HOLD, CUT = range(3)

    def __init__(self, port):
        self.target = port
        self.rule = lambda connection, sent_bytes: self.PASS
        self.has_acted = threading.Event()  # Set when a response is held or cut.
        self.is_closed = threading.Event()
        self.listener = socket.create_server(("127.0.0.1", Ports.allocate()))
        self.endpoint = "%s:%d" % self.listener.getsockname()
        self.connections = 0

    def __enter__(self):
        threading.Thread(target=self.accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.is_closed.set()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def disturb_bases(self, action):
        """Applies `action` to the bases of the next archiver. Its first connection has the watch, and they follow."""
        first = self.connections + 1
        self.rule = lambda connection, sent_bytes: action if connection >= first and sent_bytes > 4096 else self.PASS

    def heal(self):
        self.rule = lambda connection, sent_bytes: self.PASS

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                threading.Thread(target=self.serve, args=(client, self.connections), daemon=True).start()
                self.connections += 1

    def serve(self, client, number):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as server:
            requests = threading.Thread(target=self.copy, args=(client, server, lambda size: self.PASS), daemon=True)
            requests.start()
            self.copy(server, client, lambda size: self.rule(number, size))
            requests.join()

    def copy(self, source, destination, action_at):
        size = 0
        with contextlib.suppress(OSError):
            destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                size += len(data)
                while (action := action_at(size)) == self.HOLD and not self.is_closed.wait(0.01):
                    self.has_acted.set()
                if action != self.PASS:
                    self.has_acted.set()
                    break
                destination.sendall(data)
        for end in (source, destination):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class ArchiveCase(unittest.TestCase):
    """Tests whose source runs `program`. A subclass that sets it to ETCD repeats them with a real etcd."""

    program = GRAFTD

    def new_cluster(self, size=1, flags=(), scheme="http"):
        return self.enterContext(SwapCluster(size, flags, scheme))

    def new_archive(self, cluster, name="archive"):
        endpoints = ",".join(member.client_url for member in cluster.members)
        archive = Archive(os.path.join(cluster.directory, name), endpoints)
        self.addCleanup(archive.kill)
        return archive

    def start_source(self, *flags, size=1):
        """Starts `cluster`, whose first member is `source`, and prepares `archive` without starting the archiver."""
        self.cluster = self.new_cluster(size, flags)
        self.source = self.cluster.run(self.program)
        self.archive = self.new_archive(self.cluster)
        return self.source, self.archive

    def copy_data(self):
        """Restarts `source` to copy its data directory, and returns a function that rolls it back to that copy."""
        source = self.source
        source.terminate()
        copy = shutil.copytree(source.directory, source.directory + ".copy", symlinks=True)
        self.cluster.run(self.program)

        def roll_back():
            self.cluster.stop()
            shutil.rmtree(source.directory)
            os.rename(copy, source.directory)
            self.cluster.run(self.program)
        return roll_back

    def start_relay(self):
        """Puts a Relay between `archive` and `source`."""
        relay = self.enterContext(Relay(self.source.client_port))
        self.archive.endpoints = relay.endpoint
        return relay

    def assert_complete(self, generations=1):
        """Stops the archiver once it has caught up, and asserts that the archive is intact and ends like `source`."""
        self.archive.catch_up().stop().verify()
        spans = self.archive.spans()
        self.assertEqual((len(spans), spans[-1]["last_revision"]), (generations, revision_of(self.source)), spans)
        self.assertEqual(self.archive.values(), values_of(self.source))
