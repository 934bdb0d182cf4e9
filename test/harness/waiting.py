"""Waits for conditions."""

import time

DEADLINE_S = 15.0


def wait_until(description, condition, deadline_s=DEADLINE_S, interval_s=0.01):
    """Polls `condition` and returns its first true result. Raises AssertionError after `deadline_s`."""
    end = time.monotonic() + deadline_s
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"{description} did not happen within {deadline_s} s")
        time.sleep(interval_s)
