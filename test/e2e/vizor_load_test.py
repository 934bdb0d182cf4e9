"""The goals U8 and U13 of docs/internals/web-ui.md, and vizor's memory. What takes long only runs with
GRAFTD_GOALS=1; GRAFTD_LIVE_SECONDS=N makes it as long as that."""

import json
import os
import shutil
import statistics
import tempfile
import time
import unittest

from harness import Cluster, Vizor, serial, wait_until
from ui_clients import SECONDS, Page, Sender, cpu_s, load, percentile, resident_bytes
from vizor_test import run

RATE = 5000
measured = unittest.skipUnless(SECONDS or os.environ.get("GRAFTD_GOALS") == "1",
                               "GRAFTD_GOALS=1 measures it")


class Load(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="graftd-load-")
        self.addCleanup(shutil.rmtree, self.directory)

    def vizor(self):
        vizor = Vizor(self.directory, "serve").__enter__()
        self.addCleanup(vizor.__exit__, None, None, None)
        return vizor

    def page(self, vizor, **options):
        page = Page(vizor.port, **options).start()
        self.addCleanup(page.close)
        return page

    def settled(self, vizor, count):
        """The record's end, once it holds all that was sent."""
        def look():
            status = vizor.get_json("/api/status")
            return status if status["reorder_buffer"] == 0 and status["journal"]["next"] >= count else None
        return wait_until(f"{count} events", look, 60)

    def assert_nothing_lost(self, status, sent):
        counters = status["state"]["counters"]
        self.assertEqual(counters["gaps"], 0)
        self.assertEqual(counters["malformed"], 0)
        self.assertEqual(counters["events"], sent)


@serial
class SlowPage(Load):
    @measured
    def test_a_page_that_reads_nothing_disturbs_no_other(self):
        away_s = SECONDS or 5
        quiet_s = 3
        vizor = self.vizor()
        others = [self.page(vizor), self.page(vizor)]
        # Else the kernel would take for it what it does not read.
        slow = self.page(vizor, buffer_bytes=32 << 10)
        sender = Sender(vizor.port, "n1")
        self.addCleanup(sender.close)
        before = time.time()
        sent = sender.feed(RATE, quiet_s)
        begin = time.time()
        slow.paused.set()
        sent += sender.feed(RATE, away_s)
        end = time.time()
        had = slow.next
        slow.paused.clear()
        sent += sender.feed(RATE, quiet_s)
        status = self.settled(vizor, sent)
        self.assert_nothing_lost(status, sent)
        for page in others + [slow]:
            self.assertTrue(page.wait_for(status["journal"]["next"], 60), page.next)
            self.assertEqual(page.events + page.folded, sent)
        for page in others:
            self.assertEqual((page.folded, page.connected), (0, 1))
        self.assertLess(had, sent - RATE * quiet_s - RATE * away_s / 3)  # it was away indeed
        alone = [delay for page in others for delay in page.delays_between(before + 1, begin)]
        beside = [delay for page in others for delay in page.delays_between(begin, end)]
        told = [f"p50 {percentile(delays, 0.5) * 1e3:.0f}, p99 {percentile(delays, 0.99) * 1e3:.0f}"
                for delays in (alone, beside)]
        print(f"# U8: two pages beside one that is away for {away_s:.0f} s at {RATE} events/s: "
              f"{told[0]} ms before, {told[1]} ms meanwhile; none lost; the third had {had}, then "
              f"got {slow.events} and a fold of {slow.folded} of {sent} on "
              f"{slow.connected} connection(s); {load()}")
        # A page that held up another would do so for all the time that it is away.
        self.assertLess(percentile(beside, 0.5), max(3 * percentile(alone, 0.5), 0.25))
        self.assertLess(percentile(beside, 0.99), away_s / 2)

    def test_a_page_that_is_too_far_behind_gets_a_marked_fold(self):
        vizor = self.vizor()
        slow = self.page(vizor, buffer_bytes=32 << 10)
        sender = Sender(vizor.port, "n1")
        self.addCleanup(sender.close)
        sender.post(sender.lines(1))
        self.assertTrue(slow.wait_for(1, 10))
        slow.paused.set()
        for _ in range(300):
            sender.post(sender.lines(250))
        status = self.settled(vizor, 75_001)
        slow.paused.clear()
        self.assertTrue(slow.wait_for(status["journal"]["next"], 60))
        self.assertGreater(slow.folded, 10_000)
        self.assertEqual(slow.events + slow.folded, 75_001)


@serial
class Burst(Load):
    def test_a_burst_of_a_node_is_not_lost(self):
        count = 100_000
        vizor = self.vizor()
        page = self.page(vizor)
        sender = Sender(vizor.port, "n1")
        self.addCleanup(sender.close)
        # Made before, so that this program is not what is measured.
        bodies = []
        while sender.number < count:
            text = ""
            while len(text) < Sender.BODY_BYTES and sender.number < count:
                text += sender.line()
            bodies.append(text.encode())
        used = cpu_s(vizor.process)
        begin = time.monotonic()
        for body in bodies:
            sender.post(body)
        took = time.monotonic() - begin
        status = self.settled(vizor, count)
        settled = time.monotonic() - begin
        self.assert_nothing_lost(status, count)
        self.assertTrue(page.wait_for(status["journal"]["next"], 60))
        self.assertEqual(page.events + page.folded, count)
        used = cpu_s(vizor.process) - used
        print(f"# U8: a burst of {count} events: taken at {count / took:.0f} events/s, in order "
              f"after {settled:.2f} s, {used * 1e6 / count:.1f} us of vizor's processor time an "
              f"event, {sender.refused} bodies sent again, 0 lost; a page got {page.events} and a "
              f"fold of {page.folded}; {load()}")


