"""Tests the aliases and operands of `graftd client`."""

import json
import os
import subprocess
import unittest

from system.e2e.cli.fake_node import Server, run_against
from harness import graftd, run_client, run_graftd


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

    def test_put_accepts_a_value_with_a_dash_that_resembles_no_flag(self):
        with Server(200) as server:
            for value in ("- item", "-----BEGIN KEY-----", "-5"):
                self.assertEqual(run_against([server], "put", "k", value).returncode, 0, value)
                self.assertEqual(server.requests[-1][2], value.encode())
            for value in ("-x", "-Xmx512m", "--version"):  # Without input, each can only be the value.
                run_graftd("client", "-endpoints", server.endpoint, "put", "k", value).check_returncode()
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
            for path, reason in (("/", b"Is a directory"), ("/dev/zero", b"exceeds 16 MiB")):
                source = os.open(path, os.O_RDONLY)
                run = subprocess.run([graftd(), "client", "-endpoints", server.endpoint, "put", "k",
                                      "-"], stdin=source, capture_output=True, timeout=30)
                os.close(source)
                self.assertEqual(run.returncode, 2, run.stderr)
                self.assertIn(reason, run.stderr)
            self.assertEqual(server.requests, [])

    def test_key_equals_value_suggests_separate_operands(self):
        self.assertIn(b"put foo bar\n", run_client("put", "foo=bar").stderr)
