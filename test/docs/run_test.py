#!/usr/bin/env python3
"""Plants one mistake at a time in a small tree of documents and expects exactly its finding."""

import os
import subprocess
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))

PROGRAM = """#!/usr/bin/env bash
case "$*" in
  --help) printf '  node   a member\\n' ;;
  'node --help') printf 'Usage: graftd node\\n\\n  -id ...    name of it\\n  -quiet     say less\\n'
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


class Documents(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)
        self.write("README.md", README)
        self.write("docs/reference/configuration.md", SETTINGS)
        self.write("docs/reference/limits.md", LIMITS)
        self.write("graftd", PROGRAM)
        os.chmod(os.path.join(self.folder.name, "graftd"), 0o755)

    def write(self, name, text):
        path = os.path.join(self.folder.name, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)

    def run_on_it(self, *parts):
        result = subprocess.run(
            [sys.executable, os.path.join(HERE, "run.py"), "--root", self.folder.name, "--graftd",
             os.path.join(self.folder.name, "graftd"), *parts],
            capture_output=True, text=True, check=False, timeout=60)
        if result.returncode == 77:
            self.skipTest(result.stdout)
        return result.returncode, result.stdout + result.stderr

    def expect(self, finding, *parts):
        code, said = self.run_on_it(*parts)
        self.assertEqual(code, 1, said)
        self.assertIn(finding, said)
        self.assertIn(" 1 finding(s)", said)

    def block(self, text, mark=""):
        """One more at the end of the README, whose length is known."""
        self.write("README.md", README + f"\n{mark}\n```shell\n{text}\n```\n")
        return f"README.md:{README.count(chr(10)) + 3}"

    def test_nothing_is_wrong(self):
        code, said = self.run_on_it()
        self.assertEqual(code, 0, said)

    def test_a_link_to_no_file(self):
        self.write("README.md", README + "[x](docs/none.md)\n")
        self.expect("there is no docs/none.md", "links")

    def test_a_link_to_no_heading(self):
        self.write("README.md", README + "[x](docs/reference/configuration.md#none)\n")
        self.expect("docs/reference/configuration.md has #all-of-them, #settings", "links")

    def test_a_picture_that_is_not_there(self):
        self.write("README.md", README + '<source media="(x: y)"\n  srcset="none.png">\n')
        self.expect("there is no none.png", "links")

    def test_a_picture_that_is_too_large(self):
        self.write("docs/large.png", "x" * 200_001)
        self.write("README.md", README + '<img alt="x" src="docs/large.png">\n')
        self.expect("docs/large.png has 200,001 bytes; 200,000 are the limit", "links")

    def test_a_script_names_a_page_that_moved(self):
        self.write("a.sh", "# see docs/old.md\n")
        self.expect("a.sh:1: there is no page docs/old.md", "links")

    def test_a_page_that_nobody_finds(self):
        self.write("docs/lost.md", "# Lost\n")
        self.expect("docs/lost.md:1: no link leads here", "links")

    def test_a_long_readme(self):
        self.write("README.md", README + "\n" * 200)
        self.expect("200 are the limit", "links")

    def test_commands_that_hide_in_a_block_of_text(self):
        self.write("README.md", README + "\n```text\ngraftd node -id a\n```\n")
        self.expect("these are commands", "links")

    def test_an_unknown_mark(self):
        where = self.block("true", "<!-- run: never -->")
        self.expect(f'{where}: "run: never" is unknown', "links")

    def test_an_unknown_flag(self):
        self.write("README.md", README + "`graftd node -idd a`\n")
        self.expect("graftd node has no flag -idd", "flags")

    def test_an_unknown_flag_alone(self):
        self.write("README.md", README + "Say `-idd`.\n")
        self.expect("graftd has no flag -idd", "flags")

    def test_an_unknown_flag_in_a_block_over_two_lines(self):
        self.block("true | graftd node -id a \\\n    -idd b >/dev/null")
        self.expect("graftd node has no flag -idd", "flags")

    def test_a_flag_that_no_page_explains(self):
        self.write("docs/reference/configuration.md", SETTINGS.replace("`-quiet`", "something"))
        self.expect("`graftd node` has -quiet, and this page does not tell of it; its help says: "
                    "say less", "flags")

    def test_a_limit_whose_default_differs_from_the_help(self):
        self.write("docs/reference/limits.md", LIMITS.replace("2 KiB", "2,000"))
        self.expect("docs/reference/limits.md:5: the default of -bytes-max is 2,000 here, but 2048 "
                    "in `graftd node --help`", "flags")

    def test_a_limit_that_is_missing_from_the_table(self):
        self.write("docs/reference/limits.md", LIMITS.replace("`-bytes-max`", "fixed"))
        self.expect("the table has no row for -bytes-max (default 2048)", "flags")

    def test_a_block_that_fails(self):
        where = self.block("true\nls /nowhere\ntrue")
        self.expect(f"{where}: this block ends with 2, not with 0", "commands")

    def test_a_block_that_ought_to_fail(self):
        where = self.block("true", "<!-- run: exit 1 -->")
        self.expect(f"{where}: this block ends with 0, not with 1", "commands")

    def test_a_block_that_prints_something_else(self):
        self.write("README.md", README.replace("word...\n", "sword...\n"))
        self.expect("does not print what line", "commands")

    def test_a_server_that_ends(self):
        where = self.block("echo no; exit 3", "<!-- run: server 127.0.0.1:1/ -->")
        self.expect(f"{where}: this has to go on, but ended with 3; it said:\n    no", "commands")

    def test_a_block_that_changes_the_machine(self):
        self.block("touch /usr/graftd-was-here")
        self.expect("Read-only file system", "commands")
        self.assertFalse(os.path.exists("/usr/graftd-was-here"))

    def test_an_excerpt_is_not_run(self):
        self.block("false", "<!-- excerpt: it is false -->")
        code, said = self.run_on_it("commands")
        self.assertEqual(code, 0, said)


if __name__ == "__main__":
    unittest.main()
