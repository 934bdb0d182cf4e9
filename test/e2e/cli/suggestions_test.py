"""Tests command-line usability: hints for typos, aliases, and output."""

import json
import os
import signal
import socket
import subprocess
import time
import unittest

from e2e.cli.fake_node import Server, run_against
from harness import Cluster, Ports, clean_environment, graftd, run_client, run_graftd, wait_until

# Each entry is an invalid command line and the command or flag that its error suggests.
SUGGESTIONS = [
    # Typos
    ("ndoe -id node0 /tmp/a", "`graftd node`"),
    ("clinet put a b", "`graftd client`"),
    ("client stauts", "`graftd client status`"),
    ("client get user -timout 2s", "-timeout"),
    ("vizor replya run.ndjson", "`graftd vizor replay`"),
    ("vizor check -jsn run.ndjson", "-json"),
    ("chaos dealy 10ms", "`graftd chaos delay`"),
    ("client putt a b", "`graftd client put`"),
    ("client members remvoe node2", "`graftd client members remove`"),
    ("client member list", "`graftd client members`"),
    ("client status --endpoint=a:1", "-endpoints"),
    ("client SET a b", "`graftd client put`"),
    # Client subcommands without "client"
    ("put a b", "`graftd client put`"),
    ("members remove node2", "`graftd client members`"),
]


# Each entry is an unsupported command line and text that the first line of its error contains.
UNSUPPORTED = [
    ("client set a b EX 10", "nothing was written"),
    ("client lease grant 60", "write 60s for seconds"),
    ("client -endpoints https://a:1 get a", "TLS"),
    ("-id node0 /tmp/a", "flags follow the command"),
    ("client -endpoints a:1, b:2 get k", "write the list without spaces"),
]


class UsageErrors(unittest.TestCase):
    def test_the_error_suggests_the_command_or_flag(self):
        for typed, suggestion in SUGGESTIONS:
            run = run_graftd(*typed.split())
            self.assertEqual(run.returncode, 2, typed)
            self.assertEqual(run.stdout, b"", typed)
            error, advice = run.stderr.decode().splitlines()
            self.assertTrue(error.endswith(f"; did you mean {suggestion}?"), error)
            self.assertRegex(advice, r"^Try: graftd [a-z ]*--help$")

    def test_the_error_explains_unsupported_usage(self):
        for typed, expected in UNSUPPORTED:
            run = run_graftd(*typed.split())
            self.assertEqual(run.returncode, 2, typed)
            self.assertIn(expected, run.stderr.decode().splitlines()[0], typed)

    def test_a_misspelled_environment_variable_gets_a_suggestion(self):
        for arguments, typed, suggestion in (
                (["client", "put", "a", "b"], "ENDPOINT", "ENDPOINTS"),
                (["node", "-id", "a", "/proc/x"], "HADR", "HADDR"),
                (["vizor"], "ADR", "ADDR"),
                (["chaos", "status"], "CHAOS_RECORD", "CHAOS_RECORDS")):
            run = run_graftd(*arguments, environment={f"GRAFTD_{typed}": "127.0.0.1:1"})
            self.assertEqual(run.returncode, 2, arguments)
            self.assertIn(f"did you mean GRAFTD_{suggestion}?\n", run.stderr.decode())
            self.assertEqual(
                run_graftd(arguments[0], "--help", environment={f"GRAFTD_{typed}": "1"}).returncode, 0)

    def test_the_error_names_an_environment_variable_only_if_its_value_is_invalid(self):
        stderr = run_client("status", "node1", environment={"GRAFTD_ENDPOINTS": "a:1"}).stderr
        self.assertNotIn(b"in the environment", stderr)
        stderr = run_client("status", environment={"GRAFTD_ENDPOINTS": "a:x"}).stderr
        self.assertIn(b"set by GRAFTD_ENDPOINTS in the environment", stderr)

    def test_commands_and_subcommands_print_the_version(self):
        version = run_graftd("--version").stdout
        self.assertRegex(version, rb"^graftd \d")
        for arguments in (["version"], ["node", "--version"], ["client", "-version"],
                          ["client", "get", "--version"], ["vizor", "--version"],
                          ["chaos", "delay", "--version"], ["-v"], ["-V"], ["client", "-v"],
                          ["client", "version"]):
            self.assertEqual(run_graftd(*arguments).stdout, version, arguments)

    def test_the_help_command_and_the_help_flag_print_the_same_text(self):
        for command in ("node", "client", "vizor", "chaos", "completion", "man"):
            run = run_graftd("help", command)
            self.assertIn(f"Usage: graftd {command}".encode(), run.stdout)
            self.assertEqual(run_graftd(command, "--help").stdout, run.stdout, command)
            self.assertEqual(run_graftd(command, "help").stdout, run.stdout, command)

    def test_help_for_an_unknown_command_is_a_usage_error(self):
        for arguments in ("help nosuch", "help client nosuch", "client help nosuch",
                          "client nosuch --help", "vizor nosuch --help", "chaos nosuch --help"):
            run = run_graftd(*arguments.split())
            self.assertEqual((run.returncode, run.stdout), (2, b""), arguments)
            self.assertIn(b"nosuch", run.stderr, arguments)


