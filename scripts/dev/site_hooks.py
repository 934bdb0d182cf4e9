"""MkDocs hooks that turn the repository's plain Markdown into the site; see scripts/dev/site.sh.

The pages are staged in the repository's layout, so their relative links work and README.md is the
home page. A source file or directory that a page links to becomes a page that shows it.
"""

import html
import json
import logging
import os
import re
import shutil
from pathlib import Path

from system.docs.links import IMAGE_SUFFIXES
from system.docs.pages import all_pages

ROOT = Path(__file__).resolve().parents[2]
INDEX = "docs/README.md"
COURSE = "graftd-lessons.html"
log = logging.getLogger("mkdocs.site")  # In strict mode, a warning fails the build.


def resolve(page, link):
    return os.path.normpath(os.path.join(os.path.dirname(page), link))


def navigation(pages):
    """Returns a section for each heading of the index, with the pages that its list items link to."""
    sections, listed = [], {"README.md", INDEX}
    for section in (ROOT / INDEX).read_text("utf-8").split("\n## ")[1:]:
        links = {resolve(INDEX, link): title
                 for title, link in re.findall(r"^\* \[(.+?)\]\((.+?)\)", section, re.M)}
        sections.append({section.splitlines()[0]: [{title: path} for path, title in links.items()]})
        listed.update(links)
    for path in sorted(pages - listed):
        log.warning("%s is missing from the navigation; add a list item for it to %s", path, INDEX)
    return [{"Home": "README.md"}, {"All pages": INDEX}, *sections]


def write(file, text):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, "utf-8")


def stage_source(stage, path):
    """Writes PATH.md, which shows the file or lists the directory at `path`."""
    source = ROOT / path
    if source.is_dir():
        names = sorted(file.name for file in source.iterdir() if file.is_file())
        for name in names:
            stage_source(stage, f"{path}/{name}")
        body = "\n".join(f"* [{name}]({source.name}/{name}.md)" for name in names)
    else:
        body = f"`````{source.suffix[1:]}\n{source.read_text('utf-8')}\n`````"
    write(stage / f"{path}.md", f"---\nhide: [toc]\n---\n# `{path}`\n\n{body}\n")


def offer_course(readme):
    """Adds a button for the course after the first paragraph. The repository has no such file to link to."""
    title, summary, rest = readme.split("\n\n", 2)
    offer = (f'<a class="md-button md-button--primary" href="{COURSE}">Learn Raft in your browser</a> '
             f'<a class="md-button" href="{COURSE}" download>Download the course</a>')
    return "\n\n".join([title, summary, offer, rest])


def on_config(config):
    stage, pages = Path(config["docs_dir"]), all_pages()
    paths = {page.path for page in pages}
    shutil.copytree(ROOT / "docs" / "images", stage / "docs" / "images", dirs_exist_ok=True)
    shutil.copy(Path(__file__).with_name("site_search.js"), stage)
    shutil.copy(ROOT / "build" / "web" / COURSE, stage)
    for page in pages:
        text = (ROOT / page.path).read_text("utf-8")
        for _, link in page.links:
            file = link.partition("#")[0]
            path = resolve(page.path, file)
            if file and path not in paths and not path.endswith(IMAGE_SUFFIXES) and (ROOT / path).exists():
                stage_source(stage, path)
                text = text.replace(f"]({link})", f"]({file.rstrip('/')}.md)")
        if page.path == "README.md":
            text = offer_course(text)
        write(stage / page.path, text)
    config["nav"] = navigation(paths)


def on_page_markdown(markdown, config, **_):
    """Gives the headings of the page the anchors that GitHub gives them."""
    used = []

    def slugify(heading, _separator):
        anchor = re.sub(r"[^\w\- ]", "", html.unescape(heading).lower()).replace(" ", "-")
        repeats = used.count(anchor)
        used.append(anchor)
        return f"{anchor}-{repeats}" if repeats else anchor

    config["mdx_configs"]["toc"]["slugify"] = slugify
    return markdown


def on_post_build(config):
    """Corrects the search index in two ways for which Material 8 has no setting.

    Source files are removed, because they would outrank the pages. Each page is indexed under its
    first heading instead of its short name in the navigation.
    """
    titles = {}
    for page in all_pages():
        url = page.path.replace("README.md", "index.md").removesuffix(".md") + ".html"
        titles[url] = (ROOT / page.path).read_text("utf-8").splitlines()[0].removeprefix("# ").replace("`", "")
    file = Path(config["site_dir"], "search", "search_index.json")
    index = json.loads(file.read_text("utf-8"))
    index["docs"] = [entry for entry in index["docs"] if entry["location"].partition("#")[0] in titles]
    for entry in index["docs"]:
        entry["title"] = titles.get(entry["location"], entry["title"])
    write(file, json.dumps(index))
