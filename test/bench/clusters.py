"""Runs graftd and etcd clusters on loopback behind a common interface, for the benchmarks."""

import base64
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from harness import Ports, graftd, wait_until  # noqa: E402

PROGRAM = graftd()
START_TIMEOUT_S = 30


def request_json(url, body=None, timeout=2):
    """Sends a GET request, or a POST request if `body` is given, and returns the parsed JSON response."""
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(url, data=data), timeout=timeout) as response:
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

    A subclass provides: `api`, the value for `graftd client bench -api`; start(node), which returns
    when the node is ready; and find_leader(), which returns (node,) or None, so that node 0 is a true
    value.
    """

    def __init__(self, name, count=3):
        self.name = name
        self.directory = tempfile.mkdtemp(prefix=f"bench-{name}-")
        self.http = [Ports.allocate() for _ in range(count)]
        self.raft = [Ports.allocate() for _ in range(count)]
        self.processes = [None] * count
        self.logs = [open(os.path.join(self.directory, f"log{n}"), "ab") for n in range(count)]

    def __enter__(self):
        for node in range(len(self.http)):
            self.start(node)
        self.leader()
        return self

    def __exit__(self, *_):
        for node in range(len(self.http)):
            self.kill(node, signal.SIGKILL)
        for log in self.logs:
            log.close()
        shutil.rmtree(self.directory)

    def spawn(self, node, command):
        self.processes[node] = subprocess.Popen(command, stdin=subprocess.DEVNULL,
                                                stdout=self.logs[node], stderr=self.logs[node])

    def kill(self, node, signal_number):
        process = self.processes[node]
        if process:
            process.send_signal(signal_number)
            process.wait()
        self.processes[node] = None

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

    def resident_mb(self):
        """Returns the largest resident set size of any node, in MiB."""
        sizes = []
        for node in self.running():
            with open(f"/proc/{self.processes[node].pid}/status", encoding="ascii") as status:
                sizes += [int(line.split()[1]) for line in status if line.startswith("VmRSS")]
        return max(sizes) / 1024

    def cpu_s(self):
        """Returns the total user and system CPU seconds of the running nodes."""
        return sum(cpu_s_of(self.processes[node].pid) for node in self.running())

    def loop_cpu_s(self, node):
        """Returns the CPU seconds of a node's main thread, which runs the replica loop."""
        pid = self.processes[node].pid
        return cpu_s_of(f"{pid}/task/{pid}")

    def wait_idle(self, seconds):
        """Waits until the nodes have been nearly idle for `seconds`."""
        before = float("-inf")
        while (now := self.cpu_s()) > before + 0.015 + seconds / 50:
            before = now
            time.sleep(seconds)

    def disk_bytes(self):
        """Returns the disk space that node 0's data directory occupies."""
        total = 0
        for path, _, files in os.walk(self.data(0)):
            total += sum(os.stat(os.path.join(path, name)).st_blocks * 512 for name in files)
        return total


class Graftd(Cluster):
    api = "graftd"

    @staticmethod
    def range_script(prefix):
        """Returns a Lua script for wrk that reads all keys with this prefix."""
        return f"wrk.path = '/v1/kv?prefix={prefix}'\n"

    def __init__(self, program, *flags, name="graftd", count=3):
        super().__init__(name, count)
        self.program = program
        self.flags = flags

    def start(self, node):
        others = [self.endpoint(other) for other in range(len(self.http)) if other != node]
        join = ["-join", ",".join(others)] if node > 0 else []
        self.spawn(node, [self.program, "node", "-id", f"node{node}", "-haddr",
                          self.endpoint(node), "-raddr", f"127.0.0.1:{self.raft[node]}", *join,
                          *self.flags, self.data(node)])
        wait_until(f"graftd node{node} ready", lambda: self.is_ready(node), START_TIMEOUT_S)

    def add(self):
        """Starts one more node and returns its index."""
        node = len(self.http)
        self.http.append(Ports.allocate())
        self.raft.append(Ports.allocate())
        self.processes.append(None)
        self.logs.append(open(os.path.join(self.directory, f"log{node}"), "ab"))
        self.start(node)
        return node

    def is_voter(self, node):
        members = request_json(f"http://{self.endpoint(self.leader())}/v1/members")["members"]
        return any(member["id"] == f"node{node}" and member["role"] == "voter"
                   for member in members)

    def entries_since_snapshot(self):
        """Returns the largest number of applied entries that any node's snapshot does not cover."""
        statuses = [request_json(f"http://{self.endpoint(node)}/v1/status") for node in self.running()]
        return max(status["applied_index"] - status["snapshot_index"] for status in statuses)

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


class Etcd(Cluster):
    api = "etcd"

    @staticmethod
    def range_script(prefix):
        end = prefix[:-1] + chr(ord(prefix[-1]) + 1)
        body = json.dumps({"key": base64_text(prefix), "range_end": base64_text(end)})
        return f"wrk.method = 'POST'; wrk.path = '/v3/kv/range'; wrk.body = '{body}'\n"

    def __init__(self):
        super().__init__("etcd")

    def __enter__(self):
        for node in range(len(self.http)):
            self.launch(node)
        self.leader()
        return self

    def launch(self, node):
        peers = ",".join(f"node{n}=http://127.0.0.1:{port}" for n, port in enumerate(self.raft))
        peer = f"http://127.0.0.1:{self.raft[node]}"
        client = f"http://{self.endpoint(node)}"
        self.spawn(node, ["etcd", "--name", f"node{node}", "--data-dir", self.data(node),
                          "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                          "--listen-client-urls", client, "--advertise-client-urls", client,
                          "--initial-cluster", peers, "--log-level", "error"])

    def start(self, node):
        self.launch(node)
        wait_until(f"etcd node{node} ready", lambda: self.status(node), START_TIMEOUT_S)

    def status(self, node):
        try:
            return request_json(f"http://{self.endpoint(node)}/v3/maintenance/status", {})
        except (OSError, ValueError):
            return None

    def find_leader(self):
        for node in self.running():
            status = self.status(node)
            if status and status.get("leader") == status["header"]["member_id"]:
                return (node,)
        return None
