"""Hints for typos and for the commands and flags of other products."""

import json
import os
import signal
import socket
import subprocess
import time
import unittest

from client_test import Server, ask
from harness import Cluster, Ports, clean_environment, graftd, run_client, run_graftd, wait_until

# The arguments of graftd, and the command or flag that the error suggests.
LINES = [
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
    # The program is missing
    ("put a b", "`graftd client put`"),
    ("members remove node2", "`graftd client members`"),
    # Addresses and times
    ("client -t 2s get a", "-timeout"),
    ("vizor -port 32091", "-addr :PORT"),
    ("node -id x -port 11001 /tmp/x", "-haddr :PORT"),
    # etcd
    ("client member list", "`graftd client members`"),
    ("client endpoint status", "`graftd client status`"),
    ("client status --endpoint=a:1", "-endpoints"),
    ("client move-leader node1", "`graftd client leader transfer`"),
    ("client get a --write-out=json", "-o"),
    ("node --name x --data-dir /tmp/x", "-id"),
    ("node -id x --listen-peer-urls a:1 /tmp/x", "-raddr"),
    ("client member add node5 --peer-urls=http://10.0.0.5:12000", "`graftd client members add`"),
    ("client get --rev 7 a", "-revision"),
    ("client kv list a/", "`graftd client ls`"),
    # Consul
    ("client kv put a b", "`graftd client put`"),
    ("kv get a", "`graftd client get`"),
    ("client kv delete a", "`graftd client del`"),
    ("client kv get -keys app/", "`graftd client ls`"),
    ("client operator raft list-peers", "`graftd client members`"),
    ("client operator raft remove-peer -id=node2", "`graftd client members remove`"),
    ("server", "`graftd node`"),
    ("agent -dev", "`graftd node`"),
    ("client -http-addr a:1 get x", "-endpoints"),
    # redis-cli
    ("client SET a b", "`graftd client put`"),
    ("client MGET a b", "`graftd client get`"),
    ("client subscribe a", "`graftd client watch`"),
    ("client ping", "`graftd client status`"),
    ("client scan 0", "`graftd client ls`"),
    ("client exists a", "`graftd client get`"),
]


# What graftd has not, and what the answer says of it.
LACKS = [
    ("client get --from-key a", "ls PREFIX"),
    ("client monitor", "watch -prefix"),
    ("client unlock a", "while a program runs"),
    ("client cas a b c", "-if-revision"),
    ("client setnx a b", "-if-absent"),
    ("client set a b EX 10", "nothing was written"),
    ("client expire a 10", "a key that expires"),
    ("client backup x.db", "snapshot save FILE"),
    ("backup", "snapshot save"),
    ("client kv export", "snapshot save FILE"),
    ("client snapshot restore x", "graftd restore -id ID FILE DATA-DIR"),
    ("client lease grant 60", "write 60s for seconds"),
    ("client auth enable", "docs/operations/security.md"),
    ("client --cacert x get a", "TLS"),
    ("client -endpoints https://a:1 get a", "TLS"),
    ("node -dev", "needs a data directory"),
    ("-id node0 /tmp/a", "flags follow the command"),
    ("client -endpoints a:1, b:2 get k", "write the list without spaces"),
    ("client get a -w json", "use -o to select the output format"),
    ("client members remove -id=node2", "pass its value as an operand"),
    ("client -h 127.0.0.1 -p 11000 get a", "use -endpoints HOST:PORT"),
    ("client -h 127.0.0.1 get a", "use -endpoints HOST:PORT"),
    ("leave", "remains a member"),
]


