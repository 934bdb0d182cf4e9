"""Runs graftd and etcd clusters on loopback behind a common interface, for the benchmarks."""

import base64
import contextlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

from harness import Ports, graftd, tls_context, wait_until

HERE = os.path.dirname(os.path.abspath(__file__))

PROGRAM = graftd()
START_TIMEOUT_S = 300  # A node may have to load or receive gigabytes.


def request_json(url, body=None, timeout=2, tls=None):
    """Sends a GET request, or a POST request if `body` is given, and returns the parsed JSON response."""
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(url, data, timeout, context=tls) as response:
        return json.loads(response.read() or b"{}")


def base64_text(text):
    return base64.b64encode(text.encode()).decode()


def cpu_s_of(process):
    """Returns the user and system CPU seconds of /proc/`process`, which is a PID or "PID/task/TID"."""
    with open(f"/proc/{process}/stat", encoding="ascii") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Cluster:
    """A context manager that starts the nodes and waits for a leader. Nodes are identified by index.

    A subclass provides start(node), which returns when the node is ready, and find_leader(), which
    returns (node,) or None, so that node 0 is a true value.
    """

    def __init__(self, name, count=3):
        self.name = name
        self.directory = tempfile.mkdtemp(prefix=f"bench-{name}-")
        self.http = [Ports.allocate() for _ in range(count)]
        self.raft = [Ports.allocate() for _ in range(count)]
        self.processes = [None] * count
        self.logs = [open(os.path.join(self.directory, f"log{n}"), "ab") for n in range(count)]

    def __enter__(self):
        try:
            self.start_all()
            self.leader()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def start_all(self):
        for node in range(len(self.http)):
            self.start(node)

    def __exit__(self, kind, *_):
        for node in range(len(self.http)):
            self.kill(node, signal.SIGKILL)
        for node, log in enumerate(self.logs):
            log.close()
            if kind is not None:
                with open(log.name, encoding="utf-8", errors="replace") as file:
                    print(f"--- {self.name} node{node} ---\n{file.read()[-2000:]}", file=sys.stderr)
        shutil.rmtree(self.directory)

    def spawn(self, node, command, environment=None):
        self.processes[node] = subprocess.Popen(command, stdin=subprocess.DEVNULL, env=environment,
                                                stdout=self.logs[node], stderr=self.logs[node])

    def kill(self, node, signal_number):
        process = self.processes[node]
        if process:
            process.send_signal(signal_number)
            process.wait()
        self.processes[node] = None

    def wait_for(self, node, description, condition):
        """Returns the first true result of `condition`. Fails at once if the node exits."""
        def check():
            assert self.processes[node].poll() is None, f"{self.name} node{node} has exited"
            return condition()
        return wait_until(f"{self.name} node{node} {description}", check, START_TIMEOUT_S, 0.02)

    def restart(self, node, signal_number):
        """Stops and starts a node. Returns the seconds from its start to its first linearizable read."""
        def serves_reads():
            try:
                return request_json(f"http://{self.endpoint(node)}/v3/kv/range", {"key": base64_text("key")})
            except OSError:
                return None
        self.kill(node, signal_number)
        begin = time.monotonic()
        self.start(node)
        self.wait_for(node, "serving reads", serves_reads)
        return time.monotonic() - begin

    def endpoint(self, node):
        return f"127.0.0.1:{self.http[node]}"

    def data(self, node):
        return os.path.join(self.directory, f"node{node}")

    def followers(self):
        leader = self.leader()
        return [node for node in range(len(self.http)) if node != leader]

    def running(self):
        return [node for node, process in enumerate(self.processes) if process]

    def leader(self):
        return wait_until(f"{self.name}: a leader", self.find_leader, START_TIMEOUT_S)[0]

    def proc_number(self, node, file_name, name):
        """Returns the number on the line `name` of a file in the node's /proc directory."""
        with open(f"/proc/{self.processes[node].pid}/{file_name}", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith(name + ":"))

    def memory_bytes(self, node, name):
        """Returns a figure of /proc/PID/status, such as RssAnon."""
        return self.proc_number(node, "status", name) * 1024

    def written_bytes(self):
        """Returns, for each running node, the bytes that it has caused to be written to the disk."""
        return [self.proc_number(node, "io", "write_bytes") for node in self.running()]

    def cpu_s(self, nodes=None):
        """Returns the total user and system CPU seconds of `nodes`, by default of all running nodes."""
        return sum(cpu_s_of(self.processes[node].pid) for node in nodes or self.running())

    def loop_cpu_s(self, node):
        """Returns the CPU seconds of a node's main thread, which runs the replica loop."""
        pid = self.processes[node].pid
        return cpu_s_of(f"{pid}/task/{pid}")

    def settle(self):
        """Waits up to a minute for a second in which the nodes use little CPU time and write little."""
        for _ in range(60):
            cpu_s, written = self.cpu_s(), sum(self.written_bytes())
            time.sleep(1)
            if self.cpu_s() - cpu_s < 0.1 and sum(self.written_bytes()) - written < 1 << 20:
                return
        print(f"  warning: {self.name} is still busy a minute after the last request", file=sys.stderr)

    def drop_page_cache(self, node):
        """Removes the files of a stopped node from the page cache."""
        for path, _, files in os.walk(self.data(node)):
            for name in files:
                with open(os.path.join(path, name), "rb") as file:
                    os.fsync(file.fileno())
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def disk_bytes(self):
        """Returns the disk space that node 0's data directory occupies."""
        total = 0
        for path, _, files in os.walk(self.data(0)):
            total += sum(os.stat(os.path.join(path, name)).st_blocks * 512 for name in files)
        return total


