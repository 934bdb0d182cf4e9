"""Tests the Prometheus metrics, and the alert rules and dashboard in container/monitoring."""

import json
import os
import re
import subprocess
import tempfile
import time
import unittest

import pytest

from harness import REPOSITORY, Cluster, Ports, Vizor, request, run_client, start_graftd, wait_until

MONITORING = os.path.join(REPOSITORY, "container", "monitoring")
MONITORING_DOC = os.path.join(REPOSITORY, "docs", "operations", "monitoring.md")


def check_with_promtool(*arguments, stdin=""):
    """Fails if the promtool that GRAFTD_PROMTOOL names, as in `e2e:prometheus`, has an objection."""
    if program := os.environ.get("GRAFTD_PROMTOOL"):
        checked = subprocess.run([program, *arguments], input=stdin, capture_output=True, text=True,
                                 timeout=60, check=False)
        assert checked.returncode == 0 and not checked.stderr, checked.stdout + checked.stderr


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def metrics_of(node):
    response = node.request("GET", "/metrics")
    assert response.status == 200 and response.headers["Content-Type"].startswith("text/plain")
    return response.body.decode()


def samples(text, name):
    """Returns the samples of metric `name` as {label text: value}. The key is "" without labels."""
    pattern = re.compile(rf"^{name}(?:\{{(.*)\}})? (\S+)$", re.MULTILINE)
    return {labels or "": float(value) for labels, value in pattern.findall(text)}


def histogram_median(text, name):
    """Returns the lower and upper bound of the median's bucket, and the median as Prometheus estimates it."""
    below, counted = 0.0, 0.0
    buckets = samples(text, name + "_bucket")
    half = max(buckets.values()) / 2
    for labels, count in buckets.items():
        end = float(re.search('le="(.*)"', labels)[1])
        if count >= half:
            return below, end, below + (end - below) * (half - counted) / (count - counted)
        below, counted = end, count
    raise AssertionError("no bucket contains the median")


