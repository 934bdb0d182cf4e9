"""Runs the programs in docs/examples against graftd, and checks the code shown in docs/guides/examples.md.

Needs Debian's python3-etcd3, curl and jq, and npm's etcd3 in NODE_PATH. A language whose library is missing
is skipped.
"""

import contextlib
import os
import pathlib
import queue
import re
import select
import signal
import socket
import socketserver
import subprocess
import sys
import threading

import pytest

from system.docs.pages import Page
from harness import REPOSITORY, Cluster, graftd, wait_until

EXAMPLES = pathlib.Path(REPOSITORY, "docs", "examples")
TIMEOUT_S = 30
# For each language: the command that runs a file, the file's suffix, and a check that its tools are installed.
LANGUAGES = {
    "python": ([], ".py", "/usr/bin/python3 -c 'import etcd3'"),
    "node": (["node"], ".js", "node -e 'require.resolve(\"etcd3\")'"),
    "curl": ([], ".sh", "curl --version && jq --version"),
}


@pytest.fixture(params=LANGUAGES)
def language(request):
    check = LANGUAGES[request.param][2]
    if subprocess.run(check, shell=True, capture_output=True, check=False).returncode:
        pytest.skip(f"this command fails: {check}")
    return request.param


@pytest.fixture
def cluster():
    with Cluster(3) as started:
        yield started.start()


