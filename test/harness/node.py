"""Runs nodes and clusters of `graftd node`."""

import json
import os
import time
import urllib.parse

from harness.http_client import tls_context
from harness.programs import graftd, run_client, run_graftd
from harness.server import BaseCluster, Server
from harness.waiting import DEADLINE_S, wait_until

# Flags that make a node write its events to stdout, which is saved in Node.log_path("out").
EVENTS = ("-events", "-")


class Node(Server):
    """One `graftd node` process. Its stdout is saved in log_path("out")."""

    def __init__(self, cluster, number):
        super().__init__(cluster, f"node{number}")
        self.raft_host = "127.0.0.1"
        self.program = graftd()

    @property
    def id(self):
        return self.name

    def command(self, *extra):
        return [*self.wrapper, self.program, "node", "-id", self.id, "-haddr", self.client_address,
                "-raddr", f"{self.raft_host}:{self.raft_port}", "-chaos",
                *self.cluster.credentials(self.id), *extra, self.directory]

    def start(self, *extra, **options):
        """Starts the process with the `extra` flags and Popen's `options`. Returns self without waiting."""
        with open(self.log_path("out"), "ab") as out:
            options.setdefault("stdout", out)
            return self.spawn(self.command(*self.cluster.flags, *extra), **options)

    def stderr(self):
        return self.log()

    def terminate(self, timeout=10):
        return super().terminate(timeout)

    def client(self, *arguments):
        """Runs `graftd client` with this node as its only endpoint."""
        return run_client("-endpoints", f"127.0.0.1:{self.http_port}", *self.cluster.credentials(),
                          *arguments)

    def put(self, key, value, timeout=8.0):
        return self.request("POST", f"/key?timeout={int(timeout * 1000)}ms",
                            json.dumps({key: value}), timeout + 1)

    def get(self, key, level="linearizable"):
        return self.request("GET", f"/key/{urllib.parse.quote(key, safe='')}?level={level}")

    def is_leader(self):
        status = self.status()
        return status is not None and status["role"] == "leader"


class FileLimitedNode(Node):
    """A node whose file descriptor limit is only enough for about 150 clients."""

    def command(self, *extra):
        return ["prlimit", "--nofile=300:300", *super().command(*extra)]


class Cluster(BaseCluster):
    """A cluster of `graftd node`.

    The nodes do not run until start() is called. With `secure`, they use TLS, and requests present
    the "admin" client certificate.
    """

    def __init__(self, size=3, flags=(), secure=False):
        super().__init__(flags)
        self.nodes = [Node(self, number) for number in range(size)]
        self.secure = secure
        if secure:
            self.make_certificates()

    def servers(self):
        return self.nodes

    def make_certificates(self):
        run_graftd("cert", "new", self.certs(), *(node.id for node in self.nodes), "-client", "admin",
                   "-server", "vizor").check_returncode()

    def certs(self, name=""):
        """Returns the certificate directory of a node ID, "admin" or "vizor", or their parent directory.

        The directory "anybody" contains only the CA certificate.
        """
        return os.path.join(self.directory, "certs", name)

    def credentials(self, name="admin"):
        """Returns the -certs flag for `name`, or no flags if the cluster does not use TLS."""
        return ["-certs", self.certs(name)] if self.secure else []

    def tls(self, name="admin"):
        return tls_context(self.certs(name)) if self.secure else None

    def start(self):
        """Bootstraps the cluster on the first node, joins the others and waits until all are voters."""
        self.nodes[0].start()
        self.wait_leader()
        for node in self.nodes[1:]:
            node.start("-join", f"127.0.0.1:{self.nodes[0].http_port}")
        self.wait_voters(len(self.nodes))
        return self

    def wait_leader(self):
        """Waits until all running nodes agree on one leader, and returns that node."""
        def agreed_leader():
            statuses = [(node, node.status()) for node in self.alive()]
            leaders = [node for node, status in statuses if status and status["role"] == "leader"]
            if len(leaders) != 1:
                return None
            agreed = all(status and status["leader"] == leaders[0].id for _, status in statuses)
            return leaders[0] if agreed else None
        return wait_until("agreement on one leader", agreed_leader)

    def members(self):
        """Returns the member list from the first node that responds, or [] if none does."""
        for node in self.alive():
            try:
                response = node.request("GET", "/v1/members", timeout=2.0)
                if response.status == 200:
                    return response.json()["members"]
            except OSError:
                continue
        return []

    def wait_voters(self, count, deadline_s=DEADLINE_S):
        wait_until(f"{count} voters", lambda: count == sum(
            member["role"] == "voter" for member in self.members()), deadline_s)

    def kill_leaders(self, times, every_s):
        """Repeats `times` times: waits `every_s`, kills the leader and restarts it after the election."""
        for _ in range(times):
            time.sleep(every_s)
            leader = self.wait_leader()
            leader.kill()
            self.wait_leader()
            leader.start()

    def wait_caught_up(self):
        """Waits until every running node has applied all committed entries."""
        def caught_up():
            statuses = [node.status() for node in self.alive()]
            if not all(statuses):
                return False
            highest = max(status["commit_index"] for status in statuses)
            return all(status["applied_index"] == highest for status in statuses)
        wait_until("catch-up of all nodes", caught_up)

    def client(self, *arguments, stdin=b""):
        return run_client("-endpoints", self.endpoints(), *self.credentials(), *arguments, stdin=stdin)
