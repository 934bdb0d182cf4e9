"""What the servers and clusters of `graftd node`, `graftd etcd` and etcd have in common."""

import abc
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from harness.disks import slow_disk
from harness.http_client import request
from harness.ports import Ports
from harness.process import Process
from harness.waiting import DEADLINE_S

# Stops a cluster's nodes with SIGTERM instead of SIGKILL, so that they write their coverage counters.
GRACEFUL_STOP = bool(os.environ.get("GRAFTD_E2E_GRACEFUL_STOP"))


def check_no_alarm(logs):
    """Fails if GRAFTD_NO_ALARMS is set and one of `logs`, the texts that members logged, reports damaged state."""
    if os.environ.get("GRAFTD_NO_ALARMS"):
        alarms = ("found damaged data", "state differs from the majority", "no majority decides", "log has lost writes")
        lines = [line for log in logs for line in log.splitlines() if any(alarm in line for alarm in alarms)]
        assert not lines, f"a member raised an alarm although the test damaged nothing: {lines}"


class Server(Process):
    """One server of a cluster. Its ports and data directory stay the same across restarts."""

    def __init__(self, cluster, name):
        self.directory = os.path.join(cluster.directory, name)
        super().__init__(name, self.directory)
        self.cluster = cluster
        self.http_port = Ports.allocate()  # For clients.
        self.raft_port = Ports.allocate()  # For peers.
        self.wrapper = []  # A command that runs graftd, such as prlimit or strace.

    @property
    def client_address(self):
        return f"127.0.0.1:{self.http_port}"

    def data_file(self, name):
        """Returns the path of one of the server's files, such as "raft.db"."""
        return os.path.join(self.directory, "member", name)

    def delay_fsync(self, milliseconds, thread=""):
        """Sets the time that each fsync takes, or each of one `thread`. Call it for the first time before start()."""
        path = self.directory + ".delay"
        self.environment.update(slow_disk(self.cluster.directory, path))
        with open(path, "w", encoding="ascii") as file:
            file.write(f"{milliseconds} {thread}")

    def request(self, method, path, body=None, timeout=8.0, headers=None):
        return request(self.http_port, method, path, body, timeout, headers, self.cluster.tls())

    def status(self):
        """Returns the parsed /v1/status, or None if the request fails."""
        try:
            response = self.request("GET", "/v1/status", timeout=2.0)
            return response.json() if response.status == 200 else None
        except OSError:
            return None


def http_addresses(nodes):
    """Returns the HTTP addresses of `nodes` in the format of -join and -peers."""
    return ",".join(node.client_address for node in nodes)


class BaseCluster(abc.ABC):
    """Servers in a temporary directory. As a context manager, it stops and deletes them on exit.

    Every start of a server has the `flags`.
    """

    def __init__(self, flags):
        self.directory = tempfile.mkdtemp(prefix="graftd-e2e-")
        self.flags = list(flags)
        self.expects_damage = False

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        for server in self.alive():
            if GRACEFUL_STOP:
                server.process.send_signal(signal.SIGCONT)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    server.terminate()
            server.kill()
        if kind is not None and not issubclass(kind, unittest.SkipTest):
            for server in self.servers():
                print(f"--- {server} log ---\n{server.log()[-2000:]}", file=sys.stderr)
        if not self.expects_damage:
            check_no_alarm(server.log() for server in self.servers())
        shutil.rmtree(self.directory, ignore_errors=True)

    @abc.abstractmethod
    def servers(self):
        """Returns all servers, including the stopped ones."""

    @abc.abstractmethod
    def tls(self):
        """Returns the TLS context of the test's requests, or None."""

    def alive(self):
        return [server for server in self.servers() if server.alive()]

    def endpoints(self):
        return http_addresses(self.servers())

    def stop(self, how=signal.SIGKILL):
        """Sends the signal to all running servers at once, and waits until they have exited."""
        running = self.alive()
        for server in running:
            server.process.send_signal(how)
        for server in running:
            server.wait_exit(2 * DEADLINE_S)