class Metrics(unittest.TestCase):
    """Tests the /metrics endpoints of nodes, vizor and the archiver."""

    @pytest.mark.serial
    def test_the_write_duration_histogram_matches_the_latency_that_clients_measure(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            # Add 30 ms to each write, as a slow disk would. The handoffs between threads and the scheduling
            # delays, which only the client measures, are then small in comparison.
            delay_ns = 30_000_000
            for peer in cluster.nodes:
                if peer is not leader:
                    fault = {"peer": peer.id, "direction": "out", "delay_ns": delay_ns}
                    response = leader.request("PUT", f"/chaos/links/slow-{peer.id}", json.dumps(fault))
                    self.assertEqual(response.status // 100, 2, response.body)
            before = samples(metrics_of(leader), "graftd_write_duration_seconds_count")[""]
            self.assertEqual(before, 0)
            result = run_client("-endpoints", f"127.0.0.1:{leader.http_port}", "-o", "json", "bench",
                                "-connections", "8", "-count", "1000", "-keep")
            bench = json.loads(result.stdout)
            self.assertEqual(bench["errors"], {})
            text = metrics_of(leader)
            count = samples(text, "graftd_write_duration_seconds_count")[""]
            self.assertEqual(count, bench["writes"]["count"])
            mean_us = samples(text, "graftd_write_duration_seconds_sum")[""] / count * 1e6
            self.assertAlmostEqual(mean_us / bench["writes"]["mean_us"], 1, delta=0.1)
            begin, end, median = histogram_median(text, "graftd_write_duration_seconds")
            median_s = bench["writes"]["p50_us"] / 1e6
            self.assertTrue(begin <= median_s <= end or abs(median / median_s - 1) < 0.1,
                            f"{median_s} s; the histogram has it between {begin} and {end}")
            served = samples(text, "graftd_http_request_duration_seconds_count")
            writes = [served[labels] for labels in served if re.match('method="P', labels)
                      and "/chaos" not in labels and 'status="2xx"' in labels]
            self.assertIn(count, writes)

    def test_all_metrics_reflect_the_cluster(self):
        with Cluster(3, flags=["-http-threads", "1"]) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            leader.put("user", "kj")
            leader.get("user")
            cluster.wait_caught_up()
            for node in cluster.nodes:
                text = metrics_of(node)
                # promtool objects to the gauges that etcd has named like counters.
                renamed = re.sub(r"(etcd_\w+_(committed|applied|mvcc_keys|watcher))_total", r"\1", text)
                check_with_promtool("check", "metrics", stdin=renamed)
                leads = node is leader
                self.assertEqual(samples(text, "graftd_role")['role="leader"'], leads)
                self.assertEqual(samples(text, "graftd_has_leader")[""], 1)
                self.assertEqual(samples(text, "graftd_members")['role="voter"'], 3)
                self.assertEqual(set(samples(text, "graftd_peer_up").values()), {1} if leads else set())
                self.assertEqual(len(samples(text, "graftd_peer_sent_bytes_total")), 2)
                self.assertGreater(min(samples(text, "graftd_peer_sent_bytes_total").values()), 0)
            with Vizor(cluster.directory, "serve") as vizor:
                text = request(vizor.port, "GET", "/metrics").body.decode()
                check_with_promtool("check", "metrics", stdin=text)
                exported = set(re.findall("^# TYPE (graftd_vizor_[a-z_]+) ", text, re.MULTILINE))
                documented = set(re.findall(r"^\| `(graftd_vizor_[a-z_]+)`", read(MONITORING_DOC), re.MULTILINE))
                self.assertEqual(documented - exported, {"graftd_vizor_store_bytes",
                                                         "graftd_vizor_store_lost_total"})
                self.assertEqual(exported - documented, set())

    def test_an_archiver_exports_the_documented_metrics(self):
        port = Ports.allocate()

        def metrics_with_a_base():
            try:
                text = request(port, "GET", "/metrics").body.decode()
            except OSError:
                return None
            return samples(text, "graftd_archive_base_timestamp_seconds")[""] > 0 and text

        with Cluster(1) as cluster:
            cluster.start()
            with start_graftd("archive", "run", "-endpoints", cluster.endpoints(), "-metrics-addr", f"127.0.0.1:{port}",
                              os.path.join(cluster.directory, "archive")) as archiver:
                try:
                    text = wait_until("the first base", metrics_with_a_base)
                finally:
                    archiver.kill()
        check_with_promtool("check", "metrics", stdin=text)
        self.assertEqual(re.findall(r"^# TYPE (graftd_\w+) ", text, re.MULTILINE),
                         re.findall(r"^\| `(graftd_archive_\w+)`", read(MONITORING_DOC), re.MULTILINE))
        for name in ("base", "restorable"):
            self.assertAlmostEqual(samples(text, f"graftd_archive_{name}_timestamp_seconds")[""], time.time(), delta=60)


class MonitoringFiles(unittest.TestCase):
    """Tests the Prometheus and Grafana files in container/monitoring."""

    def test_alert_rules_are_valid_and_link_to_runbooks(self):
        rules = os.path.join(MONITORING, "alerts.yml")
        text, document = read(rules), read(MONITORING_DOC)
        alerts = re.findall(r"- alert: (\w+)", text)
        self.assertEqual(len(alerts), 21)
        self.assertEqual(re.findall(r"^### (Graftd\w+)$", document, re.MULTILINE), alerts)
        self.assertEqual(re.findall(r"runbook: docs/operations/monitoring\.md#(\w+)", text),
                         [alert.lower() for alert in alerts])
        self.check_metric_names(" ".join(re.findall(r"expr: (.*?)\n +(?:for|labels):", text, re.DOTALL)))
        check_with_promtool("check", "rules", rules)
        check_with_promtool("check", "config", os.path.join(MONITORING, "prometheus.yml"))
        check_with_promtool("test", "rules", os.path.join(MONITORING, "alerts_test.yml"))

    def test_the_dashboard_queries_only_existing_metrics(self):
        dashboard = json.loads(read(os.path.join(MONITORING, "grafana.json")))
        queries = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
        self.assertGreater(len(queries), 20)
        self.check_metric_names(" ".join(queries))
        # Wrap the queries in recording rules so that promtool checks their syntax.
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"groups": [{"name": "dashboard", "rules": [
                {"record": f"panel:{number}", "expr": query.replace("$__rate_interval", "1m")}
                for number, query in enumerate(queries)]}]}, file)
            file.flush()
            check_with_promtool("check", "rules", file.name)

    def check_metric_names(self, queries):
        """Asserts that the queries use only documented metrics.

        test/cmd/node/metrics_test.cpp checks that the document lists the metrics that exist.
        """
        documented = set(re.findall(r"^\| `((?:graftd|process)_[a-z_]+)`", read(MONITORING_DOC), re.MULTILINE))
        queried = set(re.findall(r"\b(?:graftd|process)_[a-z_]+", queries))
        queried = {re.sub("_(bucket|sum|count)$", "", name) for name in queried}
        self.assertGreater(len(queried), 8)
        self.assertEqual(queried - documented, set())
