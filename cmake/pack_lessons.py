"""Packs the lessons' page, its engine and the course into graftd-lessons.html. web.cmake runs this.

Usage: pack_lessons.py VERSION EMSCRIPTEN_DIRECTORY

The working directory is that of the build, with engine.js, engine.wasm and the bundles in ui/. The notices of the
libraries are in a comment at the end of the file, so that they travel with it, and also in NOTICES.txt.
"""

import base64
import gzip
import hashlib
import json
import pathlib
import re
import sys

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent


def read(path):
    return pathlib.Path(path).read_text("utf-8")


def make_notices(version, emscripten):
    sections = re.split(r"\n(?=\S)", read(REPOSITORY / "container/debian/copyright"))
    texts = [next(each for each in sections if each.startswith(name))
             for name in ("Boost", "fmt", "xxHash", "Preact", "uPlot")]
    for name, path in (("Emscripten", "LICENSE"), ("musl", "system/lib/libc/musl/COPYRIGHT"),
                       ("libc++, libc++abi and compiler-rt", "system/lib/libcxx/LICENSE.TXT")):
        texts.append(f"{name}\n\n{read(emscripten / path)}")
    heading = (f"This is the course of graftd {version}. graftd is Copyright its authors, and its source code states "
               "no license.\ngraftd-lessons.html contains these libraries, each under its own license.\n")
    return "\n".join([heading, *texts])


def make_payload():
    """Returns the JSON that viz/ui/lessons/file/main.js reads. The IDs are those of viz/server/lessons.cpp."""
    files = sorted((REPOSITORY / "viz/raft/lessons/course").glob("*.scenario"))
    engine = gzip.compress(pathlib.Path("engine.wasm").read_bytes(), mtime=0)
    payload = {"course": [{"id": file.stem.partition("-")[2], "text": read(file)} for file in files],
               "worker": read("engine.js") + read("ui/worker.js"),
               "engine": base64.b64encode(engine).decode()}
    return json.dumps(payload).replace("<", "\\u003c")


def hash_of(text):
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def replace_once(text, old, new):
    if text.count(old) != 1:
        sys.exit(f"pack_lessons: lessons.html must have {old} exactly once; change this script with it")
    return text.replace(old, new)


def make_page(notices):
    script, style = read("ui/page.js"), read("ui/style.css")
    if re.search(r"</(script|style)|<!--", script + style, re.I) or re.search(r"--!?>", notices):
        sys.exit("pack_lessons: the page's script, its style or a notice would end its HTML element; reword it")
    # A worker that is made from a blob inherits this policy, so it cannot load anything either.
    policy = (f"default-src 'none'; script-src {hash_of(script)} 'wasm-unsafe-eval'; style-src {hash_of(style)}; "
              "worker-src blob:; img-src data:; base-uri 'none'; form-action 'none'")
    page = read(REPOSITORY / "viz/ui/lessons.html")
    page = replace_once(page, "<title>", f'<meta http-equiv="Content-Security-Policy" content="{policy}">\n<title>')
    page = replace_once(page, '<script type="module" src="lessons.js"></script>\n', "")
    page = replace_once(page, "</body>", f'<script id="payload" type="application/json">{make_payload()}</script>\n'
                                         f'<script type="module">{script}</script>\n</body>')
    page = replace_once(page, '<link rel="stylesheet" href="style.css">', f"<style>{style}</style>")
    return f"{page}<!--\n{notices}-->\n"


def main():
    notices = make_notices(sys.argv[1], pathlib.Path(sys.argv[2]))
    pathlib.Path("NOTICES.txt").write_text(notices, "utf-8")
    pathlib.Path("graftd-lessons.html").write_text(make_page(notices), "utf-8")


if __name__ == "__main__":
    main()
