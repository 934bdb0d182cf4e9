#!/usr/bin/env python3
"""Checks that only the scenarios can select other rules for Raft than those of core/raft/rules.hpp.

Usage: check-rules.py DIRECTORY
Prints one line per finding, in the form FILE:LINE: MESSAGE. lint.sh runs this.
"""

import pathlib
import re
import sys

FOLDERS = ("core", "store", "net", "viz", "cmd", "test")
OWNERS = ("core/raft/rules.hpp", "viz/raft/scenarios/")
DEFAULT = ("core/raft/options.hpp", "const Rules* rules = &paper_rules;")
# Other rules need a subclass of Rules, and an assignment to Options::rules. Other structs have a field `rules` too,
# but none of them is a pointer.
SELECTION = re.compile(r"\bRules\b|\bpaper_rules\b|\bscenarios::Omissions\b|[\w)\]](\.|->)rules\s*=(?!=)"
                       r"|\.rules\s*(=\s*|\{)&|(\.|->)lose_vote\b")
STRING_OR_COMMENT = re.compile(r'"([^"\\]|\\.)*"|//.*')


def check(root: pathlib.Path, path: pathlib.Path) -> None:
    name = path.relative_to(root).as_posix()
    if name.startswith(OWNERS):
        return
    for number, line in enumerate(path.read_text("utf-8", "replace").split("\n"), 1):
        if SELECTION.search(line) and SELECTION.search(STRING_OR_COMMENT.sub("", line)):
            if (name, line.strip()) != DEFAULT:
                print(f"{name}:{number}: only viz/raft/scenarios may select other rules for Raft")


def main() -> None:
    root = pathlib.Path(sys.argv[1])
    for folder in FOLDERS:
        for path in sorted((root / folder).rglob("*.[ch]pp")):
            check(root, path)


if __name__ == "__main__":
    main()
