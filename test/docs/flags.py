"""The documents and `graftd ... --help` know the same flags, and the same defaults of limits."""

import json
import os
import re
import shlex
import subprocess
import tempfile

from pages import Finding

# Where all flags of a subcommand are explained.
HOMES = {"node": "docs/reference/configuration.md", "client": "docs/guides/command-line-client.md",
         "vizor": "docs/guides/web-ui.md", "chaos": "docs/guides/fault-injection.md"}
RULES = "docs/reference/invariants.md"
LIMITS = "docs/reference/limits.md"
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
# What the arguments of these images are given to.
IMAGES = {"raft-demo": ["node"], "raft-client": ["client"]}
FLAG = re.compile(r"--?([a-zA-Z][\w-]*)")
ENDS = re.compile(r"[|&;()<>]+$")


class Command:
    """What the help of `graftd PATH...` tells."""

    def __init__(self, path, text):
        self.path = path
        self.text = text
        self.flags = {}  # name: the line that explains it
        for line in text.splitlines():
            match = re.match(r" {1,8}(-[a-zA-Z].*?)(?:\s{2,}(.*))?$", line)
            for name in FLAG.findall(match[1]) if match else []:
                self.flags.setdefault(name, (match[2] or "").strip())
        self.flags.pop("help", None)


def help_of(program, path):
    # `client put KEY --help` is a write. It must fail quickly and reach no cluster of the developer.
    environment = {**os.environ, "GRAFTD_ENDPOINTS": "127.0.0.1:1", "GRAFTD_TIMEOUT": "10ms"}
    try:
        result = subprocess.run([program, *path, "--help"], capture_output=True, text=True, env=environment,
                                stdin=subprocess.DEVNULL, timeout=20, check=False)
    except subprocess.TimeoutExpired:  # a word that is no subcommand, and was taken for a file
        return ""
    return result.stdout if result.returncode == 0 else ""


def named_in(path, text):
    """What may be subcommands: the list below `path`, and what examples of any help say."""
    for word in re.findall(r"^ +([a-z][a-z-]*)(?=[ \n])", text, re.M):
        yield (*path, word)
    for phrase in re.findall(r"\bgraftd((?: [a-z][a-z-]*)+)", text):
        words = tuple(phrase.split())
        yield from (words[:length] for length in range(1, len(words) + 1))


def all_commands(program):
    """{("client", "bench"): Command}: every subcommand whose help is one of its own."""
    found, asked, ahead = {}, set(), [()]
    while ahead:
        path = ahead.pop()
        if path in asked or len(path) > 3 or "help" in path:
            continue
        asked.add(path)
        text = help_of(program, path)
        if text and (not path or text != help_of(program, path[:-1])):
            found[path] = Command(path, text)
            ahead += named_in(path, text)
    return {path: command for path, command in sorted(found.items())
            if all(path[:length] in found for length in range(len(path)))}


def words_of(text):
    text = re.sub(r"\\\n\s*", " ", text)
    for line in text.splitlines():
        lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
        lexer.whitespace_split = True
        try:
            yield list(lexer)
        except ValueError:  # a quotation that goes over the end of the line
            yield line.split()


def command_lines(text):
    """Each use of the program: its words, up to a pipe or another end."""
    for words in words_of(text):
        used = None
        for word in [*words, ";"]:
            if ENDS.match(word):
                if used:
                    yield used
                used = None
            elif used is not None:
                used.append(word)
            elif word == "graftd" or word.endswith("/graftd"):
                used = []
            elif word in IMAGES:
                used = list(IMAGES[word])


def flags_of(words):
    for word in words:
        if word == "--":
            return
        if match := re.match(r"--?([a-zA-Z][\w-]*)(=|$)", word):
            yield match[1]


def path_of(words, commands):
    """The subcommand that these words name; flags may stand between."""
    path = ()
    for word in words:
        if (*path, word) in commands:
            path = (*path, word)
    return path


def texts_of(page):
    yield from page.codes
    for block in page.blocks:
        yield block.line, block.text


def check_exist(page, commands):
    known = {flag for command in commands.values() for flag in command.flags}
    for line, text in texts_of(page):
        where = f"{page.path}:{line}"
        for words in command_lines(text):
            path = path_of(words, commands)
            own = {flag for length in range(len(path) + 1)
                   for flag in commands[path[:length]].flags} | {"help", "version"}
            for flag in flags_of(words):
                if flag not in own:
                    yield Finding(f"{where}: graftd {' '.join(path)} has no flag -{flag}; "
                                  f"see graftd {' '.join((*path, '--help'))}")
    for line, text in page.codes:
        if (match := FLAG.match(text)) and match[1] not in known | {"help", "version"}:
            yield Finding(f"{page.path}:{line}: graftd has no flag {match[0]}; when it is another "
                          "program's, write it with that program's name")


