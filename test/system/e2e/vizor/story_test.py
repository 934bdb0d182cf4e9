"""Compares the story of a real `graftd demo` with what a client experiences during three faults."""

import contextlib
import dataclasses
import http.client
import threading
import time
import unittest

import pytest

from system.e2e.cli.demo_test import idle_demo
from harness import is_sanitized, request, wait_until
from stress.soak import claims

# Within this time of its end, a fault is no longer shown: reports are a second apart.
LAG_US = 2_500_000


def now_us():
    return time.time_ns() // 1000


class Writer:
    """A context manager that keeps writing to each of `ports`."""

    def __init__(self, ports):
        self.writes = []  # The times of acknowledgment and of sending.
        self.done = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(port,)) for port in ports]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        for thread in self.threads:
            thread.join()
        self.writes.sort()

    def run(self, port):
        # A sanitized vizor would fall seconds behind the events of the faster rate, and call the state unknown.
        pause_s = 0.1 if is_sanitized() else 0.02
        while not self.done.wait(pause_s):
            sent = now_us()
            with contextlib.suppress(OSError, http.client.HTTPException):
                if request(port, "PUT", "/v1/kv/key?timeout=200ms", "value", timeout=2).status == 200:
                    self.writes.append((now_us(), sent))

    def wait_for_write(self):
        begin = now_us()
        wait_until("a write", lambda: any(sent > begin for _, sent in self.writes[-20:]))


@dataclasses.dataclass
class Experiment:
    """A fault that hit the leader, which is the first of `targets`. It lasted at most from `begin` to `end`."""

    kind: str
    cause: str
    state: str
    targets: list
    begin: int
    end: int = 0
    successor: str = ""


@pytest.mark.serial
class Story(unittest.TestCase):
    def story(self):
        return request(self.demo.port, "GET", "/api/story").json()

    def failures(self):
        return [incident for incident in reversed(self.story()["incidents"]) if incident["level"] != "ok"]

    def leader(self):
        return self.demo.shell("graftd client leader").split()[0]

    def wait_for_health(self):
        def is_healthy():
            return self.story()["now"]["level"] == "ok" and all(one["to"] for one in self.failures())

        try:
            wait_until("health", is_healthy, interval_s=0.1)
        except AssertionError as error:
            error.add_note(f"The health is {self.story()['now']}, and the failures are {self.failures()}.")
            raise
        self.writer.wait_for_write()

    def break_leader(self, kind, cause, state, inject, undo, with_follower=False):
        self.wait_for_health()
        targets = [self.leader()]
        if with_follower:
            targets.append(next(name for name in self.story()["members"] if name not in targets))
        experiment = Experiment(kind, cause, state, targets, now_us())
        self.demo.shell(f"graftd chaos {inject} {','.join(targets)}")
        self.writer.wait_for_write()
        incident = wait_until("the failover", lambda: next(
            (one for one in self.failures() if one["from"] >= experiment.begin and one["leader"]), None))
        self.assertIsNone(incident["to"], "the fault lasts, but its incident has ended")
        self.demo.shell(f"graftd chaos {undo.format(targets[0])}")
        experiment.end = now_us()
        self.wait_for_health()
        experiment.successor = self.leader()
        return experiment

    def check_incident(self, incident, experiment):
        self.assertEqual((incident["kind"], incident["cause"], incident["leader"]),
                         (experiment.kind, experiment.cause, experiment.successor), incident)
        self.assertCountEqual(incident["members"], experiment.targets)
        self.assertTrue(experiment.begin <= incident["from"] < incident["to"] <= experiment.end + LAG_US, incident)
        claims.check_outage(incident, self.writer.writes)
        # The client also waits for the timeout of a request that was forwarded to the old leader.
        times = [at for at, _ in self.writer.writes]
        longest_wait = max(later - at for at, later in zip(times, times[1:])
                           if later > experiment.begin and at < experiment.end)
        self.assertAlmostEqual(incident["no_writes_ms"], longest_wait / 1000, delta=500, msg=incident)

    def check_states(self, moments, experiments):
        confirmed = set()
        for moment, following in zip(moments, moments[1:]):
            for member, state in moment["states"].items():
                if state in ("down", "paused", "cut off", "unreachable"):
                    self.assertTrue(any(member in one.targets and state in (one.state, "unreachable") and
                                        one.begin <= moment["at"] and following["at"] <= one.end + LAG_US
                                        for one in experiments), (moment, experiments))
                    confirmed.add((member, state))
        self.assertLessEqual({(member, one.state) for one in experiments for member in one.targets}, confirmed)
        self.assertEqual(moments[-1]["states"], {})

    def test_a_split_a_kill_and_a_pause_are_told_as_the_client_experienced_them(self):
        self.demo = self.enterContext(idle_demo("-nodes", "5"))
        with Writer(int(endpoint.rpartition(":")[2]) for endpoint in self.demo.endpoints()) as self.writer:
            experiments = [
                self.break_leader("leader-partitioned", "network-partition", "cut off", "split", "clear", True),
                self.break_leader("leader-stopped", "process-stopped", "down", "kill", "restart {}"),
                self.break_leader("leader-paused", "process-paused", "paused", "pause", "resume {}")]
        failures = self.failures()
        self.assertEqual(len(failures), len(experiments), failures)
        for incident, experiment in zip(failures, experiments):
            self.check_incident(incident, experiment)
        # While the cluster forms, a member that is still starting may be shown as unreachable.
        moments = [moment for moment in self.story()["moments"] if moment["at"] >= experiments[0].begin]
        self.check_states(moments, experiments)
