"""Tests the help, usage errors and version of the program."""

import json
import os
import subprocess
import unittest

from harness import graftd, run_graftd


class Program(unittest.TestCase):
    def test_every_subcommand_has_help_with_an_example(self):
        for arguments in (["--help"], ["node", "--help"], ["client", "-h"], ["vizor", "-help"],
                          ["chaos", "--help"], *(["client", subcommand, "--help"] for subcommand in
                                                 ("put", "get", "del", "status", "members", "leader"))):
            run = run_graftd(*arguments)
            self.assertEqual(run.returncode, 0, arguments)
            self.assertIn("xample", run.stdout.decode(), arguments)
            self.assertEqual(run.stderr, b"", arguments)

    def test_a_usage_error_exits_with_2_and_a_hint(self):
        for arguments in ([], ["nod"], ["client"], ["client", "shout"], ["client", "get"],
                          ["client", "put", "k"], ["client", "-timeout", "5", "get", "k"]):
            run = run_graftd(*arguments)
            self.assertEqual(run.returncode, 2, arguments)
            self.assertIn("Try: graftd", run.stderr.decode(), arguments)

    def test_the_program_can_be_invoked_by_the_names_of_the_original_demo(self):
        import tempfile
        with tempfile.TemporaryDirectory() as directory:
            for name, prefix in (("raftnode", "graftd node: "), ("vizor", "graftd vizor: ")):
                connection = os.path.join(directory, name)
                os.symlink(os.path.abspath(graftd()), connection)
                run = subprocess.run([connection, "-no-such-flag"], capture_output=True, text=True,
                                     timeout=10)
                self.assertEqual(run.returncode, 2, run.stderr)
                self.assertTrue(run.stderr.startswith(prefix), run.stderr)

    def test_the_version_is_printed(self):
        run = run_graftd("--version")
        self.assertRegex(run.stdout.decode(), r"^graftd \d+\.\d+\.\d+\n")

    def test_the_version_lists_the_linked_libraries_as_text_and_as_json(self):
        version = json.loads(run_graftd("version", "-o", "json").stdout)
        lines = ["{name} {version} ({linkage})".format(**library) for library in version["libraries"]]
        self.assertEqual(run_graftd("version").stdout.decode().splitlines(),
                         ["graftd " + version["version"], *lines])
        for name in ("OpenSSL", "nghttp2", "SQLite", "zlib", "protobuf", "Boost", "xxHash"):
            self.assertRegex("\n".join(lines), rf"(?m)^{name} \d+\.\d+")
        self.assertEqual({library["name"] for library in version["libraries"] if library["linkage"] == "dynamic"},
                         {"OpenSSL", "nghttp2", "SQLite", "libxcrypt", "fmt"})
