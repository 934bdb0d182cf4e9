"""Turns the table into test cases: one for each row, alternative and subcommand."""

import unittest

from remedies.deployment import Deployment
from remedies.table import REMEDIES


class Case(unittest.TestCase):
    def __init__(self, row, follow, mode):
        super().__init__()
        self.row, self.follow, self.mode = row, follow, mode

    def id(self):
        return f"remedies.{self.row.situation.__name__}.{self.follow.__name__}.{self.mode}"

    __str__ = id

    def runTest(self):
        with Deployment(self.mode, self) as cluster:
            advice = self.row.situation(cluster).read(self.row.message)
            self.follow(cluster, advice)
            cluster.assert_serves()
            # The cure must last without the flags that it needed once.
            cluster.stop()
            cluster.boot()
            cluster.assert_serves()


def all_cases():
    return [Case(row, follow, mode) for row in REMEDIES for follow in row.alternatives for mode in row.modes]
