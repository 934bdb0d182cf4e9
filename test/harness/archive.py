"""Runs `graftd archive`, and reads its archives."""

import collections
import datetime
import json
import os
import pathlib
import re
import subprocess

from harness.http_client import request
from harness.ports import Ports
from harness.process import Process
from harness.programs import clean_environment, graftd
from harness.waiting import DEADLINE_S

File = collections.namedtuple("File", "path number first last is_base")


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


def revision_of(member):
    return int(member.header()["revision"])


def read_metric(port, prefix):
    """Returns the sum of the samples whose name and labels begin with `prefix`."""
    lines = request(port, "GET", "/metrics").body.decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(prefix))


class Archive(Process):
    """The directory of an archive, and the archiver that writes it."""

    def __init__(self, path, endpoints=None):
        super().__init__("the archiver", path)
        self.path = pathlib.Path(path)
        self.endpoints = endpoints
        self.metrics_port = None

    def start(self, *flags, interval="100ms", wrapper=()):
        """Starts the archiver and returns self without waiting. `wrapper` is a command that executes it."""
        self.metrics_port = self.metrics_port or Ports.allocate()
        return self.spawn([*wrapper, graftd(), "archive", "run", "-endpoints", self.endpoints, "-interval", interval,
                           "-metrics-addr", f"127.0.0.1:{self.metrics_port}", *flags, self.path])

    def metric(self, name):
        return read_metric(self.metrics_port, name)

    def accept_cluster(self, *flags):
        """Waits until the archiver has refused another cluster, and starts it with the flag that it has named."""
        assert self.process.wait(DEADLINE_S) == 1
        return self.start(*re.findall(r"add (-accept-cluster) (\w+)", self.log())[-1], *flags)

    def stop(self):
        assert self.terminate() == 0, self.log()
        return self

    def files(self):
        """Returns the published files, oldest first."""
        found = []
        for directory, _, names in os.walk(self.path):  # os.walk ignores a directory that was just removed.
            for match in filter(None, (re.fullmatch(r"(\d+)-\S+-(\d+)-(\d+)\.(db|segment)", name) for name in names)):
                found.append(File(pathlib.Path(directory, match[0]), *map(int, match.groups()[:3]), match[4] == "db"))
        return sorted(found)

    def bases(self):
        return [file for file in self.files() if file.is_base]

    def wait(self, description, condition, deadline_s=2 * DEADLINE_S):
        """Like wait_until(), but fails with the archiver's log, and at once if it has exited."""
        try:
            return self.wait_for(description, condition, deadline_s, 0.03)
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
