"""Tests how test/run.py chooses suites, counts test cases and ends its jobs."""

import argparse
import os
import pathlib
import select
import signal
import subprocess
import sys
import tempfile
import unittest

import pytest

from run import GROUPS, choose_suites, count_cases, suites_and_options

pytestmark = pytest.mark.without_graftd

DEADLINE_S = 30

# Starts an orphan in its own session and a child without an environment, which both ignore signals. All hold the pipe
# `alive` open, so its reader sees the end only when every process is gone.
STUBBORN = """#!/bin/sh
exec 3>alive
trap '' INT TERM HUP
(setsid sleep 100 &)
env -i sleep 100 &
trap - INT
echo started >&3
wait
"""

# Runs test/run.py in the current directory with two jobs, of which the second waits for the first.
RUNNER = """
import pathlib, signal, run
signal.signal(signal.SIGHUP, signal.SIG_DFL)
run.REPOSITORY = run.LOGS = pathlib.Path.cwd()
run.POOL_SIZE, run.GRACE_S = 1, 0.1
jobs = [run.Job(name, [name], {exclusive}, {timeout_s}, run.REPOSITORY) for name in ("first", "second")]
run.SUITES = [run.Suite("fake", "manual", "", lambda build: jobs)]
raise SystemExit(run.main())
"""


class Choosing(unittest.TestCase):
    def choose(self, *names):
        return {suite.name: suite for suite in choose_suites(argparse.ArgumentParser(),
                                                             argparse.Namespace(suites=names))}

    def test_an_option_runs_with_its_own_group_and_not_with_its_suite(self):
        self.assertEqual(list(self.choose("e2e")), ["e2e"])
        self.assertEqual([name for name in self.choose("short", "extended") if ":" in name], [])
        self.assertLessEqual({"e2e:no-threads", "e2e:restarts"}, set(self.choose("stress")))
        self.assertLessEqual({"e2e:model-check", "e2e:prometheus"}, set(self.choose("compatibility")))

    def test_an_option_has_its_own_setting_and_the_build_and_packages_of_its_suite(self):
        suite, option = self.choose("e2e", "e2e:prometheus").values()
        self.assertEqual((option.targets, option.packages), (suite.targets, (*suite.packages, "programs")))
        self.assertEqual([job.environment for job in option.jobs(None)], [{"GRAFTD_PROMTOOL": "promtool"}])

    def test_an_unknown_option_is_refused(self):
        for name in ("e2e:long", "e2e:", "restarts"):
            with self.subTest(name), self.assertRaises(SystemExit):
                self.choose(name)

    def test_every_suite_and_option_has_a_known_group_and_a_name_of_its_own(self):
        names = [suite.name for suite in suites_and_options()]
        self.assertEqual(len(names), len(set(names)))
        self.assertLessEqual({suite.tier for suite in suites_and_options()}, set(GROUPS))


class Counting(unittest.TestCase):
    def test_the_last_totals_of_a_job_are_its_counts(self):
        self.assertEqual(count_cases("1 passed, 0 failed\ne2e: 7 passed, 0 failed, 2 skipped\n", 0), (7, 0, 2))

    def test_the_runs_of_the_node_test_runner_are_added_up(self):
        output = "# pass 3\n# fail 0\n# skipped 1\nℹ pass 4\nℹ fail 1\nℹ skipped 0\n"
        self.assertEqual(count_cases(output, 1), (7, 1, 1))

    def test_a_job_without_totals_is_one_test_case(self):
        self.assertEqual([count_cases("", code) for code in (0, 1, 77)], [(1, 0, 0), (0, 1, 0), (0, 0, 1)])

    def test_a_crash_after_clean_totals_is_a_failure(self):
        self.assertEqual(count_cases("5 passed, 0 failed\n", -11), (5, 1, 0))

    def test_the_counts_of_pytest_come_from_its_report(self):
        report = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "report.xml")
        self.assertEqual(count_cases("9 passed, 0 failed\n", 0, report), (0, 1, 0))
        report.write_text('<testsuite><testcase name="a"/><testcase name="b"><skipped/></testcase>'
                          '<testcase name="c"><failure/></testcase><testcase name="c"><error/></testcase></testsuite>')
        self.assertEqual(count_cases("9 passed, 0 failed\n", 1, report), (1, 1, 1))

    def test_a_job_that_ran_no_test_fails(self):
        self.assertEqual(count_cases("0 passed, 0 failed, 0 skipped\n", 0), (0, 1, 0))


class Ending(unittest.TestCase):
    def start(self, stubborn, exclusive=False, timeout_s=100):
        """Starts the runner, and waits until it runs the program named `stubborn`. The other programs do nothing."""
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        scripts = self.directory / "scripts"
        scripts.mkdir()
        for name in ("install-deps.sh", "cmake", "first", "second"):
            (scripts / name).write_text(STUBBORN if name == stubborn else f"#!/bin/sh\ntouch {name}.ran\n")
            (scripts / name).chmod(0o755)
        os.mkfifo(self.directory / "alive")
        self.alive = os.open(self.directory / "alive", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, self.alive)
        self.runner = subprocess.Popen(
            [sys.executable, "-c", RUNNER.format(exclusive=exclusive, timeout_s=timeout_s), "fake"],
            cwd=self.directory, stdout=subprocess.DEVNULL,
            env={**os.environ, "PATH": f"{scripts}:{os.environ['PATH']}",
                 "PYTHONPATH": str(pathlib.Path(__file__).resolve().parent)})
        self.addCleanup(self.runner.kill)
        self.assertEqual(self.read_alive(), b"started\n")

    def read_alive(self):
        return os.read(self.alive, 100) if select.select([self.alive], [], [], DEADLINE_S)[0] else None

    def test_a_signal_ends_all_processes_and_no_further_job_starts(self):
        for number, stubborn, exclusive in ((signal.SIGTERM, "first", False), (signal.SIGTERM, "first", True),
                                            (signal.SIGTERM, "cmake", False), (signal.SIGINT, "first", False),
                                            (signal.SIGHUP, "first", False)):
            with self.subTest(signal=number, stubborn=stubborn, exclusive=exclusive):
                self.start(stubborn, exclusive)
                self.runner.send_signal(number)
                self.assertEqual(self.read_alive(), b"", "a process survived")
                self.assertEqual(self.runner.wait(DEADLINE_S), 128 + number)
                self.assertFalse((self.directory / "second.ran").exists())

    def test_a_timeout_ends_all_processes_of_the_job_and_the_next_job_runs(self):
        self.start("first", timeout_s=5)
        self.assertEqual(self.read_alive(), b"", "a process survived")
        self.assertEqual(self.runner.wait(DEADLINE_S), 1)
        self.assertTrue((self.directory / "second.ran").exists())
