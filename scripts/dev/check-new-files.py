#!/usr/bin/env python3
"""Runs clang-tidy, ESLint, tsc and mypy on the files that scripts/dev/older-files.txt does not list.

clang-tidy and ESLint also check tests, and the two type checkers do not. The selection does not use Git, so it is the
same in a clone, a shallow clone and a tarball, and includes untracked files.
`scripts/install-deps.sh new-files` installs clang-tidy, and this script installs the other tools.

Exits with 1 if there is a finding.
"""

import argparse
import concurrent.futures
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
NODE_TOOLS = REPOSITORY / "test/system/ui"
OLDER_FILES = Path("scripts/dev/older-files.txt")
CLANG_BUILD = Path("build/UnifiedSource")  # clang-tidy.sh shares it, and explains its name.
MYPY_VERSION = "2.3.0"

CPP = (".cpp", ".hpp")
JAVASCRIPT = (".js", ".mjs", ".cjs")
PYTHON = (".py",)


def find_files() -> set[Path]:
    """Returns the project's own files below the working directory that are in one of the three languages."""
    found: set[Path] = set()
    for directory, children, names in os.walk("."):
        skipped = {".git", "node_modules", "vendor"}
        if directory == ".":
            skipped |= {"build", ".cache", ".venv"}
        children[:] = set(children) - skipped
        found.update(Path(directory, name) for name in names if name.endswith(CPP + JAVASCRIPT + PYTHON))
    return found


def find_new_files() -> list[Path]:
    """Returns the files to check. Exits if an older file is missing, because it may be among them under a new name."""
    older = {Path(line) for line in OLDER_FILES.read_text("utf-8").splitlines() if not line.startswith("#")}
    present = find_files()
    if missing := sorted(older - present):
        sys.exit("\n".join(f"{OLDER_FILES}: {path} does not exist; rename or delete its line" for path in missing))
    return sorted(present - older)


def is_test(path: Path) -> bool:
    return path.parts[0] == "test" or path.stem.endswith(("_test", ".test"))


def group_by(files: Iterable[Path], key: Callable[[Path], Path]) -> dict[Path, list[Path]]:
    groups: dict[Path, list[Path]] = {}
    for path in files:
        groups.setdefault(key(path), []).append(path)
    return groups


def capture(*command: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def passes(*command: str | Path) -> bool:
    """Runs a command, and prints its output if it fails."""
    result = capture(*command)
    if result.returncode != 0:
        print(result.stdout, flush=True)
    return result.returncode == 0


def prepare(*command: str | Path) -> None:
    """Runs a command without which no check is possible, and exits if it fails."""
    if not passes(*command):
        sys.exit(f"check-new-files: this command failed: {' '.join(map(str, command))}")


def find_translation_units(compiled: Iterable[Path]) -> dict[Path, Path]:
    """Maps each source file to the one of `compiled` that contains it: its unity file (cmake/unity.cmake) or itself."""
    units = {}
    for unit in compiled:
        if unit.is_relative_to(CLANG_BUILD.resolve() / "unity"):
            units.update({Path(name): unit for name in re.findall(r'#include "(.+)"', unit.read_text("utf-8"))})
        elif not unit.is_relative_to(CLANG_BUILD.resolve()):
            units[unit.relative_to(Path.cwd())] = unit
    return units


def run_clang_tidy(files: list[Path]) -> bool:
    """Checks the new files of each translation unit together, because parsing the libraries takes most of the time."""
    prepare("cmake", "--preset", "release", "-B", CLANG_BUILD, "--toolchain", REPOSITORY / "cmake/clang.cmake")
    prepare("cmake", "--build", CLANG_BUILD, "--target", "graftd_message_sources")
    database = json.loads((CLANG_BUILD / "compile_commands.json").read_text("utf-8"))
    commands = {Path(entry["file"]): entry for entry in database}
    units = find_translation_units(commands)

    def nearest_unit(path: Path) -> Path:
        """A header, or a source file that only another preset builds, gets the options of its nearest neighbor."""
        return units[max(units, key=lambda source: len(os.path.commonprefix([str(source), str(path)])))]

    # The header filter also applies to included .cpp files. With -Werror, a warning would bypass it.
    names = "|".join(re.escape(str(path.absolute())) for path in files)
    options = ["--quiet", f"--config-file={REPOSITORY / '.clang-tidy'}", f"--header-filter=^({names})$",
               "--extra-arg=-Wno-error"]
    with tempfile.TemporaryDirectory(dir=CLANG_BUILD.resolve()) as directory:
        entries = []
        for number, (unit, members) in enumerate(group_by(files, nearest_unit).items()):
            source = Path(directory, f"{number}.cpp")
            source.write_text("".join(f'#include "{path.absolute()}"\n' for path in members), "utf-8")
            command = commands[unit]["command"].replace(str(unit), str(source))
            entries.append({"directory": commands[unit]["directory"], "file": str(source), "command": command})
        Path(directory, "compile_commands.json").write_text(json.dumps(entries), "utf-8")
        with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            runs = [pool.submit(passes, "clang-tidy-22", "-p", directory, *options, entry["file"]) for entry in entries]
        return all(run.result() for run in runs)


def run_eslint(files: list[Path]) -> bool:
    prepare(NODE_TOOLS / "run.sh", "--install")
    return passes(NODE_TOOLS / "node_modules/.bin/eslint", "--config", NODE_TOOLS / "eslint.config.mjs",
                  "--max-warnings=0", *files)


def run_tsc_project(files: list[Path], types: list[str]) -> bool:
    """Checks `files` with the web UI's settings, and ignores the errors in the other files that they import."""
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "tsconfig.json").write_text(json.dumps({
            "extends": str(NODE_TOOLS / "tsconfig.json"),
            "compilerOptions": {"types": types, "typeRoots": [str(NODE_TOOLS / "node_modules/@types")]},
            "include": [],
            "files": [str(path.absolute()) for path in files]}), "utf-8")
        result = capture(NODE_TOOLS / "node_modules/.bin/tsc", "--pretty", "false", "--project", directory)
    errors = re.findall(r"^\S.*(?:\n .*)*", result.stdout, re.M)  # The details of an error are indented.
    findings = []
    for error in errors:
        place = re.match(r"(.+?\.[cm]?js)\(\d+,\d+\): ", error)
        if not place or Path(place[1]) in files:
            findings.append(error)
    for finding in findings:
        print(finding, flush=True)
    return result.returncode == 0 or (bool(errors) and not findings)


