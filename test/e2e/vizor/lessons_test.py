"""Tests `graftd vizor lessons`, which serves five interactive lessons on a simulated cluster."""

import concurrent.futures
import json
import subprocess
import tempfile
import time
import unittest

import pytest

from harness import Vizor, clean_environment, graftd, request, wait_until

STARTUP_S_MAX = 2.0


def leader(vizor):
    nodes = vizor.get_json("/api/status")["state"]["nodes"]
    return next((name for name, node in nodes.items() if node["role"] == "leader"), None)


def command(vizor, **body):
    return request(vizor.port, "POST", "/api/command", json.dumps(body))


def get_lesson(vizor, name):
    return next(one for one in vizor.get_json("/api/lessons")["lessons"] if one["id"] == name)


class Lessons(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="graftd-lessons-")
        self.addCleanup(temporary.cleanup)
        self.directory = temporary.name

    def start_vizor(self):
        return Vizor(self.directory, "lessons")

    def time_to_leader(self):
        begin = time.monotonic()
        with self.start_vizor() as vizor:
            wait_until("a leader", lambda: leader(vizor))
            return time.monotonic() - begin

    @pytest.mark.serial
    def test_the_web_ui_shows_a_leader_soon_after_the_start(self):
        """Uses the fastest of three attempts, because other load on the machine can only slow one down."""
        times = []
        while len(times) < 3 and min(times, default=STARTUP_S_MAX) >= STARTUP_S_MAX:
            times.append(self.time_to_leader())
        print(f"lessons: web UI and leader after {min(times):.2f} s")
        self.assertLess(min(times), STARTUP_S_MAX)

    def run_lesson(self, name):
        with self.start_vizor() as vizor:
            lesson = get_lesson(vizor, name)
            self.assertEqual(lesson["times"], [], name)
            self.assertEqual(command(vizor, action="lesson", lesson=name).status, 200)
            wait_until(f"all of {name}", lambda: len(get_lesson(vizor, name)["times"]) > len(lesson["steps"]),
                       deadline_s=45, interval_s=0.2)
            self.assertEqual(vizor.get_json("/api/checks")["verdict"], "holds", name)
            self.assertEqual(sum(reply.get("right", False) for reply in lesson["replies"]), 1)
            return name

    def test_every_lesson_can_be_completed(self):
        with self.start_vizor() as vizor:
            names = [lesson["id"] for lesson in vizor.get_json("/api/lessons")["lessons"]]
        self.assertEqual(len(names), 5)
        # Run the lessons in parallel, each with its own cluster.
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            self.assertEqual(list(pool.map(self.run_lesson, names)), names)

    def test_commands_work_outside_a_lesson(self):
        with self.start_vizor() as vizor:
            first = wait_until("a leader", lambda: leader(vizor))
            result = command(vizor, action="put", key="colour", value="green").json()
            self.assertEqual((result["exit"], result["output"]), (0, "committed\n"))
            self.assertEqual(command(vizor, action="kill", node=first).status, 200)
            wait_until("another leader", lambda: leader(vizor) not in (None, first))
            self.assertEqual(command(vizor, action="kill", node="node9").status, 400)

    def test_a_non_loopback_address_is_rejected(self):
        rejected = subprocess.run([graftd(), "vizor", "lessons", "-addr", "0.0.0.0:8095"],
                                  capture_output=True, text=True, timeout=20, check=False,
                                  env=clean_environment())
        self.assertEqual(rejected.returncode, 2)
        self.assertIn("loopback only", rejected.stderr)

    def test_a_normal_vizor_returns_the_command_that_starts_the_lessons(self):
        with Vizor(self.directory) as vizor:
            self.assertEqual(vizor.get_json("/api/lessons"),
                             {"lessons": [], "command": "graftd vizor lessons"})
