"""Test harness that starts real graftd processes on loopback and sends them client requests.

The end-to-end tests use it, and so do test/bench, test/compat, test/hostile and test/soak.
"""

import contextlib
import errno
import functools
import hashlib
import http.client
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse

REPOSITORY = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
DEADLINE_S = 15.0
# Stops a cluster's nodes with SIGTERM instead of SIGKILL, so that they write their coverage counters.
GRACEFUL_STOP = bool(os.environ.get("GRAFTD_E2E_GRACEFUL_STOP"))
# Flags that make a node write its events to stdout, which is saved in Node.log_path("out").
EVENTS = ("-events", "-")


def graftd():
    """Returns the path of the binary under test."""
    return os.environ.get("GRAFTD") or os.path.join(REPOSITORY, "build", "release", "graftd")


def test_program(name):
    """Returns the path of a test program, such as graftd_sim, which is built beside the binary under test."""
    return os.path.join(os.path.dirname(graftd()), name)


def simulate(path, seed, seconds=10):
    """Simulates a cluster under faults, writes its events to `path` and returns them as text."""
    subprocess.run([test_program("graftd_sim"), "--seed", str(seed), "--seconds", str(seconds), "--stream",
                    "--event-faults", "none", "--events", path], stdout=subprocess.DEVNULL, check=True)
    with open(path, encoding="utf-8") as file:
        return file.read()


def clean_environment():
    """Returns a copy of the environment without the variables that configure graftd, except its threads."""
    kept = {}
    for name, value in os.environ.items():
        if name == "GRAFTD_HTTP_THREADS" or not name.startswith("GRAFTD_") and name not in (
                "ELECTION_TIMEOUT", "HEARTBEAT_TIMEOUT", "COMMIT_TIMEOUT", "SNAPSHOT_INTERVAL",
                "SNAPSHOT_THRESHOLD", "TRAILING_LOGS"):
            kept[name] = value
    return kept


class Ports:
    """Allocates unused TCP ports below the kernel's ephemeral port range. Thread-safe.

    A port is unbound before its server starts and during a restart. An abstract Unix socket with the port's number
    in its name therefore reserves it against all other tests on the machine, until this process exits.
    """

    reservations = []

    @classmethod
    def allocate(cls, count=1, offsets=(0,)):
        """Returns a port, and reserves `count` consecutive ports at each of the `offsets` from it."""
        while True:
            first = random.SystemRandom().randrange(15000, 31000)
            if all(cls.reserve(first + offset + index) for offset in offsets for index in range(count)):
                return first

    @classmethod
    def reserve(cls, port):
        reservation = socket.socket(socket.AF_UNIX)
        try:
            reservation.bind(f"\0graftd-test-port-{port}")
        except OSError:
            reservation.close()
            return False
        cls.reservations.append(reservation)
        return cls.is_free(port)

    @staticmethod
    def is_free(port):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
                return True
            except OSError:
                return False


def check_no_alarm(logs):
    """Fails if GRAFTD_NO_ALARMS is set and one of `logs`, the texts that members logged, reports damaged state."""
    if os.environ.get("GRAFTD_NO_ALARMS"):
        alarms = ("found damaged data", "state differs from the majority", "no majority decides", "log has lost writes")
        lines = [line for log in logs for line in log.splitlines() if any(alarm in line for alarm in alarms)]
        assert not lines, f"a member raised an alarm although the test damaged nothing: {lines}"


def wait_until(description, condition, deadline_s=DEADLINE_S, interval_s=0.01):
    """Polls `condition` and returns its first true result. Raises AssertionError after `deadline_s`."""
    end = time.monotonic() + deadline_s
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"{description} did not happen within {deadline_s} s")
        time.sleep(interval_s)


def file_hashes(directory):
    """Returns the SHA-256 of every regular file below `directory`, by path."""
    return {str(path): hashlib.sha256(path.read_bytes()).hexdigest()
            for path in pathlib.Path(directory).rglob("*") if path.is_file()}


class Response:
    """A complete HTTP response: the status code, the body as bytes and the headers as a dict."""

    def __init__(self, status, body, headers):
        self.status = status
        self.body = body
        self.headers = headers

    def json(self):
        return json.loads(self.body)

    @property
    def error_code(self):
        """The code in a JSON error body, or "" if the body is not an error."""
        try:
            return self.json()["error"]["code"]
        except (ValueError, KeyError, TypeError):
            return ""