def run_tsc(files: list[Path]) -> bool:
    prepare(NODE_TOOLS / "run.sh", "--install")
    web_ui = [path for path in files if path.is_relative_to("viz/ui")]
    others = [path for path in files if path not in web_ui]
    results = [run_tsc_project(group, types) for group, types in ((web_ui, []), (others, ["node"])) if group]
    return all(results)


def install_mypy() -> str | Path:
    """Returns the path of mypy. Unless PATH has the right version, installs it from conda-forge in build/tools."""
    if shutil.which("mypy") and f" {MYPY_VERSION} " in capture("mypy", "--version").stdout:
        return "mypy"
    prefix = REPOSITORY / f"build/tools/mypy-{MYPY_VERSION}"
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with open(prefix.parent / "mypy.lock", "wb") as lock:  # Several runs may install it at the same time.
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "bin/mypy").exists():
            if not shutil.which("micromamba"):
                sys.exit(f"check-new-files: mypy {MYPY_VERSION} is missing; put it in PATH, or install micromamba, "
                         "which then fetches it")
            prepare("micromamba", "create", "-q", "-y", "-p", prefix, "-c", "conda-forge", f"mypy={MYPY_VERSION}")
    return prefix / "bin/mypy"


def run_mypy(files: list[Path]) -> bool:
    """Checks each directory by itself, because scripts in two directories may have the same name."""
    # A new file may import and call an older one, which has no annotations.
    command = [install_mypy(), "--strict", "--follow-imports=silent", "--allow-untyped-calls", "--python-version=3.11",
               "--cache-dir=build/mypy-cache"]
    results = [passes(*command, *group) for group in group_by(files, lambda path: path.parent).values()]
    return all(results)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=Path, default=REPOSITORY, help="the tree to check (default: this repository)")
    parser.add_argument("--list", action="store_true", help="only print each tool with the files that it would check")
    options = parser.parse_args()
    os.chdir(options.root)
    new = find_new_files()
    sources = [path for path in new if not is_test(path)]
    status = 0
    for name, run, candidates, suffixes in (("ESLint", run_eslint, new, JAVASCRIPT),
                                            ("tsc", run_tsc, sources, JAVASCRIPT),
                                            ("mypy", run_mypy, sources, PYTHON),
                                            ("clang-tidy", run_clang_tidy, new, CPP)):
        files = [path for path in candidates if path.suffix in suffixes]
        if options.list:
            print(f"{name}:", *files)
        elif not files or run(files):
            print(f"{name}: no findings in {len(files)} new file(s)", flush=True)
        else:
            print(f"{name}: failed", flush=True)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
