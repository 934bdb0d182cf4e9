"""Test harness that starts `graftd etcd` on loopback with etcd's flags and calls it with etcdctl."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest

from harness import DEADLINE_S, Ports, check_no_alarm, graftd, request, slow_disk, wait_until


def require_program(name):
    """Returns the path of the program `name`, or skips the test if it is not installed."""
    path = shutil.which(name)
    if path is None:
        raise unittest.SkipTest(f"needs {name}")
    return path


def real_etcd():
    """Returns the path of the etcd that the variable ETCD names (default: `etcd`), or skips the test."""
    return require_program(os.environ.get("ETCD", "etcd"))


def real_etcdutl(*arguments):
    """Runs the etcdutl of real_etcd() and returns the CompletedProcess, with output as text.

    The variable ETCDUTL can name the program. In etcd 3.4, etcdctl has these commands.
    """
    program = os.environ.get("ETCDUTL") or shutil.which("etcdutl", path=os.path.dirname(real_etcd())) or "etcdctl"
    return subprocess.run([require_program(program), *arguments], capture_output=True, text=True, timeout=60,
                          env={"ETCDCTL_API": "3"}, check=False)


def etcdctl(endpoints, *arguments, stdin=""):
    """Runs etcdctl to completion and returns the CompletedProcess, with output as text."""
    return subprocess.run([require_program("etcdctl"), f"--endpoints={endpoints}", *arguments], input=stdin,
                          capture_output=True, text=True, timeout=30, env={"ETCDCTL_API": "3"}, check=False)


class Member:
    """One server process. Its ports and data directory stay the same across restarts.

    A test may change the attributes before start(). `settings` maps flag names, without dashes, to
    values that replace the defaults; None omits a flag.
    """

    def __init__(self, cluster, name):
        self.cluster = cluster
        self.name = name
        self.client_port, self.peer_port, self.metrics_port = (Ports.allocate() for _ in range(3))
        self.client_url = f"{cluster.scheme}://127.0.0.1:{self.client_port}"
        self.peer_url = f"{cluster.peer_scheme}://127.0.0.1:{self.peer_port}"
        self.directory = os.path.join(cluster.directory, name)
        self.log_path = self.directory + ".log"
        self.program = [graftd(), "etcd"]
        self.settings = {}
        self.environment = {}
        self.process = None

    def __repr__(self):
        return self.name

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
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen([*self.program, *arguments], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, cwd=self.cluster.directory,
                                            env={**inherited, **self.environment})
        return self

    def delay_fsync(self, milliseconds):
        """Sets the time that each fsync takes. Call it for the first time before start()."""
        path = self.directory + ".delay"
        self.environment.update(slow_disk(self.cluster.directory, path))
        with open(path, "w", encoding="ascii") as file:
            file.write(str(milliseconds))

    def data_file(self, name):
        """Returns the path of one of the member's files, such as "raft.db"."""
        return os.path.join(self.directory, "member", name)

    def log(self):
        """Returns everything that the member has logged, including in earlier runs."""
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def wait_exit(self):
        """Waits for the process to exit and returns its exit code."""
        return self.process.wait(DEADLINE_S)

    def kill(self):
        self.process.kill()
        self.wait_exit()

    def terminate(self):
        """Sends SIGTERM and returns the exit code."""
        self.process.terminate()
        return self.wait_exit()

    def probe(self, path):
        """Sends a GET to the metrics listener and returns the Response. Raises OSError if there is none."""
        return request(self.metrics_port, "GET", path, timeout=DEADLINE_S)

    def wait_ready(self, path="/readyz"):
        """Waits until the metrics listener answers `path` with 200, and returns self."""
        def is_ready():
            assert self.alive(), f"{self.name} exited with {self.process.returncode}"
            try:
                return self.probe(path).status == 200
            except OSError:
                return False
        wait_until(f"{path} on {self.name}", is_ready, 2 * DEADLINE_S, 0.05)
        return self

    def etcdctl(self, *arguments, stdin=""):
        """Runs etcdctl against this member and returns the CompletedProcess."""
        return etcdctl(self.client_url, *self.cluster.etcdctl_flags, *arguments, stdin=stdin)

    def output(self, *arguments, stdin=""):
        """Runs etcdctl against this member, asserts that it succeeds, and returns its output."""
        result = self.etcdctl(*arguments, stdin=stdin)
        assert result.returncode == 0, f"etcdctl {' '.join(arguments)}: {result.stderr}"
        return result.stdout

    def json(self, *arguments):
        """Like output(), but returns the parsed result of `-w json`."""
        return json.loads(self.output(*arguments, "-w", "json"))


class EtcdCluster:
    """Members in a temporary directory. As a context manager, it stops and deletes them on exit."""

    def __init__(self, size=3, flags=(), scheme="http", peer_scheme="http"):
        self.directory = tempfile.mkdtemp(prefix="graftd-e2e-")
        self.flags = list(flags)
        self.etcdctl_flags = []
        self.scheme = scheme
        self.peer_scheme = peer_scheme
        self.members = [Member(self, f"m{number}") for number in range(size)]

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        for member in self.members:
            if member.alive():
                member.kill()
            if member.process and kind is not None and not issubclass(kind, unittest.SkipTest):
                print(f"--- {member.name} log ---\n{member.log()[-2000:]}")
        check_no_alarm(member.log() for member in self.members if member.process)
        shutil.rmtree(self.directory, ignore_errors=True)

    def initial_cluster(self):
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def start(self):
        """Starts all members, waits until they are ready, and returns self."""
        for member in self.members:
            member.start()
        for member in self.members:
            member.wait_ready()
        return self

    def new_member(self):
        """Appends a member whose cluster state is "existing". The caller adds it by MemberAdd and starts it."""
        member = Member(self, f"m{len(self.members)}")
        member.settings["initial-cluster-state"] = "existing"
        self.members.append(member)
        return member
