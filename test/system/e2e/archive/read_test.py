"""Tests `graftd client` with -from, periods and diffs, the authors of changes, and the archiver's metrics."""

import asyncio
import json
import re
import time

from system.e2e.archive import kubernetes_objects
from system.e2e.archive.archive_case import ArchiveCase, compact, delete, now, values_of
from system.e2e.etcd.calls import GrpcCall
from harness import ETCD, GRAFTD, Ports, Process, graftd, request, wire
from harness.archive import json_lines, output, run
from harness.gateway import Client

WEB = "/registry/deployments/shop/web"


class ReadGraftd(ArchiveCase):
    def test_get_ls_du_and_history_read_an_archive_and_a_backup_without_the_cluster(self):
        source, archive = self.start_source()
        source.put(b"app/a", b"one")  # Only the base has this version.
        archive.start().catch_up()
        source.put(b"app/b", b"brief")
        past = source.put(b"app/a", b"two")
        delete(source, b"app/b")
        source.put(b"other", b"x" * 5000)
        backup = source.save()
        archive.catch_up().stop()
        self.cluster.stop()
        for path in (archive.path, backup):
            with self.subTest(path):
                client = ("client", "-from", path)
                self.assertEqual([output(*client, "get", *at, "app/a") for at in ((), ("-at", 2))], ["two\n", "one\n"])
                self.assertIn("key not found", run(*client, "get", "app/b").stderr)
                self.assertEqual(output(*client, "get", "-prefix", "-at", past, "app/"), "app/a\ttwo\napp/b\tbrief\n")
                self.assertEqual(output(*client, "ls").split(), ["app/a", "other"])
                self.assertEqual(output(*client, "ls", "-at", past, "app/").split(), ["app/a", "app/b"])
                self.assertEqual([(part["prefix"], part["keys"]) for part in json_lines(*client, "du")[0]["segments"]],
                                 [("other", 1), ("app/", 1)])
                self.assertEqual([(change["revision"], change["key"], change.get("value"))
                                  for change in json_lines(*client, "history", "-prefix", "app/")],
                                 [(5, "app/b", None), (4, "app/a", "two"), (3, "app/b", "brief"), (2, "app/a", "one")])
                self.assertIn("does not have revision 99", run(*client, "get", "-at", 99, "app/a").stderr)
                self.assertIn("for a prefix, add -prefix", run(*client, "history", "app/").stderr)

    def test_history_shows_the_changes_of_a_period_with_legible_diffs(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        times = []
        for replicas in (5, 0, 3):
            source.put(WEB.encode(), kubernetes_objects.deployment("shop", "web", replicas))
            archive.catch_up()
            times.append(now())
        archive.catch_up().stop()
        for origin in [("-from", archive.path)] + [("-endpoints", source.client_url)] * (self.program == GRAFTD):
            for since, until in ((times[0], times[1]), (3, 3)):
                with self.subTest(origin=origin, since=since):
                    history = ("client", *origin, "history", "-prefix", "/registry/", "-since", since, "-until", until)
                    self.assertEqual([change["revision"] for change in json_lines(*history)], [3])
                    self.assertEqual(re.findall(r"(?m)^ +([-+]) +(.*)", output(*history, "-diff")),
                                     [("-", "replicas: 5"), ("+", "replicas: 0")])
            self.assertIn("replicas: 0", output("client", *origin, "get", "-decode", "-at", times[1], WEB))

    def test_only_graftd_supplies_authors(self):
        source, archive = self.start_source()
        source.add_user("ann", "password", b"app/")
        source.enable_auth()
        archive.start("-user", ":".join(self.cluster.login)).catch_up()
        Client(source, ("ann", "password")).attempt("kv/put", key=b"app/key")
        change, = archive.catch_up().history("app/key")
        self.assertIn("time", change)
        self.assertEqual((change.get("user"), change.get("address")),
                         ("ann", "127.0.0.1") if self.program == GRAFTD else (None, None))


class ReadEtcd(ReadGraftd):
    program = ETCD


class Basics(ArchiveCase):
    def test_an_archive_brings_back_a_deleted_key_after_a_compaction(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        good = source.put(b"app/color", b"blue")
        deleted = delete(source, b"app/color")
        archive.catch_up()
        compact(source, deleted)
        self.assertIn("The archive is current", output("archive", "status", archive.path))
        revert = ("client", "-endpoints", source.client_url, "revert", "app/", "-to", good, "-yes")
        self.assertIn("read it from an archive or a backup with -from", run(*revert).stderr)
        output(*revert, "-from", archive.path)
        self.assertEqual(values_of(source), {"app/color": "blue"})
        self.assert_complete()

    def test_the_table_of_a_busy_key_has_every_change_and_older_values_on_request(self):
        source, archive = self.start_source()
        archive.start().catch_up()
        output("client", "-endpoints", source.client_url, "bench", "-count", 1005, "-keys", 1, "-keep")
        key = output("client", "-endpoints", source.client_url, "ls", "bench-").strip()
        history = ("client", "history", "-from", archive.catch_up().path, key)
        rows = output(*history).splitlines()[1:]
        self.assertEqual(["(-until shows it)" in row for row in rows], [False] * 1000 + [True] * 5)
        self.assertIn(json_lines(*history)[-1]["value"][:40], output(*history, "-until", rows[-1].split()[0]))

    def test_a_watch_has_stamps_only_if_an_administrator_asks_for_them(self):
        source, _ = self.start_source()
        source.add_user("ann", "password", b"app/")
        source.enable_auth()
        revision = source.put(b"app/key")

        async def stamp_for(login, asks):
            client, call = Client(source, login), GrpcCall("watch", b"")
            client.log_in()
            call.request = {(1, "create_request"): {(1, "key"): b"app/key", (3, "start_revision"): revision,
                                                    (1000, "stamps"): int(asks)}}
            await call.begin(source.http_port, client.headers["Authorization"])
            while 11 not in (response := await call.connection.next_message(call.stream)):
                pass
            call.close()
            return wire.parse_fields(response[11][0]).get(1000)
        self.assertEqual(wire.parse_fields(asyncio.run(stamp_for(self.cluster.login, True))[0])[3], [b"root"])
        self.assertIsNone(asyncio.run(stamp_for(self.cluster.login, False)))
        self.assertIsNone(asyncio.run(stamp_for(("ann", "password"), True)))

    def test_vizor_refuses_a_malformed_number_in_a_read_of_an_archive(self):
        source, archive = self.start_source()
        revision = source.put(b"key")
        archive.start().catch_up().stop()
        port, vizor = Ports.allocate(), Process("vizor", archive.path.with_name("vizor"))
        vizor.spawn([graftd(), "vizor", "serve", "-archive", archive.path, "-addr", f"127.0.0.1:{port}"])
        self.addCleanup(vizor.terminate)
        token = vizor.wait_for("its link", lambda: re.search(r"#token=(\S+)\n", vizor.log()))[1]

        def read(target):
            call = {"method": "GET", "target": f"{target}&at_revision={revision}"}
            return request(port, "POST", "/api/store", json.dumps(call),
                           headers={"Content-Type": "application/json", "X-Graftd-Startup-Token": token})
        for target in ("/v1/usage?limit=", "/v1/usage?skip=", "/v1/history?limit=", "/v1/history?skip=",
                       "/v1/history?generation=1&revision="):
            with self.subTest(target):
                self.assertEqual(read(target + "1").status, 200)
                for number in ("x", "5x", "-1", str(2 ** 64)):
                    response = read(target + number)
                    self.assertEqual(response.status, 400)
                    self.assertIn("must be a whole number", response.json()["error"]["message"])

    def test_the_metrics_show_progress_errors_and_gaps(self):
        source, archive = self.start_source()

        def metrics():
            text = request(archive.metrics_port, "GET", "/metrics").body.decode()
            return {name: float(value) for name, value in re.findall(r"(?m)^graftd_archive_(\w+) (\S+)", text)}
        roll_back, begin = self.copy_data(), time.time()
        revision = source.put(b"key")
        archive.start().catch_up()
        healthy = archive.wait("the metrics", lambda: (values := metrics())["revision"] == revision and values)
        self.assertEqual([healthy[name] for name in ("source_revision", "gaps_total", "errors_total")],
                         [revision, 0, 0])
        self.assertGreater(healthy["bytes"], archive.bases()[0].path.stat().st_size)
        for name in ("base_timestamp_seconds", "restorable_timestamp_seconds"):
            self.assertTrue(begin <= healthy[name] <= time.time(), healthy)
        source.kill()
        killed = time.time()
        archive.wait("errors", lambda: metrics()["errors_total"] > 1)
        self.assertLess(metrics()["restorable_timestamp_seconds"], killed)
        roll_back()
        archive.wait("a gap", lambda: (values := metrics())["gaps_total"] == 1 and values["revision"] == 1)
