"""Tests that this version reads what the vizor of every release has stored: its store, recordings and tokens.

Each directory test/fixtures/formats/vizor-* was recorded once and must never change. Events contain the host name, so
record one in a namespace:

  PYTHONPATH=test unshare --map-root-user --uts sh -c \
    'hostname example && python3 -m system.e2e.vizor.formats_test test/fixtures/formats/vizor-0.4.0'
"""

import gzip
import json
import lzma
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile

import pytest

from harness import REPOSITORY, Cluster, Vizor, chaos, request, run_graftd, wait_until

RELEASES = sorted((REPOSITORY / "test/fixtures/formats").glob("vizor-*"))
RECORDINGS = ("nodes.ndjson", "export.ndjson")  # from `graftd node -events`, and from "Export" in the web UI
KEEP_EVENTS = ("-store-age", "876000h")
COLLECTED_LINES = 10  # A store ends with this many log lines of a server called "hashicorp".
each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)


def output_of(*arguments):
    result = run_graftd(*arguments)
    assert result.returncode == 0, result
    return result.stdout.decode()


def all_events(vizor):
    events = []
    while page := vizor.get_json(f"/api/events?from={len(events)}&n=5000"):
        events += page
    return events


def verdicts(checks):
    return {check["name"]: check["verdict"] for check in checks}


def recorded_events(vizor):
    """Leaves out what the reader adds: its own events, which shift the numbers of the others, and descriptions."""
    return [{name: value for name, value in event.items() if name not in ("n", "text")}
            for event in all_events(vizor) if event.get("mod") != "vizor"]


def meaning(vizor):
    """Returns the events that vizor has read and its conclusions, without their wording."""
    story = vizor.get_json("/api/story")
    return {"events": recorded_events(vizor), "checks": verdicts(vizor.get_json("/api/checks")["checks"]),
            "members": sorted(story["members"]),
            "leaders": [[period["leader"], period["term"]] for period in story["leaders"] if period["leader"]]}


def assert_contains(actual, expected, path="result"):
    """Asserts equality, except that an object may have gained fields."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        for name, value in expected.items():
            assert name in actual, path
            assert_contains(actual[name], value, f"{path}.{name}")
    elif isinstance(expected, list) and isinstance(actual, list):
        assert len(actual) == len(expected), path
        for index, pair in enumerate(zip(actual, expected)):
            assert_contains(*pair, f"{path}[{index}]")
    else:
        assert actual == expected, path


def open_store(release, directory):
    with tarfile.open(release / "store.tar.xz") as archive:
        archive.extractall(directory)
    with Vizor(directory, "serve", "-store", str(directory / "store"), *KEEP_EVENTS) as vizor:
        # vizor holds the newest events back for a moment, to put them in order.
        wait_until("the last events", lambda: sum(
            event["node"] == "hashicorp" for event in recorded_events(vizor)) == COLLECTED_LINES)
        return meaning(vizor)


def open_recording(release, directory, name):
    path = directory / name
    path.write_bytes(gzip.decompress((release / f"{name}.gz").read_bytes()))
    checked = json.loads(output_of("vizor", "check", "-json", path))
    with Vizor(directory, "replay", str(path)) as vizor:
        return {"replay": meaning(vizor), "check": verdicts(checked),
                "checked_events": max(check["upto"] for check in checked)}


def expected_of(release):
    return json.loads(lzma.decompress((release / "expected.json.xz").read_bytes()))


def test_there_is_a_fixture():
    assert RELEASES


@each_release
def test_a_store_opens_with_all_its_events(release, tmp_path):
    assert_contains(open_store(release, tmp_path), expected_of(release)["store"])


@each_release
@pytest.mark.parametrize("name", RECORDINGS)
def test_a_recording_is_checked_and_replayed_with_all_its_events(release, tmp_path, name):
    assert_contains(open_recording(release, tmp_path, name), expected_of(release)[name])


@each_release
def test_each_token_keeps_its_permission(release, tmp_path):
    tokens = expected_of(release)["tokens"]
    with Vizor(tmp_path, "serve", "-tokens", shutil.copy(release / "vizor-tokens", tmp_path)) as vizor:
        def statuses(token):
            headers = {"Authorization": f"Bearer {token}"}
            return (request(vizor.port, "GET", "/api/checks", headers=headers).status,
                    request(vizor.port, "POST", "/ingest", "", headers=headers).status)
        assert {permission: statuses(token) for permission, token in {**tokens, "none": "wrong"}.items()} == {
            "view": (200, 403), "ingest": (403, 204), "none": (401, 401)}


def run_cluster(cluster, vizor):
    """Makes a cluster form, serve a client, take a snapshot, suffer a fault and replace its leader."""
    cluster.flags = ["-vizor", vizor.url, "-events", "-", "-trace", "full", "-snapshot-threshold", "4",
                     "-snapshot-interval", "100ms", "-trailing-logs", "2"]
    cluster.start()
    for command, *operands in (("put", "greeting", "grüß dich"), ("get", "greeting"), ("del", "greeting")):
        cluster.client(command, "-vizor", vizor.url, *operands).check_returncode()
    leader = cluster.wait_leader()
    chaos(leader, "kill", "-vizor", vizor.url).check_returncode()
    leader.wait_exit()
    cluster.wait_leader()
    cluster.client("put", "-ttl", "1h", "leased", "1").check_returncode()
    leader.start()
    cluster.wait_caught_up()
    for node in cluster.nodes:
        node.terminate()


def record(release):
    release.mkdir()
    with Cluster(3) as cluster:
        os.chdir(cluster.directory)
        with Vizor(".", "serve", "-store", "store") as vizor:
            run_cluster(cluster, vizor)
            written = b"".join(pathlib.Path(node.log_path("out")).read_bytes() for node in cluster.nodes)
            wait_until("the last events", lambda: sum(event["type"] == "node.stop" for event in all_events(vizor)) >= 3)
            exported = "".join(json.dumps(event, ensure_ascii=False, separators=(",", ":")) + "\n"
                               for event in all_events(vizor)).encode()
        # A store also holds the documents of log collectors, in a new file after a restart.
        with Vizor(".", "serve", "-store", "store") as vizor:
            lines = (REPOSITORY / "test/fixtures/hclog/node0.jsonl").read_bytes().splitlines(keepends=True)
            body = b"".join(lines[:COLLECTED_LINES])
            assert request(vizor.port, "POST", "/ingest?node=hashicorp", body).status == 200
        subprocess.run(["tar", "-cJf", release / "store.tar.xz", "--numeric-owner", "store"], check=True)
    for name, text in zip(RECORDINGS, (written, exported)):
        (release / f"{name}.gz").write_bytes(gzip.compress(text, mtime=0))
    with tempfile.TemporaryDirectory() as temporary:
        directory = pathlib.Path(temporary)
        os.chdir(directory)
        expected = {"store": open_store(release, directory),
                    "tokens": {permission: output_of("vizor", "token", release / "vizor-tokens", f"may-{permission}",
                                                     permission).strip() for permission in ("view", "ingest")},
                    **{name: open_recording(release, directory, name) for name in RECORDINGS}}
    (release / "expected.json.xz").write_bytes(lzma.compress(json.dumps(expected).encode()))


if __name__ == "__main__":
    record(pathlib.Path(sys.argv[1]).resolve())
