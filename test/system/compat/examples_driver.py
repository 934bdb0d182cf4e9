"""Runs one program of docs/examples on the cluster of `graftd demo -faults`, and fails if its result is wrong.

The driver prepares and inspects through graftd's HTTP API, which the faults do not disturb.
Usage, in test/: graftd demo -faults -- python3 -m system.compat.examples_driver LANGUAGE config|lock|election
"""

import contextlib
import os
import re
import subprocess
import sys
import time

from harness import graftd, request, wait_until
from system.compat.examples_test import TIMEOUT_S, Example, call, expect_token, keys, revoke_oldest_lease, writes


class DemoNode:
    """The first node of the demo's cluster."""

    def request(self, method, path, body):
        port = int(os.environ["GRAFTD_ENDPOINTS"].split(",")[0].rsplit(":", 1)[1])
        return request(port, method, path, body)


def printed_settings(config):
    settings = {}
    for line in list(config.output):
        if match := re.fullmatch(r"(config/\S+) = (.*)\n", line):
            settings[match[1]] = match[2]
        elif match := re.fullmatch(r"(config/\S+) deleted\n", line):
            del settings[match[1]]
    return settings


def check_config(language, node):
    """The printed lines add up to the true settings. Each key changes once, so no later change hides a missed one."""
    for number in range(10):
        call(node, "PUT", f"kv/config/old{number}", "old")
    with Example(language, "config", None) as config:
        config.expect("config/old0 = old")
        for number in range(10):
            call(node, "PUT", f"kv/config/new{number}", "new")
            time.sleep(0.15)
            call(node, "DELETE", f"kv/config/old{number}")
            time.sleep(0.15)
        expected = {key["key"]: key["value"] for key in keys(node, "config/")}
        wait_until("the settings", lambda: printed_settings(config) == expected or config.process.poll(), TIMEOUT_S)
        assert config.process.poll() is None, "the program has exited"


def check_lock(language, node):
    """Each contender writes exactly once, in the order of the tokens, and leaves no key behind."""
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(Example(language, "lock", None))
        tokens = [expect_token(first)]
        others = [stack.enter_context(Example(language, "lock", None)) for _ in range(2)]
        for number, other in enumerate(others, 1):
            other.expect("waiting")
            other.type(number)
        first.type(0)
        tokens += [expect_token(other) for other in others]
        for contender in [first, *others]:
            contender.expect("written")
            contender.expect_exit(0)
    time.sleep(1)  # A late write is applied within 0.7 s.
    [report] = keys(node, "")
    assert (report["key"], report["version"]) == ("report", len(tokens)), report
    assert report["value"] == str(tokens.index(max(tokens))), (report, tokens)


def check_election(language, node):
    """The leader leads until it loses its lease, and then exits. It writes nothing after its successor."""
    with Example(language, "election", None, "a") as first:
        first.expect("leading", skipping="waiting")
        with Example(language, "election", None, "b") as second:
            second.expect("waiting")
            # In the round "lease", the fault itself ends the leader's lease.
            if "lease" not in subprocess.check_output([graftd(), "chaos", "status"], text=True):
                for _ in range(4):  # A fault hits one of the first four writes.
                    first.expect("leading")
                revoke_oldest_lease(node)
            first.expect_exit(1)
            second.expect("leading", skipping="waiting")
    writers = "".join(write["value"] for write in writes(node))
    assert re.fullmatch("a*b+", writers), f"the order of the writes was {writers}"  # A compaction can hide "a".


if __name__ == "__main__":
    {"config": check_config, "lock": check_lock, "election": check_election}[sys.argv[2]](sys.argv[1], DemoNode())
