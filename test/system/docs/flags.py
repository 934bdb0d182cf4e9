"""Checks the documentation against `graftd ... --help`.

Every flag that a page mentions must exist, the generated flag reference must be up to date, and the table of
limits must have the same defaults as the help. Each check_* function yields Findings.
"""

import gzip
import json
import os
import re
import shlex
import subprocess

from system.docs.pages import Finding

CONFIGURATION = "docs/reference/configuration.md"
FLAG_REFERENCE = "docs/reference/flags.md"
INVARIANTS = "docs/reference/invariants.md"
LIMITS = "docs/reference/limits.md"
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
# The subcommand that the entry point of each Docker image runs.
IMAGES = {"raft-demo": ["node"], "raft-client": ["client"]}
BUILT_IN_FLAGS = {"help", "help-all", "version"}
FLAG = re.compile(r"(?<!\w)--?([a-zA-Z][\w-]*)")
SHELL_OPERATOR = re.compile(r"[|&;()<>]+$")


class Command:
    """The help text of `graftd PATH...` and the flags that it lists."""

    def __init__(self, path, text):
        self.path = path
        self.text = text
        self.flags = {}  # {name: the first line of its description}
        for line in text.splitlines():
            match = re.match(r" {1,8}(--?[a-zA-Z].*?)(?:\s{2,}(.*))?$", line.replace("[experimental-]", ""))
            for name in FLAG.findall(match[1].split(" (default ")[0]) if match else []:
                self.flags.setdefault(name, (match[2] or "").strip())
        self.flags.pop("help", None)


def help_of(program, path, flag="--help"):
    """Returns the output of `graftd PATH... --help` in its longest form, or "" if that command fails."""
    # `client put KEY --help` is a write. It must fail quickly and reach no cluster of the developer.
    environment = {**os.environ, "GRAFTD_ENDPOINTS": "127.0.0.1:1", "GRAFTD_TIMEOUT": "10ms"}
    try:
        result = subprocess.run([program, *path, flag], capture_output=True, text=True, env=environment,
                                stdin=subprocess.DEVNULL, timeout=20, check=False)
    except subprocess.TimeoutExpired:  # the last word was no subcommand but an argument
        return ""
    if flag == "--help" and "--help-all" in result.stdout:
        return help_of(program, path, "--help-all")
    return result.stdout if result.returncode == 0 else ""


def subcommand_candidates(path, text):
    """Yields the paths of possible subcommands from the command list and the examples in a help text."""
    for word in re.findall(r"^ +([a-z][a-z-]*)(?=[ \n])", text, re.M):
        yield (*path, word)
    for phrase in re.findall(r"\bgraftd((?: [a-z][a-z-]*)+)", text):
        words = tuple(phrase.split())
        yield from (words[:length] for length in range(1, len(words) + 1))


def all_commands(program):
    """Returns {path: Command} for every subcommand with its own help, such as ("client", "bench")."""
    found, visited, pending = {}, set(), [()]
    while pending:
        path = pending.pop()
        if path in visited or len(path) > 3 or "help" in path:
            continue
        visited.add(path)
        text = help_of(program, path)
        if text and (not path or text != help_of(program, path[:-1])):
            found[path] = Command(path, text)
            pending += subcommand_candidates(path, text)
    return {path: command for path, command in sorted(found.items())
            if all(path[:length] in found for length in range(len(path)))}


def shell_words(text):
    """Yields the shell words of each line of `text`, after joining continuation lines."""
    text = re.sub(r"\\\n\s*", " ", text)
    for line in text.splitlines():
        lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
        lexer.whitespace_split = True
        try:
            yield list(lexer)
        except ValueError:  # a quoted string continues on the next line
            yield line.split()


def command_lines(text):
    """Yields the arguments of each graftd invocation in `text`, up to the next shell operator."""
    for words in shell_words(text):
        arguments = None
        for previous, word in zip(["", *words], [*words, ";"]):
            if SHELL_OPERATOR.match(word):
                if arguments:
                    yield arguments
                arguments = None
            elif arguments is not None:
                arguments.append(word)
            elif previous == "-u":
                continue  # This is the user graftd.
            elif word == "graftd" or word.endswith("/graftd"):
                arguments = []
            elif word in IMAGES:
                arguments = list(IMAGES[word])


def flags_of(words):
    """Yields the names of the flags in `words`, without dashes or values. Stops at "--"."""
    for word in words:
        if word == "--":
            return
        if match := re.match(r"--?([a-zA-Z][\w-]*)(=|$)", word):
            yield match[1]


def subcommand_path(words, commands):
    """Returns the path of the subcommand that `words` invoke. Flags between its words are ignored."""
    path = ()
    for word in words:
        if (*path, word) in commands:
            path = (*path, word)
    return path