def check_scripts(root, page):
    """`scripts/demo.sh --exit`: the script has to know the word."""
    for line, text in texts_of(page):
        for words in words_of(text):
            for at, word in enumerate(words):
                if not re.match(r"(scripts|test)/[\w/-]+\.(sh|py)$", word):
                    continue
                if not os.path.exists(os.path.join(root, word)):
                    yield Finding(f"{page.path}:{line}: there is no {word}")
                    continue
                with open(os.path.join(root, word), encoding="utf-8") as file:
                    source = file.read()
                for flag in flags_of(words[at + 1:]):
                    if f"-{flag}" not in source:
                        yield Finding(f"{page.path}:{line}: {word} has no option --{flag}")


def check_documented(pages, commands):
    told = {page.path: {flag for _, text in texts_of(page)
                        for flag in re.findall(r"(?<![\w-])--?([a-zA-Z][\w-]*)", text)}
            for page in pages}
    everywhere = set().union(*told.values())
    missing = {}
    for path, command in sorted(commands.items()):
        home = HOMES.get(path[0]) if path else None
        for flag, words in command.flags.items():
            if flag not in (told.get(home, set()) if home else everywhere):
                missing.setdefault((home or "README.md", path[:1], flag), (path, words))
    for (home, _, flag), (path, words) in missing.items():
        yield Finding(f"{home}:1: `graftd {' '.join(path)}` has -{flag}, and this page does not "
                      f"tell of it; its help says: {words}")


def check_rules(page, program):
    """Each rule that `graftd vizor check` judges is explained."""
    with tempfile.TemporaryDirectory() as directory:
        run = os.path.join(directory, "run.ndjson")
        for words in (["chaos", "sim", "-events", run], ["vizor", "check", "-json", run]):
            result = subprocess.run([program, *words], capture_output=True, text=True, timeout=60,
                                    check=False)
            if result.returncode != 0:
                yield Finding(f"{program}:1: graftd {' '.join(words)} ends with "
                              f"{result.returncode}: {result.stderr.strip()}")
                return
    told = {text for _, text in page.codes}
    for rule in json.loads(result.stdout):
        if rule["name"] not in told:
            yield Finding(f"{page.path}:1: vizor checks `{rule['name']}` ({rule['title']}), and "
                          "this page does not say what that is")


def defaults_of(command):
    """Returns {flag: default as written} for the flags whose help says "(default VALUE...)"."""
    defaults = {}
    for entry in re.split(r"\n(?= {1,8}-[a-zA-Z])|\n\n", command.text):
        flag, default = FLAG.match(entry.lstrip()), re.search(r"\(default\s+([^,;)]+)", entry)
        if flag and default:
            defaults[flag[1]] = " ".join(default[1].split())
    return defaults


def quantity(text):
    """Returns a count or size ("1,024", "1 KiB") as an int, and other text ("1.5s") unchanged."""
    match = re.fullmatch(r"(\d[\d,]*) ?([KMG]iB)?", text)
    return int(match[1].replace(",", "")) * UNITS.get(match[2], 1) if match else text


def check_limits(root, page, commands):
    """The table of limits has the defaults of --help, and a row for each numeric limit of a node.

    A row is `| limit | default | flag | effect |`. It is checked if its third cell begins with
    `-flag` (a flag of `graftd node`) or with `graftd SUBCOMMAND -flag`.
    """
    with open(os.path.join(root, page.path), encoding="utf-8") as file:
        lines = file.read().splitlines()
    listed = set()
    for number, line in enumerate(lines, 1):
        row = re.match(r"\|[^|]*\| *([^|]*?) *\| *`(?:graftd ([a-z ]+) )?--?([\w-]+)`", line)
        if not row:
            continue
        documented, path, flag = row[1], tuple((row[2] or "node").split()), row[3]
        listed.add((path, flag))
        actual = defaults_of(commands[path]).get(flag) if path in commands else None
        if actual is None or quantity(actual) != quantity(documented):
            yield Finding(f"{page.path}:{number}: the default of -{flag} is {documented} here, but "
                          f"{actual or 'missing'} in `graftd {' '.join(path)} --help`")
    for flag, default in defaults_of(commands[("node",)]).items():
        if isinstance(quantity(default), int) and (("node",), flag) not in listed:
            yield Finding(f"{page.path}:1: the table has no row for -{flag} (default {default})")


def findings(root, pages, program):
    commands = all_commands(program)
    if ("node",) not in commands:
        return [Finding(f"{program}:1: this program tells of no subcommand \"node\"")]
    rules = [page for page in pages if page.path == RULES and ("vizor", "check") in commands]
    return [*(finding for page in rules for finding in check_rules(page, program)),
            *(finding for page in pages if page.path == LIMITS
              for finding in check_limits(root, page, commands)),
            *(finding for page in pages for finding in check_exist(page, commands)),
            *(finding for page in pages for finding in check_scripts(root, page)),
            *check_documented(pages, commands)]