class Graftd(Cluster):
    """Nodes of `graftd node`."""

    @staticmethod
    def large_store_flags(quota_bytes):
        """Returns the flags that set the quota and turn automatic compaction off, which is etcd's default."""
        return "-quota-bytes", str(quota_bytes), "-auto-compaction", "off"

    def __init__(self, program, *flags, count=3):
        super().__init__("graftd", count)
        self.program = program
        self.flags = flags

    def start(self, node):
        others = [self.endpoint(other) for other in range(len(self.http)) if other != node]
        join = ["-join", ",".join(others)] if node > 0 else []
        self.spawn(node, [self.program, "node", "-id", f"node{node}", "-haddr",
                          self.endpoint(node), "-raddr", f"127.0.0.1:{self.raft[node]}", *join,
                          *self.flags, self.data(node)])
        self.wait_for(node, "ready", lambda: self.is_ready(node))

    def wait_for_voters(self):
        for node in self.running():
            self.wait_for(node, "a voter", lambda: self.is_voter(node))

    def is_voter(self, node):
        members = request_json(f"http://{self.endpoint(self.leader())}/v1/members")["members"]
        return any(member["id"] == f"node{node}" and member["role"] == "voter"
                   for member in members)

    def is_ready(self, node):
        try:
            with urllib.request.urlopen(f"http://{self.endpoint(node)}/readyz", timeout=2):
                return True
        except OSError:
            return False

    def find_leader(self):
        for node in self.running():
            try:
                status = request_json(f"http://{self.endpoint(node)}/v1/status")
            except OSError:
                continue
            if status["role"] == "leader":
                return (node,)
        return None


