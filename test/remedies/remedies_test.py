"""Turns the table into test cases: one for each row, alternative and subcommand."""

import pytest

from remedies.deployment import Deployment
from remedies.table import REMEDIES

CASES = [pytest.param(row, follow, mode, id=f"{row.situation.__name__}.{follow.__name__}.{mode}")
         for row in REMEDIES for follow in row.alternatives for mode in row.modes]


@pytest.mark.usefixtures("io_threads")
@pytest.mark.parametrize("row, follow, mode", CASES)
def test_remedy(row, follow, mode):
    with Deployment(mode) as cluster:
        advice = row.situation(cluster).read(row.message)
        follow(cluster, advice)
        cluster.assert_serves()
        # The cure must last without the flags that it needed once.
        cluster.stop()
        cluster.boot()
        cluster.assert_serves()
