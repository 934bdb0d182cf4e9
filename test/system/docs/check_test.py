"""Tests check.py: injects one mistake at a time into a small documentation tree and expects one finding."""

import os
import subprocess
import sys
import tempfile
import textwrap
import unittest

import pytest

from harness import REPOSITORY

pytestmark = pytest.mark.without_graftd

PROGRAM = """#!/usr/bin/env bash
case "$*" in
  --help) printf '  node   a member\\n' ;;
  'node --help' | 'node -hidden=1 --help')
    printf 'Usage: graftd node\\n\\n  -id ...    name of it\\n  -quiet     say less\\n'
    printf '  -bytes-max N\\n             largest value (default\\n             2048, 2 KiB)\\n' ;;
  *) echo "$@" ;;
esac
"""
README = """# Small

See [settings](docs/reference/configuration.md#all-of-them), and run `graftd node -id a`.

```shell
export PATH=$PWD/build/release:$PATH WORD=word
```
```shell
echo "$WORD" and more
graftd node -id a | cat
```
<!-- prints -->
```text
word...
...
```
"""
SETTINGS = """# Settings

## All of them

`-id` names it, `-quiet` makes it quiet, and `-bytes-max` is a [limit](limits.md).
"""
LIMITS = """# Limits

| Limit | Default | Flag | When it is reached |
|---|---|---|---|
| Value size | 2 KiB | `-bytes-max`, up to 1 MiB | The write is rejected. |
| Connections | 16 | fixed | New ones are closed. |
"""


