import json
import time
import unittest

from harness import Cluster, Vizor, chaos, wait_until


def text(parts):
    return "".join(part if isinstance(part, str) else part["t"] for part in parts)


class Story(unittest.TestCase):
    """What vizor says of real nodes, and what `client status` repeats."""

    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.vizor = Vizor(self.cluster.directory)
        self.vizor.__enter__()
        self.addCleanup(self.vizor.__exit__, None, None, None)
        self.cluster.flags = ["-vizor", self.vizor.url]
        self.cluster.start()

    def now(self):
        """The headline of the page."""
        return " ".join(map(text, self.vizor.get_json("/api/story")["now"]["title"]))

    def newest(self, kind=None):
        """The newest incident, if it is of this kind."""
        incidents = self.vizor.get_json("/api/story?n=1")["incidents"]
        if not incidents or (kind and incidents[0]["kind"] != kind):
            return None
        return incidents[0]

    def status_line(self):
        return self.cluster.client("status").stdout.decode().strip().splitlines()[-1]

    def test_a_killed_leader_is_told_within_a_second(self):
        old = self.cluster.wait_leader()
        wait_until("a cluster that is well",
                   lambda: self.now() == f"All is well. {old} is the leader.")
        old.kill()
        killed = time.monotonic()
        new = self.cluster.wait_leader()
        wait_until("the headline", lambda: self.now() == f"{old} is down. {new} is the leader.")
        took_s = time.monotonic() - killed
        self.assertLess(took_s, 1.0)
        incident = wait_until("the incident", lambda: self.newest("leader-stopped"))
        self.assertRegex(text(incident["title"]), f"^{old} .*{new} took over after [0-9.]+ m?s")
        self.assertEqual((incident["leader"], incident["to"] is None), (new.id, True))
        self.assertLess(incident["no_writes_ms"], 1000)

        old.start()
        wait_until("its return", lambda: self.now() == f"All is well. {new} is the leader.")
        incident = wait_until("the end of the incident",
                              lambda: (self.newest("leader-stopped") or {}).get("to") and
                              self.newest())
        head = text(incident["title"])
        self.assertTrue(self.status_line().endswith(" " + head), self.status_line())
        told = json.loads(self.cluster.client("status", "-o", "json").stdout)
        self.assertEqual([one["incident"]["text"] for one in told], [head] * 3)

        self.cluster.client("leader", "transfer", old.id)
        wait_until("the handover", lambda: self.newest("leader-transferred"))
        self.assertEqual(text(self.newest()["title"]),
                         f"{new} transferred leadership to {old} on request.")

    def test_members_come_and_go(self):
        gone = next(node for node in self.cluster.nodes if node != self.cluster.wait_leader())
        self.cluster.client("members", "remove", gone.id)
        removed = wait_until("the removal", lambda: self.newest("member-removed"))
        self.assertEqual(text(removed["title"]), f"{gone} was removed on request.")
        wait_until("who is left", lambda: self.now().startswith("All is well."))
        wait_until("the end of who was removed", lambda: gone.id not in
                   self.vizor.get_json("/api/status")["state"]["nodes"])

    def test_a_fault_is_told_once_and_ends(self):
        follower = next(node for node in self.cluster.nodes if node != self.cluster.wait_leader())
        self.assertEqual(chaos(follower, "isolate", "-for", "1s", "-detach", "-vizor",
                               self.vizor.url).returncode, 0)

        def faults():
            return [(fault["kind"], fault["nodes"])
                    for fault in self.vizor.get_json("/api/status")["state"]["faults"]]

        # The node that carries it out may be heard first: then it is a partition until its maker
        # is heard, too.
        told = wait_until("the fault", faults)
        self.assertIn(told, ([("partition", [follower.id])], [("isolate", [follower.id])]))
        wait_until("its maker's word for it", lambda: faults() == [("isolate", [follower.id])])
        wait_until("its end", lambda: not faults())