def tls_context(directory):
    """Returns a client TLS context equivalent to `-certs directory`. The client certificate is optional."""
    context = ssl.create_default_context(cafile=os.path.join(directory, "ca.crt"))
    if os.path.exists(os.path.join(directory, "tls.crt")):
        context.load_cert_chain(os.path.join(directory, "tls.crt"), os.path.join(directory, "tls.key"))
    return context


def http_connection(port, timeout, tls):
    if tls:
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=timeout, context=tls)
    return http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)


def request(port, method, path, body=None, timeout=8.0, headers=None, tls=None):
    """Sends one request on a new connection and returns the Response. Raises OSError if there is none."""
    connection = http_connection(port, timeout, tls)
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return Response(response.status, response.read(), dict(response.getheaders()))
    except http.client.HTTPException as error:
        raise ConnectionError(str(error)) from error
    finally:
        connection.close()


class Connection:
    """A keep-alive HTTP connection for sending many requests to one node."""

    def __init__(self, port, tls=None):
        self.http = http_connection(port, 8.0, tls)

    def get(self, path):
        self.http.request("GET", path)
        response = self.http.getresponse()
        return Response(response.status, response.read(), dict(response.getheaders()))

    def close(self):
        self.http.close()


class Node:
    """One `graftd node` process. Its ports and data directory stay the same across restarts."""

    def __init__(self, cluster, number):
        self.cluster = cluster
        self.id = f"node{number}"
        self.http_port = Ports.allocate()
        self.raft_port = Ports.allocate()
        self.raft_host = "127.0.0.1"
        self.directory = os.path.join(cluster.directory, self.id)
        self.environment = {}  # Additional variables. Tests run in parallel, so they must not change os.environ.
        self.process = None
        self.program = graftd()
        self.starts = 0

    def __repr__(self):
        return self.id

    def command(self, *extra):
        return [self.program, "node", "-id", self.id, "-haddr", f"127.0.0.1:{self.http_port}",
                "-raddr", f"{self.raft_host}:{self.raft_port}", "-chaos",
                *self.cluster.credentials(self.id), *extra, self.directory]

    def start(self, *extra, stdout=None, stderr=None, restore_signals=True):
        """Starts the process with the `extra` flags and returns self without waiting for readiness."""
        self.starts += 1
        with open(self.log_path("err"), "ab") as err, open(self.log_path("out"), "ab") as out:
            self.process = subprocess.Popen(
                self.command(*self.cluster.flags, *extra), stdin=subprocess.DEVNULL,
                stdout=stdout or out, stderr=stderr or err,
                env={**clean_environment(), **self.environment},
                restore_signals=restore_signals)
        return self

    def data_file(self, name):
        """Returns the path of one of the node's files, such as "raft.db"."""
        return os.path.join(self.directory, "member", name)

    def log_path(self, kind):
        """Returns the path of the file that collects stdout (`kind` is "out") or stderr ("err")."""
        return os.path.join(self.cluster.directory, f"{self.id}.{kind}")

    def stderr(self):
        """Returns everything that the node has logged, including in earlier runs."""
        with open(self.log_path("err"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def memory_bytes(self, field):
        """Returns a size from /proc/PID/status, such as "VmRSS" (resident) or "VmHWM" (peak resident)."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith(field)) << 10

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        """Sends SIGKILL and waits for the process to exit."""
        self.process.kill()
        self.process.wait(5)

    def terminate(self, timeout=10):
        """Sends SIGTERM, waits for the process to exit and returns its exit code."""
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(timeout)

    def request(self, method, path, body=None, timeout=8.0, headers=None):
        return request(self.http_port, method, path, body, timeout, headers, self.cluster.tls())

    def client(self, *arguments):
        """Runs `graftd client` with this node as its only endpoint."""
        return run_client("-endpoints", f"127.0.0.1:{self.http_port}", *self.cluster.credentials(),
                          *arguments)

    def put(self, key, value, timeout=8.0):
        return self.request("POST", f"/key?timeout={int(timeout * 1000)}ms",
                            json.dumps({key: value}), timeout + 1)

    def get(self, key, level="linearizable"):
        return self.request("GET", f"/key/{urllib.parse.quote(key, safe='')}?level={level}")

    def status(self):
        """Returns the parsed /v1/status, or None if the request fails."""
        try:
            response = self.request("GET", "/v1/status", timeout=2.0)
            return response.json() if response.status == 200 else None
        except OSError:
            return None

    def is_leader(self):
        status = self.status()
        return status is not None and status["role"] == "leader"


class Cluster:
    """A set of nodes in a temporary directory. As a context manager, it stops and deletes them on exit.

    The nodes do not run until start() is called. With `secure`, they use TLS, and requests present
    the "admin" client certificate.
    """

    def __init__(self, size=3, flags=(), secure=False):
        self.directory = tempfile.mkdtemp(prefix="graftd-e2e-")
        self.flags = list(flags)
        self.nodes = [Node(self, number) for number in range(size)]
        self.secure = secure
        if secure:
            self.make_certificates()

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

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        if kind is not None and not issubclass(kind, unittest.SkipTest):
            for node in self.nodes:
                if os.path.exists(node.log_path("err")) and node.stderr():
                    print(f"--- {node.id} stderr ---\n{node.stderr()[-2000:]}")
        for node in self.nodes:
            if node.alive():
                node.process.send_signal(signal.SIGCONT)
                if GRACEFUL_STOP:
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        node.terminate()
                node.kill()
        check_no_alarm(node.stderr() for node in self.nodes if os.path.exists(node.log_path("err")))
        shutil.rmtree(self.directory, ignore_errors=True)

    def start(self):
        """Bootstraps the cluster on the first node, joins the others and waits until all are voters."""
        self.nodes[0].start()
        self.wait_leader()
        for node in self.nodes[1:]:
            node.start("-join", f"127.0.0.1:{self.nodes[0].http_port}")
        self.wait_voters(len(self.nodes))
        return self

    def alive(self):
        return [node for node in self.nodes if node.alive()]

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

    def wait_voters(self, count):
        wait_until(f"{count} voters", lambda: count == sum(
            member["role"] == "voter" for member in self.members()))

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

    def endpoints(self):
        return ",".join(f"127.0.0.1:{node.http_port}" for node in self.nodes)

    def client(self, *arguments, stdin=b""):
        return run_client("-endpoints", self.endpoints(), *self.credentials(), *arguments, stdin=stdin)


class SmallDisk:
    """A context manager that mounts a small tmpfs on a data directory. Skips the test without root."""

    # Twice a node's usage under the test load while its snapshots lag, so that a node has enough
    # free space again after free().
    BYTES = 80_000_000

    def __init__(self, directory, size=BYTES):
        self.directory = directory
        self.size = size
        self.ballast = os.path.join(directory, "lost+found")  # A node ignores this file name.

    def __enter__(self):
        os.makedirs(self.directory, exist_ok=True)
        mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.size},mode=0700",
                                  "graftd-test", self.directory], capture_output=True, check=False)
        if mounted.returncode != 0:
            raise unittest.SkipTest("needs permission to mount a small file system: " +
                                    mounted.stderr.decode().strip())
        return self

    def __exit__(self, *_):
        subprocess.run(["umount", "--lazy", self.directory], check=False)

    def bytes_in(self, pattern):
        """Returns the size of the files that match `pattern`."""
        try:
            return sum(file.stat().st_size for file in pathlib.Path(self.directory).glob(pattern))
        except FileNotFoundError:  # The node has just removed one.
            return self.bytes_in(pattern)

    def fill(self, free_bytes=0):
        """Fills the file system until only `free_bytes` remain."""
        with open(self.ballast, "wb", buffering=0) as file:
            stats = os.statvfs(self.directory)
            left = stats.f_bavail * stats.f_frsize - free_bytes
            try:
                while left > 0:
                    left -= file.write(bytes(min(left, 1 << 20)))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def free(self):
        """Releases the space that fill() used."""
        os.unlink(self.ballast)


def slow_disk(directory, delay_path):
    """Returns the environment of a node whose fsyncs take the milliseconds written in the file `delay_path`."""
    library = os.path.join(directory, "slow_fsync.so")
    if not os.path.exists(library):
        source = os.path.join(REPOSITORY, "test", "e2e", "slow_fsync.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
    return {"LD_PRELOAD": library, "SLOW_FSYNC_FILE": delay_path,
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def fake_time(offset):
    """Returns the prefix of a shell command whose clock is shifted by `offset`.

    The program faketime fails if a killed user of its library had the same process ID.
    """
    return f"LD_PRELOAD=$(echo /usr/lib/*/faketime/libfaketime.so.1) FAKETIME={offset}"


def run_client(*arguments, stdin=b"", environment=None):
    """Runs `graftd client` to completion and returns the CompletedProcess, with output as bytes."""
    return subprocess.run([graftd(), "client", *arguments], input=stdin, capture_output=True,
                          timeout=30, env={**clean_environment(), **(environment or {})})


def run_graftd(*arguments, environment=None, timeout=30, user=None):
    """Runs graftd to completion and returns the CompletedProcess, with output as bytes."""
    return subprocess.run([graftd(), *arguments], stdin=subprocess.DEVNULL, capture_output=True,
                          timeout=timeout, user=user,
                          env={**clean_environment(), **(environment or {})})


def is_sanitized():
    """Returns True if the binary under test was built with a sanitizer, which replaces jemalloc."""
    return b"jemalloc" not in run_graftd("version").stdout


def start_graftd(*arguments):
    """Starts graftd with piped stdout and stderr and returns the Popen. The caller must stop it."""
    return subprocess.Popen([graftd(), *arguments], stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                            env=clean_environment())


def chaos(node, *arguments):
    """Runs `graftd chaos` with `node` as the target and returns the CompletedProcess."""
    return run_graftd("chaos", *arguments, "-on", f"127.0.0.1:{node.http_port}",
                      *node.cluster.credentials())


def serial(case):
    """Marks a timing-sensitive test or test class, which run.py does not run in parallel with others."""
    case.runs_alone = True
    return case


def in_own_network(test):
    """Runs `test` in a child process with a new network namespace, whose loopback has an MTU of 1500."""
    @functools.wraps(test)
    def wrapper(self):
        if os.environ.get("GRAFTD_E2E_OWN_NETWORK"):
            subprocess.run(["ip", "link", "set", "lo", "mtu", "1500", "up"], check=True)
            return test(self)
        if not shutil.which("nft") or subprocess.run(["unshare", "-n", "nft", "list", "tables"],
                                                     check=False).returncode:
            self.skipTest("needs nft, and permission to create a network namespace")
        child = subprocess.run(["unshare", "-n", sys.executable, os.path.join(os.path.dirname(__file__), "run.py"),
                                self.id()],
                               env={**os.environ, "GRAFTD_E2E_OWN_NETWORK": "1"}, capture_output=True, text=True,
                               check=False)
        return self.assertEqual(child.returncode, 0, child.stdout + child.stderr)
    return wrapper


class Vizor:
    """A context manager that runs `graftd vizor` on a free port. The default subcommand is `serve`."""

    def __init__(self, directory, *arguments, stdin=subprocess.DEVNULL, tls=None):
        self.arguments = arguments or ("serve",)
        self.stdin = stdin
        self.port = Ports.allocate()
        self.tls = tls
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.port}"
        self.stderr_path = os.path.join(directory, "vizor.err")

    def __enter__(self):
        with open(self.stderr_path, "ab") as stderr:
            self.process = subprocess.Popen(
                [graftd(), "vizor", *self.arguments, "-addr", f"127.0.0.1:{self.port}"],
                stdin=self.stdin, stdout=subprocess.DEVNULL, stderr=stderr,
                env=clean_environment())
        wait_until("the start of vizor", self.is_live)
        return self

    def __exit__(self, kind, error, trace):
        self.process.terminate()
        self.process.wait(10)

    def kill(self):
        self.process.kill()
        self.process.wait(10)

    def is_live(self):
        try:
            return request(self.port, "GET", "/livez", tls=self.tls).status == 200
        except OSError:
            return False

    def get_json(self, path):
        return json.loads(request(self.port, "GET", path, tls=self.tls).body)
