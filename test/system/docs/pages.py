"""Parses the Markdown pages into code blocks, links, heading anchors and inline code spans.

A directive is an HTML comment on the line above a code block. It controls how shells.py runs the block:
  <!-- run: cluster -->               start the tutorial's three nodes and web UI first
  <!-- run: given SITUATION -->       first set up new machines with this trouble; see machines/situations.sh
  <!-- run: on MACHINE... -->         run the block on each of these machines in turn
  <!-- run: server HOST:PORT/PATH --> the block keeps running; continue when that URL responds with 2xx. Of servers
                                      that wait for each other, the last has all URLs and the others none
  <!-- run: once HOST:PORT/PATH -->   like server, but stop the block with Ctrl-C before the next one
  <!-- run: eth0 -->                  create a network interface eth0 first
  <!-- run: needs PROGRAM -->         skip the block if PROGRAM is not installed
  <!-- run: exit N -->                the block must exit with code N
  <!-- run: confirm -->               answer "y" to the question that the block asks
  <!-- run: errors -->                the expected output includes stderr, in the order of writing
  <!-- run: repeat -->                repeat the block until its exit code and output are as expected
  <!-- excerpt: WHY -->               do not run the block, for the reason given
  <!-- prints -->                     this text block is the expected output of the previous block; a
                                      line "..." matches any lines, "..." within a line any characters
Several run options can be combined with commas.
"""

import os
import re
import subprocess

from harness import REPOSITORY

DIRECTIVE = re.compile(r"<!-- *(run|excerpt|prints)\b:? *(.*?) *-->$")
FENCE = re.compile(r" *(```+)(.*)$")
HEADING = re.compile(r"#{1,6} +(.*)$")
CODE = re.compile(r"(`+)(.+?)\1(?!`)")
LINK = re.compile(r"\[[^][]*(?:\[[^][]*\][^][]*)*\]\(([^()\s]+)\)|"
                  r"<(?:img|source)\b[^>]*? src(?:set)?=\"([^\"]+)\"")


class Finding(str):
    """A problem in the documentation, formatted as "PAGE:LINE: problem; how to fix it"."""


class Block:
    """A fenced code block. `line` is the line number of its opening fence, whose indentation `lines` omit."""

    def __init__(self, line, language, directive):
        self.line = line
        self.language = language
        self.directive = directive  # (kind, argument), or None
        self.lines = []

    @property
    def text(self):
        return "\n".join(self.lines)

    def directive_argument(self, kind):
        """Returns the text after the directive `kind`, or None if the block has no such directive."""
        return self.directive[1] if self.directive and self.directive[0] == kind else None

    def run_options(self):
        """Returns the options of the `run:` directive, such as {"cluster": "", "exit": "1"}."""
        options = [option.strip().split(" ", 1) for option in (self.directive_argument("run") or "").split(",")]
        return {parts[0]: parts[1] if len(parts) > 1 else "" for parts in options if parts[0]}


class Page:
    """A parsed Markdown file. `path` is relative to the repository root."""

    def __init__(self, root, path):
        self.path = path
        self.blocks = []
        self.links = []  # (line, target)
        self.code_spans = []  # (line, text) of each `inline code` span
        self.anchors = set()
        self.parse(os.path.join(root, path))

    def parse(self, file):
        with open(file, encoding="utf-8") as text:
            lines = text.read().splitlines()
        self.length = len(lines)
        fence, indentation, paragraph = "", "", []
        for number, line in enumerate(lines, 1):
            match = FENCE.match(line)
            if fence:
                if match and match[1] == fence and not match[2].strip():
                    fence = ""
                else:
                    self.blocks[-1].lines.append(line.removeprefix(indentation))
            elif match:
                fence, indentation = match[1], line[:match.start(1)]
                directive = DIRECTIVE.match(lines[number - 2].strip()) if number > 1 else None
                self.blocks.append(Block(number, match[2].strip(), directive and directive.groups()))
            elif line.strip():
                paragraph.append((number, line))
                continue
            self.parse_paragraph(paragraph)
            paragraph = []
        self.parse_paragraph(paragraph)

    def parse_paragraph(self, lines):
        """Parses [(line number, text)] as a unit, because code spans and links can span lines."""
        if not lines:
            return
        text = "\n".join(line for _, line in lines)

        def line_of(match):
            return lines[0][0] + text.count("\n", 0, match.start())

        for match in CODE.finditer(text):
            self.code_spans.append((line_of(match), " ".join(match[2].split())))
        # Mask the code spans but keep their newlines, so that line numbers stay correct.
        without_code = CODE.sub(lambda match: re.sub(r"[^\n]", "c", match[0]), text)
        for match in LINK.finditer(without_code):
            self.links.append((line_of(match), match[1] or match[2]))
        for _, line in lines:
            if match := HEADING.match(line):
                self.add_anchor(match[1])

    def add_anchor(self, heading):
        """Records the anchor that GitHub generates for the heading."""
        text = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", heading).replace("`", "").strip().lower()
        anchor = re.sub(r"[^\w\- ]", "", text).replace(" ", "-")
        chosen, number = anchor, 0
        while chosen in self.anchors:
            number += 1
            chosen = f"{anchor}-{number}"
        self.anchors.add(chosen)


def tracked_files(root):
    """Returns the tracked and the unignored new files, or all files if `root` is not a repository."""
    listed = subprocess.run(["git", "-C", root, "ls-files", "--cached", "--others",
                             "--exclude-standard"], capture_output=True, text=True, check=False)
    top = subprocess.run(["git", "-C", root, "rev-parse", "--show-toplevel"],
                         capture_output=True, text=True, check=False).stdout.strip()
    if listed.returncode == 0 and top and os.path.samefile(top, root):
        names = listed.stdout.splitlines()
    else:
        names = [os.path.relpath(os.path.join(directory, name), root)
                 for directory, _, files in os.walk(root) for name in files]
    return sorted(name for name in set(names) if os.path.isfile(os.path.join(root, name)))


def all_pages(root=REPOSITORY):
    """Returns a Page for each Markdown file in `root` itself and under docs/."""
    return [Page(root, name) for name in tracked_files(root)
            if name.endswith(".md") and ("/" not in name or name.startswith("docs/"))]