class DocumentationChecks(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.TemporaryDirectory()
        self.addCleanup(self.directory.cleanup)
        self.write("README.md", README)
        self.write("docs/reference/configuration.md", SETTINGS)
        self.write("docs/reference/limits.md", LIMITS)
        self.write("graftd", PROGRAM)
        os.chmod(os.path.join(self.directory.name, "graftd"), 0o755)

    def write(self, name, text):
        path = os.path.join(self.directory.name, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)

    def run_checks(self, *checks):
        result = subprocess.run(
            [sys.executable, "-m", "system.docs.check", "--root", self.directory.name, "--graftd",
             os.path.join(self.directory.name, "graftd"), *checks], cwd=REPOSITORY / "test",
            capture_output=True, text=True, check=False, timeout=60)
        if result.returncode == 77:
            self.skipTest(result.stdout)
        return result.returncode, result.stdout + result.stderr

    def expect(self, finding, *checks):
        """Runs the checks and asserts that they report exactly one finding, which contains `finding`."""
        code, output = self.run_checks(*checks)
        self.assertEqual(code, 1, output)
        self.assertIn(finding, output)
        self.assertIn(" 1 finding(s)", output)

    def append_block(self, text, directive=""):
        """Appends a shell block to the README and returns its location as "README.md:LINE"."""
        self.write("README.md", README + f"\n{directive}\n```shell\n{text}\n```\n")
        return f"README.md:{README.count(chr(10)) + 3}"

    def test_correct_documentation_has_no_findings(self):
        code, output = self.run_checks()
        self.assertEqual(code, 0, output)

    def test_reports_a_link_to_a_missing_file(self):
        self.write("README.md", README + "[x](docs/none.md)\n")
        self.expect("there is no docs/none.md", "links")

    def test_reports_a_link_to_a_missing_heading(self):
        self.write("README.md", README + "[x](docs/reference/configuration.md#none)\n")
        self.expect("docs/reference/configuration.md has #all-of-them, #settings", "links")

    def test_reports_a_missing_image(self):
        self.write("README.md", README + '<source media="(x: y)"\n  srcset="none.png">\n')
        self.expect("there is no none.png", "links")

    def test_reports_an_oversized_image(self):
        self.write("docs/large.png", "x" * 200_001)
        self.write("README.md", README + '<img alt="x" src="docs/large.png">\n')
        self.expect("docs/large.png has 200,001 bytes; the limit is 200,000", "links")

    def test_reports_a_script_that_mentions_a_missing_page(self):
        self.write("a.sh", "# see docs/old.md\n")
        self.expect("a.sh:1: there is no page docs/old.md", "links")

    def test_reports_an_unreachable_page(self):
        self.write("docs/lost.md", "# Lost\n")
        self.expect("docs/lost.md:1: this page is not reachable", "links")

    def test_reports_a_readme_that_is_too_long(self):
        self.write("README.md", README + "\n" * 200)
        self.expect("the limit is 200", "links")

    def test_reports_commands_in_a_text_block(self):
        self.write("README.md", README + "\n```text\ngraftd node -id a\n```\n")
        self.expect("this block contains commands", "links")

    def test_reports_an_unknown_run_option(self):
        where = self.append_block("true", "<!-- run: never -->")
        self.expect(f'{where}: "run: never" is unknown', "links")

    def test_reports_an_unknown_flag(self):
        self.write("README.md", README + "`graftd node -idd a`\n")
        self.expect("graftd node has no flag -idd", "flags")

    def test_reports_an_unknown_flag_without_a_command(self):
        self.write("README.md", README + "Say `-idd`.\n")
        self.expect("graftd has no flag -idd", "flags")

    def test_reports_an_unknown_flag_on_a_continuation_line(self):
        self.append_block("true | graftd node -id a \\\n    -idd b >/dev/null")
        self.expect("graftd node has no flag -idd", "flags")

    def test_allows_a_hidden_flag_only_on_the_reference_page(self):
        self.write("docs/reference/configuration.md", SETTINGS + "Avoid `-hidden`.\n")
        self.write("README.md", README + "Say `-hidden`.\n")
        self.expect("graftd has no flag -hidden", "flags")

    def test_reports_an_outdated_flag_reference(self):
        self.write("docs/reference/flags.md", "# Flags\n")
        self.expect("docs/reference/flags.md:1: the flags have changed", "flags")

    def test_reports_a_limit_whose_default_differs_from_the_help(self):
        self.write("docs/reference/limits.md", LIMITS.replace("2 KiB", "2,000"))
        self.expect("docs/reference/limits.md:5: the default of -bytes-max is 2,000 here, but 2048 "
                    "in `graftd node --help`", "flags")

    def test_reports_a_limit_that_is_missing_from_the_table(self):
        self.write("docs/reference/limits.md", LIMITS.replace("`-bytes-max`", "fixed"))
        self.expect("the table has no row for -bytes-max (default 2048)", "flags")

    def test_reports_a_block_that_fails(self):
        where = self.append_block("true\nls /nowhere\ntrue")
        self.expect(f"{where}: this block exited with 2, expected 0", "commands")

    def test_reports_a_block_that_succeeds_but_should_fail(self):
        where = self.append_block("true", "<!-- run: exit 1 -->")
        self.expect(f"{where}: this block exited with 0, expected 1", "commands")

    def test_reports_unexpected_output(self):
        self.write("README.md", README.replace("word...\n", "sword...\n"))
        self.expect("does not match the expected output", "commands")

    def test_blocks_can_be_indented_in_a_list(self):
        step = "```shell\ncat <<END\na\n  b\nEND\n```\n<!-- prints -->\n```text\na\n  b\n```\n"
        self.write("README.md", README + "\n1. Step\n\n" + textwrap.indent(step, "    "))
        code, output = self.run_checks("commands")
        self.assertEqual(code, 0, output)

    def test_expected_output_includes_stderr_only_on_request(self):
        blocks = "```shell\necho a >&2\necho b\nfalse\n```\n<!-- prints -->\n```text\na\nb\n```\n"
        self.write("README.md", README + "\n<!-- run: errors, exit 1 -->\n" + blocks)
        code, output = self.run_checks("links", "commands")
        self.assertEqual(code, 0, output)
        self.write("README.md", README + "\n<!-- run: exit 1 -->\n" + blocks)
        self.expect("does not match the expected output", "commands")

    def test_a_block_is_repeated_only_on_request(self):
        third_try = 'echo >>tries; [ "$(wc -l <tries)" = 3 ]'
        self.append_block(third_try, "<!-- run: repeat -->")
        code, output = self.run_checks("links", "commands")
        self.assertEqual(code, 0, output)
        self.append_block(third_try)
        self.expect("this block exited with 1", "commands")

    def test_reports_a_server_that_exits(self):
        where = self.append_block("echo no; exit 3", "<!-- run: server 127.0.0.1:1/ -->")
        self.expect(f"{where}: this server exited early with 3; output:\n    no", "commands")

    def test_reports_a_situation_that_cannot_be_set_up_and_omits_its_blocks(self):
        where = self.append_block("false", "<!-- run: given nothing -->")
        code, output = self.run_checks("commands")
        self.assertEqual(code, 1, output)
        self.assertIn(f"{where}: given nothing: this block exited with 127", output)
        self.assertIn(" 1 finding(s)", output)

    def test_a_block_runs_on_each_machine_that_it_names(self):
        self.append_block('touch /etc/$HOSTNAME; ls /etc/kv? >>seen\n```\n```shell\ncat seen\n```\n'
                          '<!-- prints -->\n```text\n/etc/kv2\n/etc/kv1', "<!-- run: given machines, on kv2 kv1 -->")
        code, output = self.run_checks("links", "commands")
        self.assertEqual(code, 0, output)

    def test_a_block_cannot_modify_the_host(self):
        self.append_block("touch /usr/graftd-was-here")
        self.expect("Read-only file system", "commands")
        self.assertFalse(os.path.exists("/usr/graftd-was-here"))

    def test_an_excerpt_is_not_run(self):
        self.append_block("false", "<!-- excerpt: it is false -->")
        code, output = self.run_checks("commands")
        self.assertEqual(code, 0, output)