class AliasesAndOperands(unittest.TestCase):
    def test_an_alias_sends_the_same_request_as_its_subcommand(self):
        with Server(200, b"{}") as server:
            for alias, subcommand in (("set k v", "put k v"), ("rm k", "del k"), ("delete k", "del k"),
                                      ("keys", "ls"), ("health", "status")):
                sent = []
                for arguments in (alias, subcommand):
                    server.requests.clear()
                    run_against([server], *arguments.split())
                    # Ignore the query string: it contains the remaining timeout, which varies.
                    sent.append([(method, path.split("?")[0], body) for method, path, body in server.requests])
                self.assertTrue(sent[0], alias)
                self.assertEqual(*sent, alias)

    def test_a_glob_pattern_without_matches_suggests_listing_by_prefix(self):
        with Server(200, b'{"keys":[],"more":false}') as server:
            for arguments, expected in ((["keys", "*"], b"graftd client ls \n"),
                                        (["get", "-prefix", "app/*"], b"graftd client ls app/\n")):
                run = run_against([server], *arguments)
                self.assertEqual((run.returncode, run.stdout), (1, b""), arguments)
                self.assertTrue(run.stderr.endswith(expected), run.stderr)
            self.assertEqual(run_against([server], "ls", "app/").returncode, 0)

    def test_put_reads_a_missing_value_from_stdin(self):
        with Server(200) as server:
            self.assertEqual(run_against([server], "put", "k", stdin=b"piped\n").returncode, 0)
            self.assertEqual(server.requests[-1][2], b"piped\n")
            self.assertEqual(run_against([server], "put", "k", stdin=b"").returncode, 2)
            self.assertEqual(len(server.requests), 1)

    def test_put_accepts_a_value_that_looks_like_a_flag(self):
        with Server(200) as server:
            for value in ("-h", "--help", "-x", "-local", "--", "--version"):
                self.assertEqual(run_against([server], "put", "k", value).returncode, 0, value)
                self.assertEqual(server.requests[-1][2], value.encode())

    def test_several_keys_are_printed_with_their_names(self):
        with Server(200, b"v") as server:
            self.assertEqual(run_against([server], "get", "a", "b").stdout, b"a\tv\nb\tv\n")
            lines = run_against([server], "-o", "json", "get", "a", "b").stdout.splitlines()
            self.assertEqual([json.loads(line)["key"] for line in lines], ["a", "b"])
        with Server(404) as server:
            run = run_against([server], "get", "a", "b")
            self.assertEqual((run.returncode, run.stdout), (1, b""))
            self.assertIn(b'"b"', run.stderr)