class WrongLines(unittest.TestCase):
    def test_the_error_suggests_the_command_or_flag(self):
        for typed, meant in LINES:
            run = run_graftd(*typed.split())
            self.assertEqual(run.returncode, 2, typed)
            self.assertEqual(run.stdout, b"", typed)
            error, advice = run.stderr.decode().splitlines()
            self.assertTrue(error.endswith(f"; did you mean {meant}?"), error)
            self.assertRegex(advice, r"^Try: graftd [a-z ]*--help$")

    def test_what_is_not_there_is_said(self):
        for typed, sentence in LACKS:
            run = run_graftd(*typed.split())
            self.assertEqual(run.returncode, 2, typed)
            self.assertIn(sentence, run.stderr.decode().splitlines()[0], typed)

    def test_a_variable_whose_name_is_misspelt_is_pointed_out(self):
        for words, typed, meant in ((["client", "put", "a", "b"], "ENDPOINT", "ENDPOINTS"),
                                    (["node", "-id", "a", "/proc/x"], "HADR", "HADDR"),
                                    (["vizor"], "ADR", "ADDR"),
                                    (["chaos", "status"], "CHAOS_RECORD", "CHAOS_RECORDS")):
            run = run_graftd(*words, environment={f"GRAFTD_{typed}": "127.0.0.1:1"})
            self.assertEqual(run.returncode, 2, words)
            self.assertIn(f"did you mean GRAFTD_{meant}?\n", run.stderr.decode())
            self.assertEqual(
                run_graftd(words[0], "--help", environment={f"GRAFTD_{typed}": "1"}).returncode, 0)

    def test_only_the_flag_that_is_wrong_is_traced_to_its_variable(self):
        told = run_client("status", "node1", environment={"GRAFTD_ENDPOINTS": "a:1"}).stderr
        self.assertNotIn(b"in the environment", told)
        told = run_client("status", environment={"GRAFTD_ENDPOINTS": "a:x"}).stderr
        self.assertIn(b"set by GRAFTD_ENDPOINTS in the environment", told)

    def test_every_program_and_verb_tells_its_version(self):
        version = run_graftd("--version").stdout
        self.assertRegex(version, rb"^graftd \d")
        for words in (["version"], ["node", "--version"], ["client", "-version"],
                      ["client", "get", "--version"], ["vizor", "--version"],
                      ["chaos", "delay", "--version"], ["-v"], ["-V"], ["client", "-v"],
                      ["client", "version"]):
            self.assertEqual(run_graftd(*words).stdout, version, words)

    def test_help_of_every_command_is_asked_in_two_ways(self):
        for command in ("node", "client", "vizor", "chaos", "completion", "man"):
            told = run_graftd("help", command)
            self.assertIn(f"Usage: graftd {command}".encode(), told.stdout)
            self.assertEqual(run_graftd(command, "--help").stdout, told.stdout, command)
            self.assertEqual(run_graftd(command, "help").stdout, told.stdout, command)

    def test_there_is_no_help_for_what_is_not_there(self):
        for words in ("help nosuch", "help client nosuch", "client help nosuch",
                      "client nosuch --help", "vizor nosuch --help", "chaos nosuch --help"):
            run = run_graftd(*words.split())
            self.assertEqual((run.returncode, run.stdout), (2, b""), words)
            self.assertIn(b"nosuch", run.stderr, words)


class OtherNames(unittest.TestCase):
    def test_verbs_have_the_names_that_hands_know(self):
        with Server(200, b"{}") as server:
            for alias, verb in (("set k v", "put k v"), ("rm k", "del k"), ("delete k", "del k"),
                                ("keys", "ls"), ("health", "status")):
                for words in (alias, verb):
                    ask([server], *words.split())
                # Without the timeout, which is what was left of it.
                one, other = ((command, path.split("?")[0], body)
                              for command, path, body in server.asked[-2:])
                self.assertEqual(one, other, alias)

    def test_who_gives_a_pattern_for_keys_is_told_that_it_is_none(self):
        with Server(200, b'{"keys":[],"more":false}') as server:
            for words, wanted in ((["keys", "*"], b"graftd client ls \n"),
                                  (["get", "-prefix", "app/*"], b"graftd client ls app/\n")):
                run = ask([server], *words)
                self.assertEqual((run.returncode, run.stdout), (1, b""), words)
                self.assertTrue(run.stderr.endswith(wanted), run.stderr)
            self.assertEqual(ask([server], "ls", "app/").returncode, 0)

    def test_a_value_comes_from_a_pipe(self):
        with Server(200) as server:
            self.assertEqual(ask([server], "put", "k", stdin=b"piped\n").returncode, 0)
            self.assertEqual(server.asked[-1][2], b"piped\n")
            self.assertEqual(ask([server], "put", "k", stdin=b"").returncode, 2)
            self.assertEqual(len(server.asked), 1)

    def test_a_value_is_a_value_whatever_it_looks_like(self):
        with Server(200) as server:
            for value in ("-h", "--help", "-x", "-local", "--", "--version"):
                self.assertEqual(ask([server], "put", "k", value).returncode, 0, value)
                self.assertEqual(server.asked[-1][2], value.encode())

    def test_several_keys_are_printed_with_their_names(self):
        with Server(200, b"v") as server:
            self.assertEqual(ask([server], "get", "a", "b").stdout, b"a\tv\nb\tv\n")
            lines = ask([server], "-o", "json", "get", "a", "b").stdout.splitlines()
            self.assertEqual([json.loads(line)["key"] for line in lines], ["a", "b"])
        with Server(404) as server:
            run = ask([server], "get", "a", "b")
            self.assertEqual((run.returncode, run.stdout), (1, b""))
            self.assertIn(b'"b"', run.stderr)


