#!/usr/bin/env python3
"""Prints the line coverage of each module from the gcov counters in a build directory.

A line is covered if any program or template instantiation executed it. Tests and generated code are not counted.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import subprocess
import sys

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent
PRODUCT_DIRECTORIES = ("core", "store", "net", "viz", "cmd")


def read_lines(notes_file):
    """Returns (source path, line number, was executed) for the product's lines in one translation unit."""
    output = subprocess.run(["gcov", "--json-format", "--stdout", notes_file], capture_output=True, check=True).stdout
    lines = []
    for file in json.loads(output)["files"]:
        # A path is absolute, relative to the build directory (ccache) or relative to the repository.
        path = file["file"].removeprefix(f"{REPOSITORY}/").removeprefix("../../").removeprefix("./")
        if path.split("/")[0] in PRODUCT_DIRECTORIES:
            lines += [(path, line["line_number"], line["count"] > 0) for line in file["lines"]]
    return lines


def read_coverage(build):
    """Returns {source path: {line number: was executed}}, merged over all translation units."""
    coverage = collections.defaultdict(dict)
    # Unlike .gcda files, .gcno files also exist for code that never ran.
    notes_files = [path for path in build.rglob("*.gcno") if path.with_suffix(".o").exists()]
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for lines in pool.map(read_lines, notes_files):
            for path, number, executed in lines:
                coverage[path][number] = executed or coverage[path].get(number, False)
    return coverage


def print_row(name, files):
    covered, total = sum(sum(lines.values()) for lines in files), sum(map(len, files))
    print(f"{name:44}{total:8}{covered:9}{covered / total:10.1%}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", action="store_true", help="also print the coverage of each file")
    parser.add_argument("build", type=pathlib.Path, help="a build directory that was compiled with --coverage")
    options = parser.parse_args()
    coverage = read_coverage(options.build)
    if not coverage:
        sys.exit(f"coverage: {options.build} contains no coverage data; run scripts/coverage.sh")
    modules = collections.defaultdict(dict)
    for path, lines in sorted(coverage.items()):
        modules["/".join(path.split("/")[:-1][:2])][path] = lines
    print(f"{'module':44}{'lines':>8}{'covered':>9}{'coverage':>10}")
    for module, files in sorted(modules.items()):
        print_row(module, files.values())
        if options.files:
            for path, lines in files.items():
                print_row(f"  {path.removeprefix(module + '/')}", [lines])
    print_row("total", coverage.values())


if __name__ == "__main__":
    main()
