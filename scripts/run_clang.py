#!/usr/bin/env python3
"""Runs clang or clang-tidy in parallel on the translation units of a GCC build.

This is the implementation of scripts/check-clang.sh and scripts/clang-tidy.sh, which describe the options.
"""

import argparse
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import time

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent
PRODUCT_DIRECTORIES = ("core", "store", "net", "viz", "cmd")
CORES = len(os.sched_getaffinity(0))

# The static analyzer abandons a function after this many nodes of its state graph. With the default of 225,000,
# one module takes minutes.
ANALYZER_MAX_NODES = 4000


@dataclasses.dataclass
class Unit:
    """A translation unit of the build."""

    source: pathlib.Path
    directory: str  # the compiler's working directory
    target_directory: str  # where CMake puts the target's object files, relative to the build directory
    flags: list  # for clang


def read_units(build):
    """Returns the units in the compilation database of `build`, without GCC's precompiled headers and options."""
    database = build / "compile_commands.json"
    if not database.exists():
        print(f"{database} does not exist; configure the build first: cmake --preset release", file=sys.stderr)
        sys.exit(2)
    units = []
    for entry in json.loads(database.read_text()):
        if "cmake_pch" in entry["file"]:
            continue
        flags, target_directory = [], ""
        arguments = iter(shlex.split(entry["command"])[1:])
        for argument in arguments:
            if argument == "-o":
                target_directory = next(arguments).split(".dir/")[0] + ".dir"
            elif argument in ("-c", "-include"):  # Only precompiled headers use -include.
                next(arguments)
            elif not re.match(r"-Winvalid-pch$|--param=", argument):
                flags.append(argument)
        # In a unity build, clang's -Wshadow also reports names from other files. GCC checks shadowing.
        flags += ["-Wno-shadow", "-Wno-unknown-warning-option"]
        units.append(Unit(pathlib.Path(entry["file"]), entry["directory"], target_directory, flags))
    return units


def run_parallel(function, items):
    """Calls `function`, which returns True on success, on all items. Returns the number of failures."""
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        return list(pool.map(function, items)).count(False)


def check_syntax(options):
    def is_built_by_clang(unit):
        return any(any((REPOSITORY / "build" / preset / unit.target_directory).rglob("*.o"))
                   for preset in ("asan", "tsan", "fuzz"))

    def check(unit):
        if subprocess.run(["clang++", *unit.flags, "-fsyntax-only", unit.source], cwd=unit.directory).returncode:
            print(f"check-clang: clang rejected {unit.source}", flush=True)
            return False
        return True

    units = [unit for unit in read_units(REPOSITORY / options.build)
             if not (options.rest and is_built_by_clang(unit))]
    failed = run_parallel(check, units)
    print(f"check-clang: {len(units) - failed} of {len(units)} files accepted")
    return 1 if failed else 0


def product_sources(unit, build):
    """Returns the product's source files in `unit`, relative to the repository. Omits tests and generated code."""
    if unit.source.parent == build / "unity":
        sources = re.findall(r'#include "(.+)"', unit.source.read_text())
    else:
        sources = [os.path.relpath(unit.source, REPOSITORY)]
    # net/asio.cpp contains only the implementation of Asio and Beast.
    return [source for source in sources if source.split("/")[0] in PRODUCT_DIRECTORIES and source != "net/asio.cpp"]


def module_name(source):
    """Returns "core/raft" for core/raft/log.cpp, and "core" for core/ensure.cpp."""
    return "/".join(source.split("/")[:-1][:2])


def tidy_unit(unit, sources):
    """Runs clang-tidy on `sources` as one translation unit and prints the findings. Returns True if there are none."""
    begin = time.monotonic()
    # The static analyzer follows paths only in the main file, with one exception, made for WebKit's unity builds:
    # if the name of the main file contains "UnifiedSource", it also analyzes the .cpp files that this file includes.
    with tempfile.NamedTemporaryFile("w", prefix="UnifiedSource", suffix=".cpp") as main_file:
        main_file.writelines(f'#include "{source}"  // NOLINT(bugprone-suspicious-include)\n' for source in sources)
        main_file.flush()
        result = subprocess.run(
            ["clang-tidy-14", "--quiet", f"--config-file={REPOSITORY}/.clang-tidy", main_file.name, "--",
             *unit.flags, "-w", "-fno-caret-diagnostics",
             "-Xclang", "-analyzer-config", "-Xclang", f"max-nodes={ANALYZER_MAX_NODES}"],
            cwd=unit.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    name = sources[0] if len(sources) == 1 else module_name(sources[0])
    verdict = "FAILED" if result.returncode else "ok"
    # One write, because several units may finish at once.
    sys.stdout.write(f"{result.stdout.replace(f'{REPOSITORY}/', '')}"
                     f"clang-tidy: {name} {verdict} ({time.monotonic() - begin:.0f} s)\n")
    sys.stdout.flush()
    return result.returncode == 0


def check_tidy(options):
    build = REPOSITORY / "build" / "release"
    jobs = [(unit, sources) for unit in read_units(build)
            if not unit.target_directory.startswith("test/") and (sources := product_sources(unit, build))]
    known = {module_name(sources[0]) for _, sources in jobs}
    selected = {module.rstrip("/") for module in options.modules} or known
    if unknown := selected - known:
        print(f"clang-tidy: unknown module {min(unknown)}; the modules are {', '.join(sorted(known))}", file=sys.stderr)
        return 2
    jobs = [(unit, sources) for unit, sources in jobs if module_name(sources[0]) in selected]
    jobs.sort(key=lambda job: -len(job[1]))  # Starting with the largest keeps all cores busy until the end.
    failed = run_parallel(lambda job: tidy_unit(*job), jobs)
    print(f"{len(jobs) - failed} passed, {failed} failed")
    return 1 if failed else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)
    syntax = commands.add_parser("syntax", prog="scripts/check-clang.sh")
    syntax.add_argument("--rest", action="store_true")
    syntax.add_argument("build", nargs="?", default="build/release", metavar="BUILD_DIRECTORY")
    syntax.set_defaults(run=check_syntax)
    tidy = commands.add_parser("tidy", prog="scripts/clang-tidy.sh")
    tidy.add_argument("modules", nargs="*", metavar="MODULE")
    tidy.set_defaults(run=check_tidy)
    options = parser.parse_args()
    return options.run(options)


if __name__ == "__main__":
    sys.exit(main())