class Files(unittest.TestCase):
    def test_what_cannot_be_read_is_no_value(self):
        with Server(200) as server:
            for word, why in ((f"@{os.path.dirname(os.path.abspath(__file__))}", b"Is a directory"),
                              ("@home", b"No such file"), ("@/dev/zero", b"exceeds 64 MiB")):
                run = ask([server], "put", "k", word)
                self.assertEqual(run.returncode, 2, run.stderr)
                self.assertIn(why, run.stderr)
            folder = os.open(os.path.dirname(os.path.abspath(__file__)), os.O_RDONLY)
            run = subprocess.run([graftd(), "client", "-endpoints", server.endpoint, "put", "k",
                                  "-"], stdin=folder, capture_output=True, timeout=30)
            os.close(folder)
            self.assertEqual(run.returncode, 2, run.stderr)
            self.assertEqual(server.asked, [])

    def test_pairs_in_one_word_are_told_apart(self):
        self.assertIn(b"put foo bar\n", run_client("put", "foo=bar").stderr)


class Members(unittest.TestCase):
    def test_who_is_no_member_is_told_with_those_who_are(self):
        with Cluster(1) as cluster:
            cluster.start()
            node = cluster.nodes[0]
            cluster.wait_leader()
            for words in (["leader", "transfer"], ["members", "remove"], ["members", "promote"]):
                run = cluster.client(*words, "node9")
                self.assertEqual(run.returncode, 1, run.stderr)
                self.assertIn(b'unknown member "node9"; the members are node0\n', run.stderr)
            run = cluster.client("members", "remove", f"127.0.0.1:{node.http_port}")
            self.assertIn(b"that is the address of node0\n", run.stderr)


class Nobody(unittest.TestCase):
    def test_who_named_no_endpoint_is_told_how_when_nobody_answers(self):
        hint = b"No endpoint was specified"
        run = run_client("-timeout", "100ms", "-endpoints", f"127.0.0.1:{Ports.allocate()}", "get", "k")
        self.assertEqual(run.returncode, 3)
        self.assertNotIn(hint, run.stderr)
        if not Ports.is_free(11000):
            self.skipTest("port 11000 is in use, so somebody answers")
        for words in (["get", "k"], ["status"]):
            run = run_client("-timeout", "100ms", *words)
            self.assertEqual(run.returncode, 3)
            self.assertIn(hint, run.stderr)


