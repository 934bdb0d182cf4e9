"""Tests `graftd demo -faults`: which programs it fails, and what it says."""

import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys

import pytest

from harness import Vizor, clean_environment, graftd, run_graftd

PROGRAM = pathlib.Path(__file__).with_name("booking_program.py")
ROUNDS = ["lose", "late", "watch", "lease", "stale"]
# A write through etcd's API without a retry.
PUT = 'curl -sf --noproxy "*" -o /dev/null -d \'{"key":"aw==","value":"c2VjcmV0"}\' ${ETCDCTL_ENDPOINTS%%,*}/v3/kv/put'


@pytest.fixture
def demo(tmp_path):
    def run(*arguments):
        """Returns the exit code, the program's standard output, and the demo's messages."""
        result = run_graftd("demo", *map(str, arguments), environment={"TMPDIR": str(tmp_path)}, timeout=300)
        return result.returncode, result.stdout.decode(), result.stderr.decode()
    return run


def verdicts(messages):
    return dict(re.findall(rf"(?m)^({'|'.join(ROUNDS)}) +(\w.*?)(?: \(\d+ faults?\))?$", messages))


def booking(part, twin):
    return "--", sys.executable, PROGRAM, part, twin


@pytest.mark.parametrize(("name", "part", "hit"), [
    ("lose", "book", r'a write to "seat/\d" was applied at revision \d, but the client got "request timed out"'),
    ("late", "reprice", r'the held write to "price" was applied at revision \d+'),
    ("watch", "notify", r'a watch broke before it reported the change of "seat/\d"'),
    ("lease", "register", r"lease [0-9a-f]{16} expired, and deleted desk"),
])
def test_a_round_fails_the_bug_and_passes_its_cure(demo, name, part, hit):
    code, _, messages = demo(f"-faults={name}", "-seed", 3, "-nodes", 1, *booking(part, "buggy"))
    assert (code, verdicts(messages)) == (1, {name: "failed: the program exited with code 1"}), messages
    assert "BROKEN" in messages and "The rule: " in messages and re.search(hit, messages), messages
    repeat = shlex.split(re.search(r"Repeat the round: +\S+ demo (.*)", messages)[1])
    assert demo(*repeat)[0] == 1
    code, _, messages = demo(*repeat[:-1], "fixed")
    assert (code, verdicts(messages)) == (0, {name: "passed"}), messages


def test_the_stale_round_shows_the_read_that_missed_a_write(demo):
    # Even without the delay, a follower can be behind for a moment, so the bug waits for the round.
    program = ("graftd chaos status | grep -q delay && twin=$0; "
               f"exec {sys.executable} {PROGRAM} confirm ${{twin:-fixed}}")
    code, _, messages = demo("-faults=stale", "--", "sh", "-c", program, "buggy")
    assert code == 1 and re.search(r'node1  a serializable read of "seat/\d" saw revision', messages), messages
    code, _, messages = demo("-faults=stale", "--", "sh", "-c", program, "fixed")
    assert (code, verdicts(messages)) == (0, {"stale": "passed"}), messages


def test_all_rounds_run_after_a_failure_and_a_missing_retry_is_explained(demo, tmp_path):
    code, output, messages = demo("-faults", "--", "sh", "-ec", f"echo run; for i in 1 2 3 4; do {PUT}; done")
    assert (code, output) == (1, "run\n" * 6)
    assert verdicts(messages) == {
        "lose": "failed: the program exited with code 22", "late": "failed: the program exited with code 22",
        "watch": "not exercised: the program opened no watch", "lease": "not exercised: the program renewed no lease",
        "stale": "not exercised: the program read nothing from node1, the follower that lagged"}
    report = " ".join(messages.split())
    assert report.count("If the program simply stopped") == 2 and 'the held write to "k" was applied' in report
    assert "secret" not in messages
    recordings = re.findall(r"See the recording: +\S+ vizor replay (\S+)", messages)
    assert sorted(map(os.path.dirname, recordings)) == sorted(map(str, tmp_path.iterdir()))
    with Vizor(tmp_path, "replay", recordings[0]) as vizor:
        assert "for etcd clients, some writes are applied, but time out" in json.dumps(vizor.get_json("/api/story"))


def test_the_advice_for_a_write_that_only_prepares_a_test_works(demo):
    code, _, messages = demo("-faults=lose", "--", "sh", "-ec", "for i in 1 2 3 4 5 6; do graftd client put k v; done")
    assert verdicts(messages) == {"lose": "not exercised: the program did not use etcd's API at ETCDCTL_ENDPOINTS"}
    assert code == 1 and "nothing was tested" in messages


def test_a_test_that_ends_before_its_ttl_is_not_exercised(demo):
    code, _, messages = demo("-faults=lease", "-nodes", 1, *booking("hold_briefly", "fixed"))
    assert (code, verdicts(messages)) == (1, {"lease": "not exercised: the test ended before its TTL of 60 s"})


def test_a_program_that_fails_without_faults_gets_no_round(demo):
    code, output, messages = demo("-faults", "-nodes", 1, "--", "sh", "-c", "echo run; exit 42")
    assert (code, output, verdicts(messages)) == (42, "run\n", {})
    assert "must pass without faults first" in messages


def test_a_failure_that_no_fault_caused_is_not_blamed_on_a_rule(demo, tmp_path):
    code, _, messages = demo("-faults=lose", "-nodes", 1, "--", "mkdir", tmp_path / "once")
    assert code == 1 and "No fault had disturbed the program" in messages and "The rule" not in messages


def test_a_failure_under_the_lag_is_never_called_flaky(demo):
    code, _, messages = demo("-faults=stale", "--", "sh", "-c", "! graftd chaos status | grep -q delay")
    assert code == 1 and "300 ms late" in messages and "flaky" not in messages


def test_a_signal_ends_a_hanging_round_with_its_report(tmp_path):
    script = f"for i in 1 2 3 4; do {PUT} || {{ echo hanging; exec sleep 600; }}; done"
    with subprocess.Popen([graftd(), "demo", "-faults", "-nodes", "1", "--", "sh", "-c", script], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          env={**clean_environment(), "TMPDIR": str(tmp_path)}) as process:
        assert process.stdout.readline() == "hanging\n"
        process.terminate()
        messages = process.communicate(timeout=60)[1]
    assert (process.returncode, verdicts(messages)) == (128 + signal.SIGTERM, {"lose": "interrupted"})
    assert 'a write to "k" was applied' in messages and "See the recording" in messages


@pytest.mark.parametrize(("arguments", "message"), [
    ("-faults", "needs a program"),
    ("-faults lose -- true", "write -faults=lose"),
    ("-faults=loose -- true", '"loose" is not one of lose, late, watch, lease, stale'),
    ("-faults= -- true", "is not one of"),
    ("-seed 1 -- true", "add -faults"),
    ("-faults -seed x -- true", "is not an integer"),
    ("-faults -seed= -- true", "is not an integer"),
])
def test_a_mistaken_command_line_is_refused(demo, arguments, message):
    code, _, messages = demo(*arguments.split())
    assert code == 2 and message in messages, messages
