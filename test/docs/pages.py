"""The documents as the tests read them: blocks with their marks, links, headings, code in lines.

A mark is an HTML comment in the line above a block, which nobody sees who reads the page:
  <!-- run: cluster -->               needs the three nodes and the page of the README
  <!-- run: server HOST:PORT/PATH --> does not end; goes on once that address answers with 2xx
  <!-- run: once HOST:PORT/PATH -->   the same, and is ended by Ctrl-C before the next one
  <!-- run: card -->                  needs a network card eth0 of its own
  <!-- run: needs PROGRAM -->         is skipped if PROGRAM is not installed
  <!-- run: exit N -->                ends with N; several are put together with commas
  <!-- excerpt: WHY -->               is not run, because...
  <!-- prints -->                     above a block of text: what the block before prints; a line
                                      "..." stands for any lines, "..." in one for any characters
"""

import os
import re
import subprocess

REPOSITORY = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
MARK = re.compile(r"<!-- *(run|excerpt|prints)\b:? *(.*?) *-->$")
FENCE = re.compile(r" *(```+)(.*)$")
HEADING = re.compile(r"#{1,6} +(.*)$")
CODE = re.compile(r"(`+)(.+?)\1(?!`)")
LINK = re.compile(r"\[[^][]*(?:\[[^][]*\][^][]*)*\]\(([^()\s]+)\)|"
                  r"<(?:img|source)\b[^>]*? src(?:set)?=\"([^\"]+)\"")


class Finding(str):
    """One line: PAGE:LINE: what is wrong and what to do."""


class Block:
    def __init__(self, line, language, mark):
        self.line = line
        self.language = language
        self.mark = mark  # (kind, words), or nothing
        self.lines = []

    @property
    def text(self):
        return "\n".join(self.lines)

    def marked(self, kind):
        """The words of that mark; nothing when there is another or none."""
        return self.mark[1] if self.mark and self.mark[0] == kind else None

    def orders(self):
        """What `run:` asks for: {"cluster": "", "exit": "1"}."""
        words = [order.strip().split(" ", 1) for order in (self.marked("run") or "").split(",")]
        return {word[0]: word[1] if len(word) > 1 else "" for word in words if word[0]}


class Page:
    def __init__(self, root, path):
        self.path = path
        self.blocks = []
        self.links = []  # (line, target)
        self.codes = []  # (line, text) of `code` in a line
        self.anchors = set()
        self.read(os.path.join(root, path))

    def read(self, file):
        with open(file, encoding="utf-8") as text:
            lines = text.read().splitlines()
        self.length = len(lines)
        fence, paragraph = "", []
        for number, line in enumerate(lines, 1):
            match = FENCE.match(line)
            if fence:
                if match and match[1] == fence and not match[2].strip():
                    fence = ""
                else:
                    self.blocks[-1].lines.append(line)
            elif match:
                fence = match[1]
                mark = MARK.match(lines[number - 2].strip()) if number > 1 else None
                self.blocks.append(Block(number, match[2].strip(), mark and mark.groups()))
            elif line.strip():
                paragraph.append((number, line))
                continue
            self.read_paragraph(paragraph)
            paragraph = []
        self.read_paragraph(paragraph)

    def read_paragraph(self, lines):
        """Code and links may go over the end of a line."""
        if not lines:
            return
        text = "\n".join(line for _, line in lines)

        def line_of(match):
            return lines[0][0] + text.count("\n", 0, match.start())

        for match in CODE.finditer(text):
            self.codes.append((line_of(match), " ".join(match[2].split())))
        # Spaces instead, so that the lines can still be counted.
        without_code = CODE.sub(lambda match: re.sub(r"[^\n]", "c", match[0]), text)
        for match in LINK.finditer(without_code):
            self.links.append((line_of(match), match[1] or match[2]))
        for _, line in lines:
            if match := HEADING.match(line):
                self.add_anchor(match[1])

    def add_anchor(self, heading):
        """As GitHub makes it of a heading."""
        text = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", heading).replace("`", "").strip().lower()
        anchor = re.sub(r"[^\w\- ]", "", text).replace(" ", "-")
        chosen, number = anchor, 0
        while chosen in self.anchors:
            number += 1
            chosen = f"{anchor}-{number}"
        self.anchors.add(chosen)


def tracked_files(root):
    """With new ones that are not ignored; outside of a repository, all."""
    listed = subprocess.run(["git", "-C", root, "ls-files", "--cached", "--others",
                             "--exclude-standard"], capture_output=True, text=True, check=False)
    top = subprocess.run(["git", "-C", root, "rev-parse", "--show-toplevel"],
                         capture_output=True, text=True, check=False).stdout.strip()
    if listed.returncode == 0 and top and os.path.samefile(top, root):
        names = listed.stdout.splitlines()
    else:
        names = [os.path.relpath(os.path.join(folder, name), root)
                 for folder, _, files in os.walk(root) for name in files]
    return sorted(name for name in set(names) if os.path.isfile(os.path.join(root, name)))


def all_pages(root=REPOSITORY):
    """README.md and what else lies beside it, and all of docs/."""
    return [Page(root, name) for name in tracked_files(root)
            if name.endswith(".md") and ("/" not in name or name.startswith("docs/"))]