class Status(unittest.TestCase):
    @staticmethod
    def node(cluster, **more):
        status = {"id": "n", "cluster": cluster, "member": True, "leader": "n", "caught_up": True,
                  "disk_space": "enough", **more}
        return Server(200, json.dumps(status).encode())

    def test_one_table_has_all_endpoints_and_what_is_wrong(self):
        with self.node("c") as one, self.node("c", leader=None) as two, Server(500) as three:
            run = ask([one, two, three], "status")
            lines = run.stdout.decode().splitlines()
            self.assertEqual(len(lines), 4)
            self.assertIn("no leader", lines[2])
            self.assertIn("no response", lines[3])
            self.assertEqual(run.returncode, 1)
            self.assertNotIn(b"\x1b", run.stdout)

    def test_cluster_asks_the_members_that_no_endpoint_names(self):
        with Cluster(3) as cluster:
            cluster.start()
            cluster.wait_leader()
            one = run_client("-endpoints", cluster.endpoints().split(",")[0], "status", "-cluster")
            self.assertEqual((one.returncode, one.stderr), (0, b""))
            for node in cluster.nodes:
                self.assertEqual(one.stdout.count(f"\n127.0.0.1:{node.http_port} ".encode()), 1)

    def test_who_is_gone_is_told_by_the_leader_alone(self):
        """A follower hears only its leader; what it does not hear says nothing of the others."""
        with Cluster(3) as cluster:
            cluster.start()
            leader = cluster.wait_leader()
            one, other = (node for node in cluster.nodes if node is not leader)
            asked = ("-endpoints", f"127.0.0.1:{one.http_port}", "status")
            self.assertEqual(run_client(*asked).stderr, b"")
            other.kill()
            said = wait_until("the leader to miss it", lambda: run_client(*asked).stderr)
            self.assertIn(f"the leader cannot reach {other.id};".encode(), said)
            leader.kill()
            alone = wait_until("nobody to lead", lambda: next(
                (run for run in [run_client(*asked)] if b"no leader" in run.stdout), None))
            self.assertEqual((alone.returncode, alone.stderr), (1, b""))

    def test_endpoints_of_different_clusters_are_pointed_out(self):
        with self.node("one") as one, self.node("other") as other:
            run = ask([one, other], "status")
            self.assertEqual(run.returncode, 1)
            self.assertIn(f"cluster other: {other.endpoint}", run.stderr.decode())
            self.assertEqual(ask([one, one], "status").returncode, 0)

    def test_who_hangs_holds_up_nobody(self):
        with self.node("c") as one, socket.create_server(("127.0.0.1", 0)) as hung:
            begin = time.monotonic()
            run = run_client("-endpoints",
                             f"127.0.0.1:{hung.getsockname()[1]},{one.endpoint}", "status")
            self.assertLess(time.monotonic() - begin, 3)
            self.assertIn(b"no response", run.stdout)

    def test_w_looks_again_and_again(self):
        with Server(200, b"v") as server:
            look = subprocess.Popen(
                [graftd(), "client", "-endpoints", server.endpoint, "-w=10ms", "get", "k"],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=clean_environment())
            with look:
                self.assertEqual([look.stdout.readline() for _ in range(3)], [b"v\n"] * 3)
                look.terminate()
            run = ask([server], "-w", "put", "k", "v")
            self.assertEqual(run.returncode, 2)
            self.assertIn(b"read-only commands", run.stderr)


class Terminal(unittest.TestCase):
    """Colours are for people."""

    def shown(self, **environment):
        with Status.node("c", role="leader") as node:
            ours, theirs = os.openpty()
            subprocess.run([graftd(), "client", "-endpoints", node.endpoint, "status"],
                           stdout=theirs, stdin=subprocess.DEVNULL, timeout=30, check=True,
                           env={**clean_environment(), "TERM": "xterm", **environment})
            text = os.read(ours, 10000)
            os.close(ours)
            os.close(theirs)
            return text

    def test_a_terminal_gets_colours_unless_NO_COLOR_is_set(self):
        self.assertIn(b"\x1b[32m", self.shown())
        self.assertNotIn(b"\x1b", self.shown(NO_COLOR="1"))
        self.assertNotIn(b"\x1b", self.shown(TERM="dumb"))


class Progress(unittest.TestCase):
    def test_a_line_on_a_terminal_says_how_far_long_work_is(self):
        with Server(200) as server:
            ours, theirs = os.openpty()
            subprocess.run([graftd(), "client", "-endpoints", server.endpoint, "bench", "-duration",
                            "1s", "-warm-up", "100ms", "-connections", "1"], stderr=theirs,
                           stdout=subprocess.DEVNULL, stdin=subprocess.DEVNULL, timeout=30,
                           check=True, env=clean_environment())
            told = os.read(ours, 10000)
            os.close(ours)
            os.close(theirs)
            self.assertIn(b"\r\x1b[K1 s: ", told)
            self.assertTrue(told.endswith(b"\r\x1b[K"), told)


class Bench(unittest.TestCase):
    def test_what_was_written_goes_when_it_is_interrupted_while_warming_up(self):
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
                told = bench.communicate(timeout=30)[1]
            self.assertEqual(node.status()["keys"], 1)
            self.assertEqual(told.count(b"\n"), 2, "progress is for terminals")
            self.assertIn(b"the benchmark ended before anything was measured", told)
