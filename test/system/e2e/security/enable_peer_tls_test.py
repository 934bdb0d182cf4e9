"""Follows "Enabling peer TLS under `graftd etcd`" in docs/operations/tls.md."""

import unittest

from harness import GRAFTD, SwapCluster
from harness.certificates import require_client_certificates


def change_flags(cluster):
    """Performs step 1."""
    before = list(cluster.flags)
    require_client_certificates(cluster)
    cluster.flags = before + [flag for flag in cluster.flags if flag.startswith("--peer-")]
    cluster.client_tls = None
    cluster.peer_scheme = "https"
    for member in cluster.members:
        member.peer_url = member.peer_url.replace("http:", "https:")


class EnablePeerTls(unittest.TestCase):
    def finish(self, cluster, keys):
        """Performs step 3, and checks that the cluster has `keys` and can grow."""
        for member in cluster.members:
            member.wait_ready()
        first = cluster.members[0]
        for entry in first.json("member", "list")["members"]:
            url = entry["peerURLs"][0].replace("http:", "https:")
            first.output("member", "update", f"{entry['ID']:x}", f"--peer-urls={url}")
        self.assertCountEqual([entry["peerURLs"] for entry in first.json("member", "list")["members"]],
                              [[member.peer_url] for member in cluster.members])
        added, _ = cluster.add_member()
        cluster.run(GRAFTD, added)
        cluster.assert_one_cluster(keys)

    def test_members_restart_together(self):
        with SwapCluster(3) as cluster:
            first = cluster.run(GRAFTD)
            first.put(b"before")
            keys = first.keys()
            change_flags(cluster)
            cluster.stop()
            cluster.launch(GRAFTD)
            self.finish(cluster, keys)

    def test_members_restart_in_turn_and_each_majority_keeps_its_writes(self):
        with SwapCluster(3) as cluster:
            first, second, third = cluster.start().members
            change_flags(cluster)
            first.terminate()
            first.start().wait_ready("/metrics")
            third.wait_ready().put(b"without TLS")
            self.assertFalse(first.is_ready())
            second.terminate()
            second.start()
            first.wait_ready().put(b"with TLS")
            keys = first.keys()
            self.assertEqual(len(keys), 2)
            third.terminate()
            third.start()
            self.finish(cluster, keys)

    def test_the_old_flags_undo_a_change_with_unusable_certificates(self):
        with SwapCluster(3) as cluster:
            first = cluster.run(GRAFTD)
            first.put(b"before")
            keys, flags = first.keys(), list(cluster.flags)
            change_flags(cluster)
            cluster.stop()
            for member in cluster.members:
                member.start("--peer-cert-allowed-cn=other").wait_ready("/metrics")
            self.assertFalse(first.is_ready())
            cluster.stop()
            cluster.flags = flags
            for member in cluster.members:
                member.peer_url = member.peer_url.replace("https:", "http:")
            cluster.start().assert_one_cluster(keys)