def code_texts(page):
    """Yields (line number, text) for each inline code span and code block of the page."""
    yield from page.code_spans
    for block in page.blocks:
        yield block.line, block.text


def is_hidden_flag(page, flag, commands, program):
    """Returns True if `graftd node` accepts `flag` and `page` is the one page that may list hidden flags."""
    return (page.path == CONFIGURATION
            and help_of(program, ("node", f"-{flag}=1")) == commands[("node",)].text)


def check_flags_exist(page, commands, program):
    """Checks that every graftd flag on the page exists."""
    known = {flag for command in commands.values() for flag in command.flags}
    for line, text in code_texts(page):
        where = f"{page.path}:{line}"
        for words in command_lines(text):
            path = subcommand_path(words, commands)
            accepted = {flag for length in range(len(path) + 1)
                        for flag in commands[path[:length]].flags} | BUILT_IN_FLAGS
            for flag in flags_of(words):
                if flag not in accepted:
                    yield Finding(f"{where}: graftd {' '.join(path)} has no flag -{flag}; "
                                  f"see graftd {' '.join((*path, '--help'))}")
    for line, text in page.code_spans:
        if (match := FLAG.match(text)) and match[1] not in known | BUILT_IN_FLAGS and \
                not is_hidden_flag(page, match[1], commands, program):
            yield Finding(f"{page.path}:{line}: graftd has no flag {match[0]}; if it belongs to "
                          "another program, write it together with that program's name")


def check_scripts(root, page):
    """Checks that every script on the page exists and that its source contains the options used."""
    for line, text in code_texts(page):
        for words in shell_words(text):
            for index, word in enumerate(words):
                if not re.match(r"(scripts|test)/[\w/-]+\.(sh|py)$", word):
                    continue
                if not os.path.exists(os.path.join(root, word)):
                    yield Finding(f"{page.path}:{line}: there is no {word}")
                    continue
                with open(os.path.join(root, word), encoding="utf-8") as file:
                    source = file.read()
                for flag in flags_of(words[index + 1:]):
                    if f"-{flag}" not in source:
                        yield Finding(f"{page.path}:{line}: {word} has no option --{flag}")


def check_reference(root, page, program):
    """Checks that the flag reference is what the program generates."""
    generated = subprocess.run([program, "__flags"], capture_output=True, text=True, timeout=20, check=True).stdout
    with open(os.path.join(root, page.path), encoding="utf-8") as file:
        if file.read() != generated:
            yield Finding(f"{page.path}:1: the flags have changed; run `graftd __flags >{page.path}`")


def check_invariants(page, program):
    """Checks that the page lists every invariant that `graftd vizor check` verifies."""
    with gzip.open(os.path.join(os.path.dirname(__file__), "../../../docs/examples/five-nodes.ndjson.gz"), "rt") as run:
        result = subprocess.run([program, "vizor", "check", "-json", "-"], input=run.read(), capture_output=True,
                                text=True, timeout=60, check=False)
    if result.returncode != 0:
        yield Finding(f"{program}:1: graftd vizor check exited with {result.returncode}: {result.stderr.strip()}")
        return
    documented = {text for _, text in page.code_spans}
    for invariant in json.loads(result.stdout):
        if invariant["name"] not in documented:
            yield Finding(f"{page.path}:1: vizor checks `{invariant['name']}` ({invariant['title']}), but "
                          "this page does not list it")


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
    """Checks that the table of limits matches --help and has a row for each numeric limit of a node.

    A row is `| limit | default | flag | effect |`. It is checked if its third cell begins with `-flag`
    (a flag of `graftd node`) or with `graftd SUBCOMMAND -flag`.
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
    """Runs all checks of this module and returns their Findings."""
    commands = all_commands(program)
    if ("node",) not in commands:
        return [Finding(f"{program}:1: the help does not list the subcommand \"node\"")]
    # The changelog names what no longer exists, and the flag reference comes from the program.
    guides = [page for page in pages if page.path not in ("CHANGELOG.md", FLAG_REFERENCE)]
    invariant_pages = [page for page in pages if page.path == INVARIANTS and ("vizor", "check") in commands]
    return [*(finding for page in invariant_pages for finding in check_invariants(page, program)),
            *(finding for page in pages if page.path == LIMITS
              for finding in check_limits(root, page, commands)),
            *(finding for page in guides for finding in check_flags_exist(page, commands, program)),
            *(finding for page in guides for finding in check_scripts(root, page)),
            *(finding for page in pages if page.path == FLAG_REFERENCE
              for finding in check_reference(root, page, program))]