@serial
class WriteRate(Load):
    WRITES = 500

    def written(self, *flags):
        with Cluster(3, flags) as cluster:
            cluster.start()
            told = cluster.client("bench", "-rate", str(self.WRITES), "-duration",
                                  f"{SECONDS or 6:.0f}s", "-o", "json")
            self.assertEqual(told.returncode, 0, told.stderr)
            return json.loads(told.stdout)

    @measured
    def test_500_writes_a_second_are_as_many_with_a_vizor(self):
        without = self.written("-trace", "off")
        vizor = self.vizor()
        attached = self.written("-vizor", vizor.url, "-trace", "full")
        seen = vizor.get_json("/api/status")["state"]["counters"]
        rates = [result["writes"]["per_second"] for result in (without, attached)]
        p99 = [result["writes"]["p99_us"] / 1e3 for result in (without, attached)]
        print(f"# U8: {self.WRITES} writes/s were due: {rates[0]:.1f}/s without and {rates[1]:.1f}/s "
              f"with a vizor and trace full ({seen['events']} events, {seen['gaps']} gaps); p99 "
              f"{p99[0]:.1f} and {p99[1]:.1f} ms; {load()}")
        self.assertGreaterEqual(rates[1], 0.98 * rates[0])
        self.assertEqual(attached["errors"], {})
        self.assertGreater(seen["events"], attached["writes"]["count"])


@serial
class Memory(Load):
    RECORD_EVENTS = 1_000_000  # as many as vizor keeps
    # Of an event that is kept, packed; without the goal's pages and their buffers.
    BYTES_AN_EVENT_MAX = 200

    @measured
    def test_memory_grows_with_the_record_only(self):
        seconds = SECONDS or 20
        vizor = self.vizor()
        pages = [self.page(vizor) for _ in range(3)]
        sender = Sender(vizor.port, "n1")
        self.addCleanup(sender.close)
        sender.feed(RATE, max(seconds / 4, 5))
        samples = []
        for _ in range(int(seconds)):
            sender.feed(RATE, 1)
            samples.append((sender.number, resident_bytes(vizor.process)))
        # Once the record is full, nothing is left that may grow.
        full = [sample for sample in samples if sample[0] > 1.1 * self.RECORD_EVENTS]
        looked_at = full if len(full) >= 60 else samples
        bound = 10 if looked_at is full else self.BYTES_AN_EVENT_MAX
        slope = statistics.linear_regression(*zip(*looked_at)).slope
        status = self.settled(vizor, sender.number)
        self.assert_nothing_lost(status, sender.number)
        for page in pages:
            self.assertTrue(page.wait_for(status["journal"]["next"], 60))
            self.assertEqual(page.events + page.folded, sender.number)
        print(f"# U7: vizor in {samples[0][1] >> 20} to {samples[-1][1] >> 20} MB while "
              f"{samples[0][0]} to {sender.number} events came at {RATE}/s, with 3 pages: "
              f"{slope:.0f} bytes an event; {load()}")
        self.assertLess(slope, bound)


@serial
class Alarm(Load):
    TRIES = 20

    def test_a_violation_is_told_soon_after_its_event(self):
        healthy, count, second = self.healthy_run()
        shown, asked = [], []
        for number in range(self.TRIES):
            with Vizor(self.directory, "serve") as vizor:
                page = Page(vizor.port).start()
                sender = Sender(vizor.port, "n0")
                sender.post(healthy)
                status = self.settled(vizor, count)
                self.assertTrue(page.wait_for(status["journal"]["next"], 60))
                self.assertEqual(self.verdict(vizor), "holds")
                # A part of the checks is done every quarter of a second: begin anywhere in it.
                time.sleep(0.25 * number / self.TRIES)
                self.assertEqual(page.violations, {})
                posted = time.time()
                sender.post(second)
                wait_until("a red verdict", lambda: self.verdict(vizor) == "violated", interval_s=0.005)
                asked.append(time.time() - posted)
                wait_until("the page's finding", lambda: page.violations)
                shown.append(min(page.violations.values()) - posted)
                page.close()
                sender.close()
        told = [f"p50 {percentile(delays, 0.5) * 1e3:.0f}, p99 {max(delays) * 1e3:.0f}"
                for delays in (shown, asked)]
        print(f"# U13: from the violating event to a red verdict: {told[0]} ms at a page, {told[1]} "
              f"ms by the API, in {self.TRIES} runs; the goal is 500; {load()}")
        self.assertLess(percentile(shown, 0.99), 0.5)

    def healthy_run(self):
        """A simulated run of three nodes, and an event that says that another one led as well."""
        path = os.path.join(self.directory, "run.ndjson")
        told = run("chaos", "sim", "-seed", "3", "-seconds", "1", "-events", path)
        self.assertEqual(told.returncode, 0, told.stderr)
        with open(path, encoding="utf-8") as file:
            lines = file.read()
        events = [json.loads(line) for line in lines.splitlines()]
        leads = [event for event in events
                 if event["type"] == "role.change" and event["d"]["to"] == "leader"][-1]
        other = [event for event in events if event["node"] != leads["node"] and event["inc"] > 0][-1]
        second = {**leads, "node": other["node"], "inc": other["inc"], "seq": other["seq"] + 1,
                  "hlc": [max(event["hlc"][0] for event in events) + 1, 0]}
        return lines, len(events), json.dumps(second) + "\n"

    @staticmethod
    def verdict(vizor):
        return vizor.get_json("/api/checks")["verdict"]


if __name__ == "__main__":
    unittest.main()