class PutValues(unittest.TestCase):
    def test_unreadable_or_oversized_input_is_rejected_without_a_request(self):
        with Server(200) as server:
            for operand, reason in ((f"@{os.path.dirname(os.path.abspath(__file__))}", b"Is a directory"),
                                    ("@home", b"No such file"), ("@/dev/zero", b"exceeds 16 MiB")):
                run = run_against([server], "put", "k", operand)
                self.assertEqual(run.returncode, 2, run.stderr)
                self.assertIn(reason, run.stderr)
            directory = os.open(os.path.dirname(os.path.abspath(__file__)), os.O_RDONLY)
            run = subprocess.run([graftd(), "client", "-endpoints", server.endpoint, "put", "k",
                                  "-"], stdin=directory, capture_output=True, timeout=30)
            os.close(directory)
            self.assertEqual(run.returncode, 2, run.stderr)
            self.assertEqual(server.requests, [])

    def test_key_equals_value_suggests_separate_operands(self):
        self.assertIn(b"put foo bar\n", run_client("put", "foo=bar").stderr)


class Members(unittest.TestCase):
    def test_the_error_for_an_unknown_member_lists_the_members(self):
        with Cluster(1) as cluster:
            cluster.start()
            node = cluster.nodes[0]
            cluster.wait_leader()
            for arguments in (["leader", "transfer"], ["members", "remove"], ["members", "promote"]):
                run = cluster.client(*arguments, "node9")
                self.assertEqual(run.returncode, 1, run.stderr)
                self.assertIn(b'unknown member "node9"; the members are node0\n', run.stderr)
            run = cluster.client("members", "remove", f"127.0.0.1:{node.http_port}")
            self.assertIn(b"that is the address of node0\n", run.stderr)


class UnreachableEndpoints(unittest.TestCase):
    def test_the_endpoint_hint_appears_only_if_no_endpoint_was_specified(self):
        hint = b"No endpoint was specified"
        run = run_client("-timeout", "100ms", "-endpoints", f"127.0.0.1:{Ports.allocate()}", "get", "k")
        self.assertEqual(run.returncode, 3)
        self.assertNotIn(hint, run.stderr)
        if not Ports.is_free(11000):
            self.skipTest("the default port 11000 is in use")
        for arguments in (["get", "k"], ["status"]):
            run = run_client("-timeout", "100ms", *arguments)
            self.assertEqual(run.returncode, 3)
            self.assertIn(hint, run.stderr)


