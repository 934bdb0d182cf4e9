"""Every kind of text file, in each way that an editor saves it."""

import gzip
import hashlib
import json
import os
import pathlib
import re
import subprocess

import pytest

from harness import Cluster, Ports, Vizor, clean_environment, graftd, is_sanitized, request, run_graftd, start_graftd
from system.e2e.cli.fake_node import Server, run_against

CLEAN = {
    "plain": lambda text: text.encode(),
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "mark": lambda text: text.encode("utf-8-sig"),
    "mark-crlf": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "no-line-end": lambda text: text.rstrip("\n").encode(),
}
NOT_UTF8 = {name: lambda text, name=name: text.encode(name) for name in ("utf-16", "utf-16-le", "utf-16-be", "utf-32")}
NOT_UTF8["latin-1"] = lambda text: ("\xe9" + text).encode("latin-1")

EVENT = ('{"v":1,"run":"R","node":"%s","inc":1,"seq":1,"hlc":[1000,0],"wall":1000,"mono":1,'
         '"type":"role.change","term":2,"d":{"from":"candidate","to":"leader"}}\n')


def outcome(run):
    return (run.stdout + run.stderr).decode()


# Each reader takes a file, and returns True if it was understood, and otherwise the error message.

def configuration(path):
    run = run_graftd("node", "check", "-config", path, "-haddr", f":{Ports.allocate()}", "-raddr",
                     f":{Ports.allocate()}", path.parent / "data")
    return run.returncode == 0 or outcome(run)


def token_file(path):
    with Server(200) as server:
        run = run_against([server], "-token-file", path, "get", "k")
    return run.returncode == 0 or outcome(run)


def password(path):
    with Server(200) as server:
        run = run_against([server], "user", "password", "ann", stdin=path.read_bytes())
    return [json.loads(body) for _, _, body in server.requests] == [{"password": ' "pässword" '}] or outcome(run)


def transaction(path):
    with Cluster(1) as cluster:
        run = cluster.start().client("txn", f"@{path}")
        piped = cluster.client("txn", stdin=path.read_bytes())
        posted = cluster.nodes[0].request("POST", "/v1/txn", path.read_bytes())
        if cluster.client("history", "k").stdout.count(b"put") == 3:
            return True
    assert b"UTF-8" in piped.stderr and b"UTF-8" in posted.body
    return outcome(run)


def pairs(path):
    with Cluster(1) as cluster:
        posted = cluster.start().nodes[0].request("POST", "/key", path.read_bytes())
        return cluster.client("get", "k").stdout == b"v\n" or posted.body.decode()


def lesson(path):
    port = Ports.allocate()
    with start_graftd("vizor", "lessons", "-addr", f":{port}", path) as vizor:
        if not vizor.stdout.readline():
            return vizor.stderr.read().decode()
        try:
            return request(port, "GET", "/api/lessons").json()["file"].split() == KINDS[lesson].split()
        finally:
            vizor.terminate()


def vizor_tokens(path):
    port = Ports.allocate()
    with start_graftd("vizor", "-addr", f":{port}", "-nodes", f":{Ports.allocate()}", "-tokens", path) as vizor:
        if not vizor.stdout.readline():
            assert "save it as UTF-8" in outcome(run_graftd("vizor", "token", path, "ada", "revoke"))
            return vizor.stderr.read().decode()
        try:
            status = request(port, "GET", "/api/status", headers={"Authorization": "Bearer secret"}).status
        finally:
            vizor.terminate()
    return status == 200 and run_graftd("vizor", "token", path, "ada", "revoke").returncode == 0


def recording(path):
    """The file has the second of two leaders in one term."""
    (path.parent / "first").write_text(EVENT % "a")
    run = run_graftd("vizor", "check", "-json", path.parent / "first", path)
    assert run.returncode == 1
    return b'"violated"' in run.stdout or outcome(run)


KINDS = {
    configuration: "id = n1\n# A comment\nheartbeat = 50ms\n",
    token_file: "abc.def\n",
    password: ' "pässword" \n',
    transaction: '{"then":\n[{"put":"k","value":"v"}]}\n',
    pairs: '{"k":\n"v"}\n',
    lesson: "# Title\ncluster A B\n",
    vizor_tokens: f"ada view {hashlib.sha256(b'secret').hexdigest()}\n",
    recording: EVENT % "b",
}


def read(kind, content, directory):
    (directory / "input").write_bytes(content)
    return kind(directory / "input")


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.__name__)
def test_line_ends_and_a_byte_order_mark_give_the_clean_result(kind, tmp_path):
    for name, encode in CLEAN.items():
        assert read(kind, encode(KINDS[kind]), tmp_path) is True, name


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.__name__)
def test_another_encoding_is_refused_with_advice(kind, tmp_path):
    for name, encode in NOT_UTF8.items():
        assert "save it as UTF-8" in str(read(kind, encode(KINDS[kind]), tmp_path)), name


