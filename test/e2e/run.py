#!/usr/bin/env python3
"""Runs the end-to-end tests, which start real processes on loopback. Needs only the standard library.

Usage: test/e2e/run.py [--graftd PATH] [--list] [--only short|parallel|serial] [NAME...]
A NAME is part of a test's name. short_test.py selects the short tests, and each other test is parallel or serial.
Tests marked @serial run one at a time, after the others have run in parallel.
If a NAME starts with "remedies", the tests come from remedies/table.py instead.
Servers have three I/O threads, however many cores the machine has, unless GRAFTD_HTTP_THREADS is set.
"""

import argparse
import importlib
import multiprocessing.connection
import os
import sys
import tempfile
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
import harness  # noqa: E402
import remedies.cases  # noqa: E402
import short_test  # noqa: E402

PARALLEL_TESTS = 4
PARALLEL_REMEDIES = 8  # They mostly wait for timeouts.
EXIT_SKIPPED = 77


def all_tests():
    names = sorted(name[:-3] for name in os.listdir(HERE)
                   if name.endswith("_test.py"))
    for directory in ("archive", "cli", "dropin", "migration", "model", "secure"):
        names += sorted(f"{directory}.{name[:-3]}" for name in os.listdir(os.path.join(HERE, directory))
                        if name.endswith("_test.py"))
    suite = unittest.TestSuite()
    for name in names:
        suite.addTests(unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(name)))
    return list(flatten(suite))


def flatten(suite):
    for item in suite:
        if isinstance(item, unittest.TestSuite):
            yield from flatten(item)
        else:
            yield item


def short_name(test):
    return ".".join(test.id().split(".")[-3:])


def runs_alone(test):
    method = getattr(test, getattr(test, "_testMethodName", ""), None)
    return getattr(method, "runs_alone", False) or getattr(type(test), "runs_alone", False)


def run_one(test, output):
    """Runs and reports one test in a child process, which writes to the file `output` and exits with the outcome."""
    for stream in (sys.stdout, sys.stderr):
        os.dup2(output.fileno(), stream.fileno())
    result = unittest.TestResult()
    begin = time.monotonic()
    test.run(result)
    outcome, exit_code = "ok", 0
    if result.skipped:
        outcome, exit_code = "skipped: " + result.skipped[0][1], EXIT_SKIPPED
    if not result.wasSuccessful():
        outcome, exit_code = "FAILED", 1
    print(f"{outcome:8} {short_name(test)} ({time.monotonic() - begin:.1f} s)")
    for case, trace in result.failures + result.errors:
        print(f"{case}\n{trace}")
    sys.stdout.flush()
    os._exit(exit_code)  # A failed test may have left threads that never end.


def run_tests(tests, at_once):
    """Yields each test with its exit code and output.

    Each test has its own process. Threads would share Python's interpreter lock, so that one busy test would stall
    the clients of all others.
    """
    waiting, running = list(tests), {}
    while waiting or running:
        while waiting and len(running) < at_once:
            test, output = waiting.pop(0), tempfile.TemporaryFile("a+", errors="replace")
            process = multiprocessing.get_context("fork").Process(target=run_one, args=(test, output))
            process.start()
            running[process.sentinel] = test, process, output
        test, process, output = running.pop(multiprocessing.connection.wait(running)[0])
        process.join()
        with output:
            output.seek(0)
            text = output.read()
        print(text, end="", flush=True)
        yield test, process.exitcode, text


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--graftd", help="the program (default: build/release/graftd)")
    parser.add_argument("--list", action="store_true", help="print the names only")
    parser.add_argument("--only", choices=("short", "parallel", "serial"), help="run only this kind of test")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    if options.graftd:
        os.environ["GRAFTD"] = os.path.abspath(options.graftd)
    os.environ.setdefault("GRAFTD_HTTP_THREADS", "3")
    wants_remedies = any(name.startswith("remedies") for name in options.names)
    tests = remedies.cases.all_cases() if wants_remedies else all_tests()
    if options.only:
        short = short_test.select(tests)
        tests = [test for test in tests
                 if options.only == ("short" if test in short else "serial" if runs_alone(test) else "parallel")]
    tests = [test for test in tests if not options.names or any(name in test.id() for name in options.names)]
    if options.list:
        print("\n".join(short_name(test) for test in tests))
        return 0
    if not os.access(harness.graftd(), os.X_OK):
        print(f"{harness.graftd()} is not an executable: build it, or pass its path with --graftd")
        return 2
    if not tests:
        print("no test has that name; --list prints them")
        return 2
    parallel = [test for test in tests if not runs_alone(test)]
    serial = [test for test in tests if runs_alone(test)]
    results = [*run_tests(parallel, PARALLEL_REMEDIES if wants_remedies else PARALLEL_TESTS), *run_tests(serial, 1)]
    # Repeat the failures at the end, so that they appear in a log of which only the tail is kept.
    for test, exit_code, text in results:
        if exit_code not in (0, EXIT_SKIPPED):
            print(f"\n{short_name(test)} failed with exit code {exit_code}:\n{text[-1500:]}")
    exit_codes = [exit_code for _, exit_code, _ in results]
    passed, skipped = exit_codes.count(0), exit_codes.count(EXIT_SKIPPED)
    failed = len(results) - passed - skipped
    print(f"e2e: {passed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