class Status(unittest.TestCase):
    @staticmethod
    def fake_node(cluster, **fields):
        """Returns a Server that reports a healthy member of `cluster`, overridden by `fields`."""
        status = {"id": "n", "cluster": cluster, "member": True, "leader": "n", "caught_up": True,
                  "disk_space": "enough", **fields}
        status["health"] = {"id": status["id"], "time_us": 1, "peers": [{"id": "m", "learner": True}]}
        return Server(200, json.dumps(status).encode())

    def test_the_table_lists_every_endpoint_and_its_problem(self):
        with self.fake_node("c") as one, self.fake_node("c", id="m", leader=None) as two, Server(500) as three:
            run = run_against([one, two, three], "status")
            lines = run.stdout.decode().split("\n\n")[0].splitlines()
            self.assertEqual(len(lines), 4)
            self.assertIn("no leader", lines[2])
            self.assertIn("not reachable from here", lines[3])
            self.assertEqual(run.returncode, 1)
            self.assertNotIn(b"\x1b", run.stdout)

    def test_the_cluster_flag_queries_members_that_are_not_among_the_endpoints(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.wait_leader()
            one = run_client("-endpoints", cluster.endpoints().split(",")[0], "status", "-cluster")
            self.assertEqual((one.returncode, one.stderr), (0, b""))
            for node in cluster.nodes:
                self.assertEqual(one.stdout.count(f"\n127.0.0.1:{node.http_port} ".encode()), 1)

    def test_the_verdict_covers_members_that_are_not_among_the_endpoints(self):
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            one, other = (node for node in cluster.nodes if node is not leader)
            arguments = ("-endpoints", f"127.0.0.1:{one.http_port}", "status")
            self.assertEqual(run_client(*arguments).stderr, b"")
            other.kill()
            wait_until("the killed follower", lambda: f"{other} is down.".encode() in run_client(*arguments).stdout)
            leader.kill()
            alone = wait_until("the remaining node to report no leader", lambda: next(
                (run for run in [run_client(*arguments)] if b"no leader" in run.stdout), None))
            self.assertEqual(alone.returncode, 1)

    def test_endpoints_of_different_clusters_are_reported(self):
        with self.fake_node("one") as one, self.fake_node("other") as other:
            run = run_against([one, other], "status")
            self.assertEqual(run.returncode, 1)
            self.assertIn("different clusters: one on n; other on n", run.stdout.decode())
            self.assertEqual(run_against([one, one], "status").returncode, 0)

    def test_an_unresponsive_endpoint_does_not_block_the_table(self):
        with self.fake_node("c") as one, socket.create_server(("127.0.0.1", 0)) as hung:
            begin = time.monotonic()
            run = run_client("-endpoints",
                             f"127.0.0.1:{hung.getsockname()[1]},{one.endpoint}", "status")
            self.assertLess(time.monotonic() - begin, 3)
            self.assertIn(b"not reachable from here", run.stdout)

    def test_the_w_flag_repeats_only_read_only_commands(self):
        with Server(200, b"v") as server:
            process = subprocess.Popen(
                [graftd(), "client", "-endpoints", server.endpoint, "-w=10ms", "get", "k"],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=clean_environment())
            with process:
                self.assertEqual([process.stdout.readline() for _ in range(3)], [b"v\n"] * 3)
                process.terminate()
            run = run_against([server], "-w", "put", "k", "v")
            self.assertEqual(run.returncode, 2)
            self.assertIn(b"read-only commands", run.stderr)


class Terminal(unittest.TestCase):
    """Tests when the client uses color."""

    def status_output(self, **environment):
        """Runs `graftd client status` on a pseudoterminal and returns the output as bytes."""
        with Status.fake_node("c", role="leader") as node:
            master, slave = os.openpty()
            subprocess.run([graftd(), "client", "-endpoints", node.endpoint, "status"],
                           stdout=slave, stdin=subprocess.DEVNULL, timeout=30, check=True,
                           env={**clean_environment(), "TERM": "xterm", **environment})
            text = os.read(master, 10000)
            os.close(master)
            os.close(slave)
            return text

    def test_a_terminal_gets_color_unless_NO_COLOR_is_set(self):
        self.assertIn(b"\x1b[32m", self.status_output())
        self.assertNotIn(b"\x1b", self.status_output(NO_COLOR="1"))
        self.assertNotIn(b"\x1b", self.status_output(TERM="dumb"))


class Progress(unittest.TestCase):
    def test_a_long_command_shows_and_then_clears_a_progress_line_on_a_terminal(self):
        with Server(200) as server:
            master, slave = os.openpty()
            subprocess.run([graftd(), "client", "-endpoints", server.endpoint, "bench", "-duration",
                            "1s", "-warm-up", "100ms", "-connections", "1"], stderr=slave,
                           stdout=subprocess.DEVNULL, stdin=subprocess.DEVNULL, timeout=30,
                           check=True, env=clean_environment())
            stderr = os.read(master, 10000)
            os.close(master)
            os.close(slave)
            self.assertIn(b"\r\x1b[K1 s: ", stderr)
            self.assertTrue(stderr.endswith(b"\r\x1b[K"), stderr)


class Bench(unittest.TestCase):
    def test_an_interrupt_during_warm_up_deletes_the_benchmark_keys(self):
        with Cluster(1) as cluster:
            cluster.start()
            node = cluster.nodes[0]
            node.put("user", "kj")
            bench = subprocess.Popen(
                [graftd(), "client", "-endpoints", cluster.endpoints(), "bench", "-warm-up", "60s"],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                env=clean_environment())
            with bench:
                wait_until("keys", lambda: node.status()["keys"] > 100)
                bench.send_signal(signal.SIGINT)
                stderr = bench.communicate(timeout=30)[1]
            self.assertEqual(node.status()["keys"], 1)
            self.assertEqual(stderr.count(b"\n"), 2, "progress must be printed only to a terminal")
            self.assertIn(b"the benchmark ended before anything was measured", stderr)