def test_settings_may_have_quotes_capitals_and_any_comment(tmp_path):
    path = tmp_path / "node.conf"
    path.write_bytes(b"# caf\xe9\nheartbeat = '50MS' # caf\xe9\nelection-timeout = \"1S\"\nquota-bytes = 64MIB\n"
                     b"chaos = True\nauto-compaction = 100REV\nlogin-ttl = 1H\n")
    with Cluster(1, flags=["-config", str(path)]) as cluster:
        assert cluster.start().nodes[0].request("GET", "/chaos").status == 200
        assert str(64 << 20) in json.dumps(cluster.nodes[0].status())


def test_a_retention_of_1m_in_capitals_is_refused(tmp_path):
    run = run_graftd("node", "check", "-id", "a", "-auto-compaction", "1M", tmp_path)
    assert run.returncode == 2 and "write 1m for minutes" in outcome(run)


def test_a_stored_value_keeps_its_bytes():
    with Server(200) as server:
        for encode in (*CLEAN.values(), *NOT_UTF8.values()):
            run_against([server], "put", "k", stdin=encode("text\n"))
            assert server.requests.pop()[2] == encode("text\n")


@pytest.mark.parametrize("command, limit", [
    ("node -config /dev/zero data", "1 MiB"), ("etcd --config-file /dev/zero", "1 MiB"),
    ("client -token-file /dev/zero leader", "64 KiB"), ("client txn @/dev/zero", "16 MiB"),
    ("client user password ann </dev/zero", "4 KiB"), ("vizor lessons /dev/zero", "256 KiB"),
    ("vizor check /dev/zero", "64 MiB"), ("vizor replay - </dev/zero", "64 MiB")])
def test_endless_input_is_refused_at_its_limit(command, limit, tmp_path):
    run = subprocess.run(["timeout", "10", "sh", "-c", f'exec "$0" {command}', graftd()], capture_output=True,
                         cwd=tmp_path, env=clean_environment())
    assert run.returncode in (1, 2) and f"exceeds {limit}" in outcome(run)


def test_a_recording_may_be_compressed_and_is_judged_line_by_line(tmp_path):
    event = KINDS[recording].encode()
    long_event = event.replace(b'"from"', b'"pad":"' + b"x" * 3_000_000 + b'","from"')
    for content in (event, long_event, b"caf\xe9\n" + b"\0" * 600_000 + b"\n" + event, event.replace(b"cand", b"\xe9")):
        assert read(recording, content, tmp_path) is True
        assert read(recording, gzip.compress(content[:50]) + gzip.compress(content[50:]), tmp_path) is True
    with Vizor(tmp_path, "replay", str(tmp_path / "input")) as vizor:
        assert b'"role.change"' in request(vizor.port, "GET", "/api/events?from=0").body


@pytest.mark.parametrize("command", ["check", "replay"])
def test_a_file_without_events_fails_with_its_name(command, tmp_path):
    good, bad, empty = tmp_path / "good", tmp_path / "bad", tmp_path / "empty"
    good.write_text(EVENT % "a")
    empty.touch()
    event = good.read_bytes()
    for content in (b"2026-12-01T10:00:00Z " + event, b"\n", gzip.compress(event)[:-12], gzip.compress(event) + event):
        bad.write_bytes(content)
        run = run_graftd("vizor", command, good, bad, timeout=10)
        assert run.returncode == 1 and str(bad) in run.stderr.decode()
    assert run_graftd("vizor", command, empty).returncode == 1
    assert run_graftd("vizor", "check", good, empty).returncode == 0


@pytest.fixture(name="cgroup")
def cgroup_of_64_mib():
    if is_sanitized() or not re.search(r"SwapTotal: +0 ", pathlib.Path("/proc/meminfo").read_text()):
        pytest.skip("needs a machine without swap, and a build without a sanitizer")
    version_1 = re.search(r":memory:(.*)", pathlib.Path("/proc/self/cgroup").read_text())
    path = pathlib.Path("/sys/fs/cgroup" + (f"/memory{version_1[1]}" if version_1 else ""), f"graftd-{os.getpid()}")
    try:
        path.mkdir()
    except OSError:
        pytest.skip("needs the right to create a cgroup")
    try:
        limit = path / ("memory.limit_in_bytes" if version_1 else "memory.max")
        if not limit.exists():
            pytest.skip("needs the cgroup controller for memory")
        limit.write_text(str(64 << 20))
        yield path
    finally:
        path.rmdir()


@pytest.mark.parametrize("command", ["check", "replay"])
def test_a_recording_that_does_not_fit_in_memory_is_refused(command, cgroup):
    script = f'yes "$2" | sh -c \'echo $$ >"$1/cgroup.procs" && exec "$0" vizor {command} -\' "$0" "$1"'
    run = subprocess.run(["sh", "-c", script, graftd(), cgroup, (EVENT % "a").strip()], capture_output=True, timeout=60)
    assert run.returncode == 1 and "does not fit in the 64MiB" in outcome(run)
