"""Gives a member a backlog of committed entries."""

import contextlib
import http.client
import json
import signal
import threading
import time

from harness.gateway import b64
from harness.programs import is_sanitized
from harness.waiting import wait_until

KEYS = 75_000  # With 128 comparisons, this is nearly the most work that a transaction may cause.


@contextlib.contextmanager
def make_backlog(member, leader=None):
    """Enters once `member` is in the state `backlog`, which lasts for many seconds and recurs until the block ends.

    Expensive transactions go to `leader`, by default the member itself. Because the leader admits only one at a time,
    the member also gets little CPU time. It still answers within about half a second, so give the cluster an election
    timeout of 2 s or more. The cluster must not require credentials.
    """
    leader = leader or member
    for first in range(0, KEYS, 1000):
        pairs = {f"backlog/{number}": "" for number in range(first, first + 1000)}
        assert leader.request("POST", "/key", json.dumps(pairs)).status == 200
    comparison = {"key": b64(b"backlog/"), "range_end": b64(b"backlog0"), "target": "VERSION", "version": 1}
    txn = json.dumps({"compare": [comparison] * 128, "success": [{"request_put": {"key": b64(b"backlog")}}]})
    stopped = threading.Event()

    def write():
        while not stopped.wait(0.5):
            status = member.status()
            if status and status["applied_index"] == status["last_index"]:
                with contextlib.suppress(OSError, http.client.HTTPException):
                    leader.request("POST", "/v3/kv/txn", txn)

    def limit_cpu():
        running_s = 0.05 if is_sanitized() else 0.003
        while not stopped.is_set():
            member.process.send_signal(signal.SIGSTOP)
            time.sleep(0.15)
            member.process.send_signal(signal.SIGCONT)
            time.sleep(running_s)

    threads = [threading.Thread(target=target) for target in (write, limit_cpu)]
    for thread in threads:
        thread.start()
    try:
        wait_until("a backlog", lambda: (member.status() or {}).get("service") == "backlog", 40, 0.3)
        yield
    finally:
        stopped.set()
        for thread in threads:
            thread.join()