class Example:
    """A running example, with stdout and stderr merged. As a context manager, it kills the program on exit.

    If `port` is None, the program must find the cluster in ETCDCTL_ENDPOINTS.
    """

    def __init__(self, language, name, port, *arguments):
        command, suffix, _ = LANGUAGES[language]
        self.name = f"{language}/{name}{suffix}"
        self.process = subprocess.Popen(
            [*command, EXAMPLES / self.name, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, start_new_session=True,
            env={**os.environ, "ENDPOINT": f"127.0.0.1:{port}" if port else ""})
        self.output = []
        self.unread = queue.Queue()
        threading.Thread(target=self.collect_output, daemon=True).start()

    def collect_output(self):
        for line in self.process.stdout:
            self.output.append(line)
            self.unread.put(line.rstrip("\n"))
        self.unread.put("(exited)")

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.send_signal(signal.SIGKILL)
        self.process.wait()
        if kind is not None:
            print(f"--- {self.name} ---\n{''.join(self.output)}")

    def send_signal(self, number):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def type(self, line):
        print(line, file=self.process.stdin, flush=True)

    def expect(self, pattern, skipping=None):
        """Requires the next line, apart from lines equal to `skipping`, to match `pattern`. Returns the match."""
        def next_line():
            with contextlib.suppress(queue.Empty):
                line = self.unread.get_nowait()
                return line != skipping and line
            return None
        line = wait_until(f"{self.name} printing {pattern!r}", next_line, TIMEOUT_S)
        match = re.fullmatch(pattern, line)
        assert match, f"{self.name} printed {line!r}, expected {pattern!r}"
        return match

    def expect_exit(self, code):
        assert self.process.wait(TIMEOUT_S) == code, f"{self.name} exited with {self.process.returncode}"


@contextlib.contextmanager
def proxy(node, should_forward):
    """Yields the port of a TCP proxy for `node`, which asks should_forward(bytes) in both directions."""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", node.http_port)) as server:
                other = {self.request: server, server: self.request}
                while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                    if should_forward(data):
                        other[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, daemon=True).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()


def call(node, method, path, body=None):
    response = node.request(method, f"/v1/{path}", body)
    assert response.status == 200, (method, path, response.status, response.body)
    return response


def keys(node, prefix):
    return call(node, "GET", f"kv?prefix={prefix}").json()["keys"]


def revoke_oldest_lease(node):
    """Revokes the lease of the lock's holder or of the leader, whose key is the oldest one with a lease."""
    oldest = min((key for key in keys(node, "") if "lease" in key), key=lambda key: key["create_revision"])
    call(node, "DELETE", f"leases/{oldest['lease']}")


def test_config_misses_no_change(language, cluster):
    node = cluster.nodes[1]
    call(node, "PUT", "kv/config/color", "initial")
    changed = threading.Event()

    def change_before_the_read_returns(data):
        if b"initial" in data and not changed.is_set():
            call(node, "PUT", "kv/config/color", "in the gap")
            call(node, "PUT", "kv/unrelated", "ignored")
            changed.set()
        return True

    with proxy(node, change_before_the_read_returns) as port, Example(language, "config", port) as config:
        config.expect("config/color = initial")
        assert changed.is_set()
        config.expect("config/color = in the gap")
        call(node, "PUT", "kv/config/size", "7")
        config.expect("config/size = 7")
        call(node, "DELETE", "kv/config/color")
        config.expect("config/color deleted")


def expect_token(holder):
    return int(holder.expect(r"locked with token (\d+); type a line", skipping="waiting")[1])


def test_lock_excludes_and_tokens_grow(language, cluster):
    node = cluster.nodes[0]
    with Example(language, "lock", cluster.nodes[1].http_port) as first:
        first_token = expect_token(first)
        with Example(language, "lock", cluster.nodes[2].http_port) as second:
            second.expect("waiting")
            first.type("first")
            first.expect("written")
            first.expect_exit(0)
            [report] = keys(node, "report")
            assert report["value"] == "first"
            assert first_token < report["mod_revision"] < expect_token(second)
            second.process.stdin.write("second")  # The input may end without a newline.
            second.process.stdin.close()
            second.expect("written")
            second.expect_exit(0)
    assert keys(node, "report")[0]["value"] == "second" and not keys(node, "locks/")


def test_lock_refuses_a_stale_token(language, cluster):
    node = cluster.nodes[0]
    with Example(language, "lock", cluster.nodes[1].http_port) as stale:
        stale_token = expect_token(stale)
        revoke_oldest_lease(node)
        with Example(language, "lock", cluster.nodes[2].http_port) as holder:
            assert expect_token(holder) > stale_token
            stale.type("stale")
            stale.expect(f"refused: token {stale_token} is stale")
            stale.expect_exit(1)
            assert not keys(node, "report")
            holder.type("current")
            holder.expect("written")
            holder.expect_exit(0)


def writes(node):
    """Returns the writes that the candidates have made as leaders, oldest first."""
    return call(node, "GET", "history?key=last-run").json()["changes"][::-1]


@contextlib.contextmanager
def two_candidates(language, cluster, first_port):
    """Yields the leader "a" and the waiting candidate "b". Checks afterward that their writes did not interleave."""
    with Example(language, "election", first_port, "a") as first:
        first.expect("leading", skipping="waiting")
        with Example(language, "election", cluster.nodes[2].http_port, "b") as second:
            second.expect("waiting")
            yield first, second
    writers = "".join(write["value"] for write in writes(cluster.nodes[0]))
    assert re.fullmatch("a+b+", writers), f"the order of the writes was {writers}"


def test_election_replaces_a_killed_leader(language, cluster):
    with two_candidates(language, cluster, cluster.nodes[1].http_port) as (first, second):
        for _ in range(7):  # These seconds exceed the TTL, so the leader must renew its lease.
            first.expect("leading")
        assert "leading\n" not in second.output
        first.send_signal(signal.SIGKILL)
        second.expect("leading", skipping="waiting")


def test_election_stops_a_leader_whose_lease_ended(language, cluster):
    """Revokes the lease while a write is on its way, so that only the write's own condition can stop it."""
    node = cluster.nodes[1]
    armed = threading.Event()
    last_valid_write = []

    def revoke_before_the_write(data):
        if armed.is_set() and b"last-run" in data and not last_valid_write:
            last_valid_write.append(keys(node, "last-run")[0]["mod_revision"])
            revoke_oldest_lease(node)
        return True

    with proxy(node, revoke_before_the_write) as port, two_candidates(language, cluster, port) as (first, second):
        armed.set()
        first.expect_exit(1)
        second.expect("leading", skipping="waiting")
    assert [max(write["revision"] for write in writes(node) if write["value"] == "a")] == last_valid_write, \
        "the old leader wrote after its lease had ended"


def test_election_stops_a_partitioned_leader(language, cluster):
    cut = threading.Event()
    with proxy(cluster.nodes[1], lambda _: not cut.is_set()) as port, \
            two_candidates(language, cluster, port) as (first, second):
        cut.set()
        second.expect("leading", skipping="waiting")
        first.expect_exit(1)


@pytest.mark.parametrize("language", ["python", "node"], indirect=True)
@pytest.mark.parametrize("name, rounds", [
    ("config", ["watch"]), ("lock", ["lose", "late"]), ("election", ["lose", "late", "lease"])])
def test_example_passes_every_round_of_faults(language, name, rounds, tmp_path):
    """No round may fail, and the example must meet the faults of `rounds`."""
    driver = [sys.executable, "-m", "system.compat.examples_driver", language, name]
    demo = subprocess.run(
        [graftd(), "demo", "-faults", "-seed", "1", "--", *driver], cwd=pathlib.Path(REPOSITORY, "test"),
        env={**os.environ, "TMPDIR": str(tmp_path)}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True, check=False, timeout=300)
    print(demo.stdout)
    assert demo.returncode == 0
    for exercised in rounds:
        assert re.search(rf"^ *{exercised} +passed", demo.stdout, re.MULTILINE), f"{exercised} was not exercised"


def test_the_guide_shows_the_code_of_the_examples():
    """Checks that every program shown on the page is an exact copy of a file in docs/examples."""
    files = {path.read_text() for language, (_, suffix, _) in LANGUAGES.items()
             for path in (EXAMPLES / language).glob("*" + suffix)}
    page = Page(REPOSITORY, "docs/guides/examples.md")
    programs = [block for block in page.blocks if block.language not in ("shell", "text")]
    assert programs, f"{page.path} shows no program"
    for block in programs:
        assert block.text + "\n" in files, f"{page.path}:{block.line}: this code differs from its file; copy it again"