class EtcdMembers(Cluster):
    """Three members that `command`, which runs etcd or `graftd etcd`, starts from etcd's flags.

    `certificates` is a directory with ca.crt, tls.crt and tls.key for mutual TLS on the client and
    peer ports, or None. `variables` are added to the environment. `distance_ms` is added to the round trip between
    the member DISTANT and the others.
    """

    DISTANT = 2

    def __init__(self, name, command, certificates, variables, distance_ms=0):
        super().__init__(name)
        self.advertised = list(self.raft)
        self.relay = None
        if distance_ms:
            # Both systems send each direction on its own connection, and only one of them passes the relay.
            self.advertised[self.DISTANT] = Ports.allocate()
            self.relay = subprocess.Popen([sys.executable, os.path.join(HERE, "distance.py"), *map(str, (
                self.advertised[self.DISTANT], self.raft[self.DISTANT], distance_ms))], stderr=subprocess.DEVNULL)
        self.command = command
        self.certificates = certificates
        self.environment = {**os.environ, **variables}
        self.tls = tls_context(certificates) if certificates else None

    def __exit__(self, *exception):
        if self.relay:
            self.relay.kill()
            self.relay.wait()
        super().__exit__(*exception)

    def url(self, port):
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{port}"

    def tls_flags(self):
        files = {"cert-file": "tls.crt", "key-file": "tls.key", "trusted-ca-file": "ca.crt"}
        flags = ["client-cert-auth", *(f"{flag}={self.certificates}/{file}" for flag, file in files.items())]
        return [prefix + flag for prefix in ("--", "--peer-") for flag in flags]

    def launch(self, node, state):
        peers = ",".join(f"node{other}={self.url(port)}" for other, port in enumerate(self.advertised))
        peer, client = self.url(self.raft[node]), self.url(self.http[node])
        self.spawn(node, [*self.command, "--name", f"node{node}", "--data-dir", self.data(node),
                          "--listen-peer-urls", peer, "--initial-advertise-peer-urls", self.url(self.advertised[node]),
                          "--listen-client-urls", client, "--advertise-client-urls", client,
                          "--initial-cluster", peers, "--initial-cluster-state", state,
                          *(self.tls_flags() if self.tls else ())], self.environment)

    def start_all(self):
        for node in range(len(self.http)):
            self.launch(node, "new")
        for node in self.running():
            self.wait_for_reads(node)
        if self.relay:
            self.wait_for(self.DISTANT, "giving up its leadership", self.lead_from_nearby)

    def lead_from_nearby(self):
        """Returns whether a near node leads, and otherwise asks the distant node to hand over."""
        if self.leader() != self.DISTANT:
            return True
        # A transfer whose response is lost cannot be repeated, so the next attempt looks for the leader again.
        with contextlib.suppress(OSError, http.client.HTTPException):
            request_json(f"{self.url(self.http[self.DISTANT])}/v3/maintenance/transfer-leadership",
                         {"targetID": self.status(0)["header"]["member_id"]}, 10, self.tls)
        return False

    def start(self, node):
        self.launch(node, "existing")
        self.wait_for_reads(node)

    def wait_for_reads(self, node):
        self.call(node, "kv/range", timeout=1, key=base64_text("key"))

    def call(self, node, path, timeout=10, **fields):
        """Repeats a request to the node's JSON gateway until it succeeds, and returns the response."""
        def attempt():
            try:
                return request_json(f"{self.url(self.http[node])}/v3/{path}", fields, timeout, self.tls)
            except (OSError, http.client.HTTPException):
                return None
        return self.wait_for(node, f"answering {path}", attempt)

    def status(self, node):
        return self.call(node, "maintenance/status")

    def term(self):
        return int(self.status(self.leader())["raftTerm"])

    def find_leader(self):
        for node in self.running():
            status = self.status(node)
            if status.get("leader") == status["header"]["member_id"]:
                return (node,)
        return None

    def remove_and_add(self, node):
        """Replaces a follower in the membership, and leaves it stopped and without data."""
        leader = self.leader()
        self.call(leader, "cluster/member/remove", ID=self.status(node)["header"]["member_id"])
        self.kill(node, signal.SIGKILL)
        shutil.rmtree(self.data(node))
        self.call(leader, "cluster/member/add", peerURLs=[self.url(self.raft[node])])
