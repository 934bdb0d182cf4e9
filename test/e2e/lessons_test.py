"""`graftd vizor lessons` as a newcomer uses it: one command, a page, five lessons."""

import concurrent.futures
import json
import subprocess
import tempfile
import time
import unittest

from harness import Vizor, clean_environment, graftd, request, wait_until

THERE_S = 2.0


def leader(vizor):
    nodes = vizor.get_json("/api/status")["state"]["nodes"]
    return next((name for name, node in nodes.items() if node["role"] == "leader"), None)


def command(vizor, **wish):
    return request(vizor.port, "POST", "/api/command", json.dumps(wish))


def lesson_of(vizor, name):
    return next(one for one in vizor.get_json("/api/lessons")["lessons"] if one["id"] == name)


class Lessons(unittest.TestCase):
    def setUp(self):
        place = tempfile.TemporaryDirectory(prefix="graftd-lessons-")
        self.addCleanup(place.cleanup)
        self.directory = place.name

    def open(self):
        return Vizor(self.directory, "lessons")

    def time_to_leader(self):
        begun = time.monotonic()
        with self.open() as vizor:
            wait_until("a leader", lambda: leader(vizor))
            return time.monotonic() - begun

    def test_page_and_leader_are_there_at_once(self):
        """Other work on this machine can only make it slower: the quickest of three counts."""
        times = []
        while len(times) < 3 and min(times, default=THERE_S) >= THERE_S:
            times.append(self.time_to_leader())
        print(f"lessons: page and leader after {min(times):.2f} s")
        self.assertLess(min(times), THERE_S)

    test_page_and_leader_are_there_at_once.runs_alone = True

    def learn(self, name):
        with self.open() as vizor:
            lesson = lesson_of(vizor, name)
            self.assertFalse(any(step.get("seen") for step in lesson["steps"]), name)
            self.assertEqual(command(vizor, action="lesson", lesson=name).status, 200)
            wait_until(f"all of {name}", lambda: all(
                step.get("seen") for step in lesson_of(vizor, name)["steps"]), deadline_s=45,
                interval_s=0.2)
            self.assertEqual(vizor.get_json("/api/checks")["verdict"], "holds", name)
            self.assertEqual(sum(reply.get("right", False) for reply in lesson["replies"]), 1)
            return name

    def test_all_lessons_can_be_gone_through(self):
        with self.open() as vizor:
            names = [lesson["id"] for lesson in vizor.get_json("/api/lessons")["lessons"]]
        self.assertEqual(len(names), 5)
        # Each in a cluster of its own, so that they take no longer than the longest.
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            self.assertEqual(list(pool.map(self.learn, names)), names)

    def test_a_learner_does_what_he_likes(self):
        with self.open() as vizor:
            first = wait_until("a leader", lambda: leader(vizor))
            told = command(vizor, action="put", key="colour", value="green").json()
            self.assertEqual((told["exit"], told["output"]), (0, "committed\n"))
            self.assertEqual(command(vizor, action="kill", node=first).status, 200)
            wait_until("another leader", lambda: leader(vizor) not in (None, first))
            self.assertEqual(command(vizor, action="kill", node="node9").status, 400)

    def test_others_do_not_reach_it(self):
        refused = subprocess.run([graftd(), "vizor", "lessons", "-addr", "0.0.0.0:8095"],
                                 capture_output=True, text=True, timeout=20, check=False,
                                 env=clean_environment())
        self.assertEqual(refused.returncode, 2)
        self.assertIn("loopback only", refused.stderr)

    def test_another_vizor_says_how_to_begin(self):
        with Vizor(self.directory) as vizor:
            self.assertEqual(vizor.get_json("/api/lessons"),
                             {"lessons": [], "command": "graftd vizor lessons"})
