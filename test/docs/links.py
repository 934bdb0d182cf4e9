"""Every link leads somewhere, every page can be found, every block can be judged."""

import os
import re

from pages import Finding, tracked_files

README_LINES_MAX = 200
PICTURE_BYTES_MAX = 200_000
NAMED_PAGE = re.compile(r"(?<!\]\()(?<![\w/.-])(docs/[\w/.-]+\.(?:md|png))\b")
PICTURES = (".png", ".jpg", ".svg", ".webp", ".gif")
TEXTS = (".cpp", ".hpp", ".py", ".sh", ".js", ".mjs", ".txt", ".md", ".yaml", ".service")
RUN_ORDERS = {"cluster", "server", "once", "card", "needs", "exit"}


def check_links(root, pages):
    """Files and #anchors of [text](target); nobody asks other sites."""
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
                yield Finding(f"{where}: ({target}) leads nowhere: there is no {file}")
            elif anchor and file in by_path and anchor not in by_path[file].anchors:
                near = ", ".join(f"#{name}" for name in sorted(by_path[file].anchors))
                yield Finding(f"{where}: ({target}) leads nowhere: {file} has {near}")


def check_names(root):
    """Pages that comments and scripts name: docs/x.md."""
    for name in tracked_files(root):
        if not name.endswith(TEXTS) or name.startswith("test/docs/"):
            continue
        with open(os.path.join(root, name), encoding="utf-8", errors="replace") as file:
            for number, line in enumerate(file, 1):
                for named in NAMED_PAGE.findall(line):
                    if not os.path.exists(os.path.join(root, named)):
                        yield Finding(f"{name}:{number}: there is no page {named}")


def check_reached(pages):
    """A page to which nothing leads from the README is read by nobody."""
    by_path = {page.path: page for page in pages}
    reached, ahead = set(), ["README.md"]
    while ahead:
        path = ahead.pop()
        if path in reached or path not in by_path:
            continue
        reached.add(path)
        ahead += [os.path.normpath(os.path.join(os.path.dirname(path), target.partition("#")[0]))
                  for _, target in by_path[path].links if not re.match(r"[a-z]+:|#", target)]
    for path in sorted(set(by_path) - reached):
        yield Finding(f"{path}:1: no link leads here from README.md; put one where readers of this "
                      "page come from")


def check_blocks(pages):
    """Each says what it is, so that no command can hide from the test that runs them."""
    for page in pages:
        for block in page.blocks:
            where = f"{page.path}:{block.line}"
            if not block.language:
                yield Finding(f"{where}: say what this block is: ```shell for commands, ```text")
            if block.marked("excerpt") == "":
                yield Finding(f"{where}: say why this is not run: <!-- excerpt: why -->")
            for order in set(block.orders()) - RUN_ORDERS:
                yield Finding(f"{where}: \"run: {order}\" is unknown; there are "
                              f"{', '.join(sorted(RUN_ORDERS))}")
            if block.language != "shell" and re.search(r"^(\$ |graftd )", block.text, re.M) \
                    and block.marked("prints") is None and block.marked("excerpt") is None:
                yield Finding(f"{where}: these are commands; make it a block of ```shell")


def check_readme(pages):
    for page in pages:
        if page.path == "README.md" and page.length > README_LINES_MAX:
            yield Finding(f"README.md:{page.length}: {page.length} lines; {README_LINES_MAX} are "
                          "the limit, the rest belongs into docs/")


def check_pictures(root, pages):
    """Readers wait for them."""
    shown = {(os.path.normpath(os.path.join(os.path.dirname(page.path), target)),
              f"{page.path}:{line}")
             for page in pages for line, target in page.links if target.endswith(PICTURES)}
    for path, where in sorted(shown):
        file = os.path.join(root, path)
        size = os.path.getsize(file) if os.path.exists(file) else 0
        if size > PICTURE_BYTES_MAX:
            yield Finding(f"{where}: {path} has {size:,} bytes; {PICTURE_BYTES_MAX:,} are the "
                          "limit: pack it, as test/e2e/screenshots.py does")


def findings(root, pages):
    return [*check_links(root, pages), *check_pictures(root, pages), *check_names(root), *check_reached(pages),
            *check_blocks(pages), *check_readme(pages)]
