"""Certificates come and are exchanged while a cluster serves."""

import json
import os
import signal
import threading
import time
import unittest

from harness import Cluster, request, run_client, run_graftd, start_graftd, wait_until


class Writes(threading.Thread):
    """One after the other while the context lasts; `write` returns what went wrong."""

    def __init__(self, write):
        super().__init__()
        self.write = write
        self.count = 0
        self.failures = []
        self.over = threading.Event()

    def run(self):
        while not self.over.wait(0.01):
            try:
                failure = self.write(self.count)
            except OSError as error:
                failure = error
            self.failures += [failure] if failure else []
            self.count += 1

    def go_on(self):
        enough = self.count + 4
        wait_until("more writes", lambda: self.count >= enough)

    def __enter__(self):
        self.start()
        self.go_on()
        return self

    def __exit__(self, *_):
        self.over.set()
        self.join()


def restart(cluster, node, *flags):
    node.terminate()
    node.start(*flags)
    cluster.wait_leader()
    wait_until("a write through it", lambda: node.put("back", node.id).status == 200)


class Exchange(unittest.TestCase):
    def test_a_new_authority_fails_no_request(self):
        with Cluster(secure=True) as cluster:
            term = cluster.start().wait_leader().status()["term"]
            contexts = [cluster.tls()]

            def write(count):
                answer = request(cluster.nodes[count % 3].http_port, "PUT", "/v1/kv/a", "b",
                                 tls=contexts[-1])
                return answer.status != 200 and answer.body

            def step(name, sentence):
                before = [len(node.stderr()) for node in cluster.nodes]
                run_graftd("cert", "renew", cluster.certs(), "-authority", name).check_returncode()
                cluster.nodes[0].process.send_signal(signal.SIGHUP)  # the others notice it later
                contexts.append(cluster.tls())
                wait_until(sentence, lambda: all(
                    sentence in node.stderr()[at:] for node, at in zip(cluster.nodes, before)))
                time.sleep(1)  # so often the generator looks at its folder, and it tells nobody

            bench = start_graftd("client", "-endpoints", cluster.endpoints(), *cluster.credentials(),
                                 "-o", "json", "bench", "-keep", "-rate", "1000", "-reads", "50",
                                 "-warm-up", "0", "-duration", "60s")
            self.addCleanup(bench.kill)
            with Writes(write) as writes:
                step("trust", "2 CAs are trusted")
                step("switch", "2 CAs are trusted")
                step("retire", "1 CA is trusted")
            bench.send_signal(signal.SIGINT)
            report = json.loads(bench.communicate(timeout=20)[0])
            self.assertEqual((report["errors"], writes.failures), ({}, []))
            self.assertGreater(report["writes"]["per_second"], 100)
            self.assertEqual(cluster.wait_leader().status()["term"], term)
            for node in cluster.nodes:
                with self.assertRaises(OSError):  # trusts both, and shows the old certificate
                    request(node.http_port, "GET", "/livez", tls=contexts[1])
            restart(cluster, cluster.nodes[2])

    def test_an_open_cluster_is_closed_without_a_pause(self):
        with Cluster() as cluster:
            cluster.start().make_certificates()
            flags = []

            def write(count):
                done = run_client("-endpoints", cluster.endpoints(), *flags, "put", f"k{count}", "v")
                return done.returncode != 0 and done.stderr

            with Writes(write) as writes:
                for node in cluster.nodes:
                    restart(cluster, node, "-certs", cluster.certs(node.id), "-insecure")
                    writes.go_on()
                cluster.secure = True
                flags += cluster.credentials()
                for node in cluster.nodes:
                    writes.go_on()
                    restart(cluster, node)
            self.assertEqual(writes.failures, [])
            self.assertEqual(len(cluster.client("ls", "k").stdout.split()), writes.count)
            for node in cluster.nodes:
                self.assertEqual(request(node.http_port, "GET", "/livez").error_code, "tls_required")

    def test_a_node_tells_of_a_near_end_and_serves_on_with_a_broken_folder(self):
        with Cluster(1, secure=True) as cluster:
            node = cluster.start().nodes[0]
            run_graftd("cert", "renew", cluster.certs(), "node0", "-days", "7").check_returncode()
            self.assertEqual(run_graftd("cert", "show", cluster.certs("node0")).returncode, 1)
            wait_until("a warning", lambda: "tls.crt expires in 7 days" in node.stderr())
            os.truncate(cluster.certs("node0/tls.crt"), 100)
            wait_until("a warning", lambda: "valid PEM certificates" in node.stderr())
            self.assertEqual(node.put("a", "b").status, 200)
