"""Tests that a node feeds systemd's watchdog in the waits that follow READY=1."""

import os
import socket
import unittest

from harness import Cluster, wait_until
from harness.server import http_addresses

WATCHDOG_S = 5


class Watchdog(unittest.TestCase):
    def test_a_node_feeds_the_watchdog_while_a_peer_has_another_list(self):
        with Cluster(4) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            first, second = cluster.nodes[:2]
            systemd.bind(os.path.join(cluster.directory, "notify"))
            systemd.settimeout(3 * WATCHDOG_S)
            first.wrapper = ["env", f"NOTIFY_SOCKET={systemd.getsockname()}", f"WATCHDOG_USEC={WATCHDOG_S * 10**6}"]
            first.start("-peers", http_addresses(cluster.nodes[:3]))
            wait_until("READY=1", lambda: b"READY=1" in systemd.recv(4096))
            second.start("-peers", http_addresses(cluster.nodes[1:]))
            wait_until("a warning about the lists", lambda: "another member list" in first.stderr())
            # The socket's queue holds earlier messages.
            systemd.setblocking(False)
            with self.assertRaises(BlockingIOError):
                while True:
                    systemd.recv(4096)
            systemd.settimeout(WATCHDOG_S)
            for _ in range(3):
                self.assertEqual(systemd.recv(4096), b"WATCHDOG=1")
