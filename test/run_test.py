#!/usr/bin/env python3
"""Tests how test/run.py counts test cases."""

import unittest

from run import count_cases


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

    def test_a_job_that_ran_no_test_fails(self):
        self.assertEqual(count_cases("0 passed, 0 failed, 0 skipped\n", 0), (0, 1, 0))


if __name__ == "__main__":
    unittest.main()
