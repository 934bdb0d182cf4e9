"""Tests the rules of conftest.py, by running pytest on small files."""

import os
import shutil
import subprocess
import sys
import textwrap

import pytest

from harness import REPOSITORY
from run import count_junit_cases

pytestmark = pytest.mark.without_graftd


def run_pytest(directory, source, *flags, program=sys.executable):
    """Returns the numbers of passed, failed and skipped tests, and the output."""
    shutil.copy(REPOSITORY / "test/conftest.py", directory)
    shutil.copy(REPOSITORY / "pytest.ini", directory)
    (directory / "a_test.py").write_text("import pathlib, threading, time, unittest, pytest, harness\n" +
                                         textwrap.dedent(source))
    result = subprocess.run([sys.executable, "-m", "pytest", "--junitxml=report.xml", *flags, "a_test.py"],
                            env={**os.environ, "PYTHONPATH": REPOSITORY / "test", "GRAFTD": program},
                            cwd=directory, capture_output=True, text=True, timeout=120, check=False)
    counts = count_junit_cases(directory / "report.xml")
    assert (result.returncode != 0) == (counts[1] > 0), result.stdout
    return counts, result.stdout


def test_a_failed_subtest_fails_its_test_even_after_a_skipped_one(tmp_path):
    counts, output = run_pytest(tmp_path, """
        class A(unittest.TestCase):
            def test_skips(self):
                with self.subTest():
                    self.skipTest("no tool")

            def test_fails(self):
                self.test_skips()
                for number in range(3):
                    with self.subTest(number=number):
                        self.assertNotEqual(number, 1)
        """)
    assert counts == (0, 1, 1)
    assert "{'number': 1}" in output


def test_a_serial_test_runs_alone(tmp_path):
    counts, _ = run_pytest(tmp_path, """
        @pytest.mark.parametrize("name", ["a", "b", *(pytest.param(name, marks=pytest.mark.serial) for name in "XY")])
        def test(name):
            pathlib.Path(name).touch()
            time.sleep(0.5)
            running = [path.name for path in pathlib.Path().glob("?")]
            time.sleep(0.5)
            pathlib.Path(name).unlink()
            assert name.islower() or running == [name]
        """, "-n", "3")
    assert counts == (4, 0, 0)


def test_a_failed_test_leaves_no_server_and_its_thread_does_not_block_the_exit(tmp_path):
    counts, _ = run_pytest(tmp_path, """
        server = harness.Process("sleep", "sleep")

        def test_fails():
            server.spawn(["sleep", "100"])
            threading.Thread(target=threading.Event().wait).start()
            assert False

        def test_next():
            assert server.starts == 1 and not server.alive()
        """)
    assert counts == (1, 1, 0)


def test_a_missing_binary_is_reported_once(tmp_path):
    counts, output = run_pytest(tmp_path, "def test_a(): pass\ndef test_b(): pass", program="missing")
    assert counts == (0, 1, 0)
    assert "build it with" in output
