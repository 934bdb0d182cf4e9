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
ETCD = os.environ.get("ETCD", "etcd")
START_TIMEOUT_S = 300  # A node may have to load or receive gigabytes.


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
                    print(f"--- {self.name} node{node} ---\n{file.read()[-2000:]}")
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

    def wait_for(self, node, description, condition):
        """Waits until `condition` is true. Fails at once if the node exits."""
        def check():
            assert self.processes[node].poll() is None, f"{self.name} node{node} has exited"
            return condition()
        wait_until(f"{self.name} node{node} {description}", check, START_TIMEOUT_S, 0.02)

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

    def resident_mb(self):
        """Returns the largest resident set size of any node, in MiB."""
        return max(self.memory_bytes(node, "VmRSS") for node in self.running()) / (1 << 20)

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

    def settle(self):
        """Waits up to a minute for a second in which the nodes use little CPU time and write little."""
        for _ in range(60):
            cpu_s, written = self.cpu_s(), sum(self.written_bytes())
            time.sleep(1)
            if self.cpu_s() - cpu_s < 0.1 and sum(self.written_bytes()) - written < 1 << 20:
                return
        print(f"  warning: {self.name} is still busy a minute after the last request")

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

    @staticmethod
    def large_store_flags(quota_bytes):
        """Returns the flags that set the quota and turn automatic compaction off, which is etcd's default."""
        return "-quota-bytes", str(quota_bytes), "-auto-compaction", "off"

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
        self.wait_for(node, "ready", lambda: self.is_ready(node))

    def wait_for_voters(self):
        for node in self.running():
            self.wait_for(node, "a voter", lambda: self.is_voter(node))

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

    def __init__(self, *flags):
        super().__init__("etcd")
        self.flags = flags

    def start_all(self):
        for node in range(len(self.http)):
            self.launch(node)

    def wait_for_voters(self):
        for node in self.running():
            self.wait_for(node, "ready", lambda: self.status(node))

    def launch(self, node):
        peers = ",".join(f"node{n}=http://127.0.0.1:{port}" for n, port in enumerate(self.raft))
        peer = f"http://127.0.0.1:{self.raft[node]}"
        client = f"http://{self.endpoint(node)}"
        self.spawn(node, [ETCD, "--name", f"node{node}", "--data-dir", self.data(node),
                          "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                          "--listen-client-urls", client, "--advertise-client-urls", client,
                          "--initial-cluster", peers, "--log-level", "error", *self.flags])

    def start(self, node):
        self.launch(node)
        self.wait_for(node, "ready", lambda: self.status(node))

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
