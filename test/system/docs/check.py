"""Checks README.md, the other top-level Markdown files and docs/ against the program.

Usage: PYTHONPATH=test python3 -m system.docs.check [--graftd PATH] [--root DIR] [links | flags | commands] [PAGE...]
  links      every link, #anchor and mentioned page exists, and every page is reachable from the README
  flags      every documented flag exists, and the generated flag reference is up to date
  commands   every ```shell block runs successfully; pages.py describes the directives
By default all three checks run. Each finding is printed as "PAGE:LINE: problem; how to fix it".
The exit code is 1 if there is a finding, and 77 if this machine cannot run `commands`.
pages_test.py runs the same checks under pytest.
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from unittest import SkipTest

from system.docs import flags, links
from system.docs.pages import Finding, all_pages
from harness import REPOSITORY, graftd

CHECKS = ("links", "flags", "commands")
PAGE_TIMEOUT_S = 300
EXIT_SKIPPED = 77


def sandbox_command():
    """Returns a command prefix that runs a program in new namespaces, or None if that is not permitted."""
    unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
    for command in (unshare, [*unshare, "--user", "--map-root-user"]):
        try:
            probe = subprocess.run([*command, "mount", "-o", "remount,bind,ro", "/"],
                                   capture_output=True, check=False)
            if probe.returncode == 0:
                return command
        except OSError:
            return None
    return None


def run_page(command, root, program, page):
    """Runs the shell blocks of one page under the `command` prefix and returns the Findings.

    Raises SkipTest if there is no finding, but this machine cannot set up one of the page's situations.
    """
    with tempfile.TemporaryDirectory(prefix="graftd-docs-") as directory:
        result = subprocess.run(
            [*command, sys.executable, "-m", "system.docs.shells", "--root", root,
             "--graftd", program, "--directory", directory, page.path], cwd=REPOSITORY / "test", capture_output=True,
            text=True, stdin=subprocess.DEVNULL, timeout=PAGE_TIMEOUT_S, check=False)
    if result.returncode == EXIT_SKIPPED and not result.stdout:
        raise SkipTest(result.stderr)
    if result.returncode not in (0, EXIT_SKIPPED):
        return [Finding(f"{page.path}:1: its blocks could not be run: {result.stderr.strip()}")]
    print(result.stderr, end="")
    # Indented lines are the output of a block and belong to the preceding finding.
    return [Finding(text) for text in re.split(r"\n(?! )", result.stdout.rstrip()) if text]


def has_commands(page):
    return any(block.language == "shell" and block.directive_argument("excerpt") is None for block in page.blocks)


def run_commands(options, pages):
    """Runs the shell blocks of the pages. Returns the Findings, and the reasons why pages were skipped."""
    command = sandbox_command()
    if command is None:
        return [], ["SKIPPED: `unshare` cannot create namespaces here; run this as root, or allow user namespaces"]
    found, skipped = [], []
    for page in filter(has_commands, pages):
        try:
            found += run_page(command, options.root, options.graftd, page)
        except SkipTest as reason:
            skipped.append(str(reason))
    return found, skipped


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--graftd", default=graftd())
    parser.add_argument("--root", default=REPOSITORY)
    parser.add_argument("words", nargs="*")
    options = parser.parse_args()
    options.root = os.path.abspath(options.root)
    options.graftd = os.path.abspath(options.graftd)
    checks = [word for word in options.words if word in CHECKS] or CHECKS
    names = [word for word in options.words if word not in CHECKS]
    if not os.access(options.graftd, os.X_OK) and checks != ["links"]:
        print(f"docs: {options.graftd} is not an executable file; build it, or pass its path with --graftd")
        return 2
    pages = all_pages(options.root)
    chosen = [page for page in pages if not names or any(name in page.path for name in names)]
    found, skipped = [], []
    if "links" in checks:
        found += links.findings(options.root, pages)
    if "flags" in checks:
        found += flags.findings(options.root, pages, options.graftd)
    if "commands" in checks:
        command_findings, skipped = run_commands(options, chosen)
        found += command_findings
    for line in [*found, *skipped]:
        print(line)
    print(f"docs: {', '.join(checks)} of {len(chosen)} pages: {len(found)} finding(s)")
    return 1 if found else EXIT_SKIPPED if skipped else 0


if __name__ == "__main__":
    sys.exit(main())
