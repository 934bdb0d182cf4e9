"""Checks the structure of the documentation: links, images, reachability and code block directives.

Each check_* function yields Findings.
"""

import os
import re

from system.docs.pages import Finding, tracked_files

README_LINES_MAX = 200
IMAGE_BYTES_MAX = 200_000
ANIMATION_BYTES_MAX = 1_000_000
DOCS_PATH = re.compile(r"(?<!\]\()(?<![\w/.-])(docs/[\w/.-]+\.(?:md|png))\b")
IMAGE_SUFFIXES = (".png", ".jpg", ".svg", ".webp", ".gif")
TEXT_SUFFIXES = (".cpp", ".hpp", ".py", ".sh", ".js", ".mjs", ".txt", ".md", ".yaml", ".service")
RUN_OPTIONS = {"cluster", "given", "on", "server", "once", "confirm", "errors", "eth0", "needs", "exit", "repeat"}


def check_links(root, pages):
    """Checks that the file and #anchor of every link exist. External links are not checked."""
    by_path = {page.path: page for page in pages}
    for page in pages:
        for line, target in page.links:
            if re.match(r"[a-z]+:", target):
                continue
            path, _, anchor = target.partition("#")
            file = os.path.normpath(os.path.join(os.path.dirname(page.path), path)) \
                if path else page.path
            where = f"{page.path}:{line}"
            if not os.path.exists(os.path.join(root, file)):
                yield Finding(f"{where}: ({target}) is a broken link: there is no {file}")
            elif anchor and file in by_path and anchor not in by_path[file].anchors:
                anchors_text = ", ".join(f"#{name}" for name in sorted(by_path[file].anchors))
                yield Finding(f"{where}: ({target}) is a broken link: {file} has {anchors_text}")


def check_mentioned_paths(root):
    """Checks that every docs/... path in a source file, script or page exists."""
    for name in tracked_files(root):
        if not name.endswith(TEXT_SUFFIXES) or name.startswith("test/system/docs/"):
            continue
        with open(os.path.join(root, name), encoding="utf-8", errors="replace") as file:
            for number, line in enumerate(file, 1):
                for mentioned in DOCS_PATH.findall(line):
                    if not os.path.exists(os.path.join(root, mentioned)):
                        yield Finding(f"{name}:{number}: there is no page {mentioned}")


def check_reachable(pages):
    """Checks that every page is reachable from the README by following links."""
    by_path = {page.path: page for page in pages}
    reached, pending = set(), ["README.md"]
    while pending:
        path = pending.pop()
        if path in reached or path not in by_path:
            continue
        reached.add(path)
        pending += [os.path.normpath(os.path.join(os.path.dirname(path), target.partition("#")[0]))
                    for _, target in by_path[path].links if not re.match(r"[a-z]+:|#", target)]
    for path in sorted(set(by_path) - reached):
        yield Finding(f"{path}:1: this page is not reachable from README.md; link to it from a "
                      "related page")


def check_blocks(pages):
    """Checks the language and directive of every code block, so that no command escapes being run."""
    for page in pages:
        for block in page.blocks:
            where = f"{page.path}:{block.line}"
            if not block.language:
                yield Finding(f"{where}: this block has no language; use ```shell for commands, ```text")
            if block.directive_argument("excerpt") == "":
                yield Finding(f"{where}: give the reason why this block is not run: <!-- excerpt: why -->")
            for option in set(block.run_options()) - RUN_OPTIONS:
                yield Finding(f"{where}: \"run: {option}\" is unknown; the options are "
                              f"{', '.join(sorted(RUN_OPTIONS))}")
            if block.language != "shell" and re.search(r"^(\$ |graftd )", block.text, re.M) \
                    and block.directive_argument("prints") is None and block.directive_argument("excerpt") is None:
                yield Finding(f"{where}: this block contains commands; mark it as ```shell")


def check_readme(pages):
    for page in pages:
        if page.path == "README.md" and page.length > README_LINES_MAX:
            yield Finding(f"README.md:{page.length}: {page.length} lines; the limit is "
                          f"{README_LINES_MAX}, so move some text to docs/")


def check_image_sizes(root, pages):
    """Checks that no image is too large to load quickly."""
    shown = {(os.path.normpath(os.path.join(os.path.dirname(page.path), target)),
              f"{page.path}:{line}")
             for page in pages for line, target in page.links if target.endswith(IMAGE_SUFFIXES)}
    for path, where in sorted(shown):
        file = os.path.join(root, path)
        size = os.path.getsize(file) if os.path.exists(file) else 0
        limit = ANIMATION_BYTES_MAX if path.endswith(".gif") else IMAGE_BYTES_MAX
        if size > limit:
            yield Finding(f"{where}: {path} has {size:,} bytes; the limit is {limit:,}, "
                          "so compress it, as scripts/dev/screenshots.sh does")


def findings(root, pages):
    """Runs all checks of this module and returns their Findings."""
    return [*check_links(root, pages), *check_image_sizes(root, pages), *check_mentioned_paths(root),
            *check_reachable(pages), *check_blocks(pages), *check_readme(pages)]
