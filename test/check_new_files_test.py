"""Tests which files scripts/dev/check-new-files.py selects, and that each tool judges only those."""

import shutil
import subprocess

import pytest

from harness import REPOSITORY

pytestmark = pytest.mark.without_graftd

PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(example CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
include(cmake/unity.cmake)
add_compile_options(-Wall -Werror)
include_directories(.)
add_custom_target(graftd_message_sources)
foreach(directory core test)
  file(GLOB sources ${directory}/*.cpp)
  graftd_unity(sources ${directory})
  add_library(${directory}_library ${sources})
  target_compile_definitions(${directory}_library PRIVATE IN_${directory}=1)
endforeach()
"""
# Every tool would reject these, and the new files below use them.
OLDER = {
    "core/old.hpp": "#pragma once\ninline int OldName() { int unused; return 1; }\n",
    "core/old.cpp": "int OtherName() { return 1; }\n",
    "test/old_test.cpp": "int TestName() { return 1; }\n",
    "viz/ui/old.js": "export function old(untyped) { var unused; return untyped; }\n",
    "scripts/old.py": "wrong: int = ''\ndef old(untyped): return untyped\n",
}
GOOD = {
    "core/new.hpp": '#pragma once\n#include "core/old.hpp"\ninline int one() { return OldName() * IN_core; }\n',
    "core/new.cpp": '#include "core/new.hpp"\nint two() { return one() + IN_core; }\n',
    "test/new_test.cpp": "int three() { return IN_test; }\n",
    "viz/ui/new.js": 'import { old } from "./old.js";\n/** @type {number} */\nexport const timer = setTimeout(old);\n',
    "scripts/new.mjs": 'import { EOL } from "node:os";\nprocess.stdout.write(EOL);\n',
    "test/new.mjs": "export const untyped = (name) => process.env[name] ?? document.title;\n",
    "scripts/new.py": "import old\ndef new() -> None: old.old(1)\n",
    "docs/new.py": "",
    "test/new.py": "def untyped(value): return value\n",
}
NULL_POINTER = "int read() { int* pointer = nullptr; return *pointer; }\n"
BAD = [
    ("clang-tidy", "core/bad.cpp", "int BadName() { return 1; }\n", "readability-identifier-naming"),
    ("clang-tidy", "core/bad.cpp", NULL_POINTER, "clang-analyzer-core.NullDereference"),
    ("clang-tidy", "core/bad.cpp", "void run() { int unused; }\n", "clang-diagnostic-unused-variable"),
    ("clang-tidy", "core/included_nowhere.hpp", "struct bad_name {};\n", "readability-identifier-naming"),
    ("clang-tidy", "test/bad_test.cpp", NULL_POINTER, "clang-analyzer-core.NullDereference"),
    ("clang-tidy", "test/fuzz/not_built.cpp", "int BadName() { return 1; }\n", "readability-identifier-naming"),
    ("ESLint", "test/bad.test.mjs", "missing();\n", "no-undef"),
    ("ESLint", "test/bad.cjs", "const unused = require('node:os');\n", "no-unused-vars"),
    ("ESLint", "viz/ui/bad.js", "process.exit();\n", "no-undef"),
    ("tsc", "viz/ui/bad.js", "export const same = (untyped) => untyped;\n", "TS7006"),
    ("tsc", "scripts/bad.mjs", "process.exit([]);\n", "TS2345"),
    ("mypy", "scripts/bad.py", "def same(untyped): return untyped\n", "no-untyped-def"),
    ("mypy", "scripts/bad.py", "wrong: int = ''\n", "assignment"),
]


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def check(root, *arguments):
    result = subprocess.run([REPOSITORY / "scripts/dev/check-new-files.py", "--root", root, *arguments],
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return result.returncode, result.stdout


@pytest.fixture
def tree(tmp_path):
    """Returns a small project without Git, whose path has a space and an operator of regular expressions."""
    root = tmp_path / "c++ project"
    write(root, {**OLDER, "CMakeLists.txt": PROJECT, "scripts/dev/older-files.txt": "\n".join(["# Comment", *OLDER])})
    shutil.copy(REPOSITORY / "CMakePresets.json", root)
    shutil.copytree(REPOSITORY / "cmake", root / "cmake", ignore=shutil.ignore_patterns("*.py"))
    return root


def test_each_tool_gets_the_new_files_of_its_language_and_the_type_checkers_get_no_tests(tree):
    exempt = ["build/made.cpp", "viz/ui/vendor/library.js", "test/node_modules/tool/index.js", "notes.txt"]
    write(tree, {**GOOD, **dict.fromkeys([*exempt, "scripts/new_test.py", "core/build/new.hpp"], "")})
    assert check(tree, "--list") == (0, "ESLint: scripts/new.mjs test/new.mjs viz/ui/new.js\n"
                                        "tsc: scripts/new.mjs viz/ui/new.js\n"
                                        "mypy: docs/new.py scripts/new.py\n"
                                        "clang-tidy: core/build/new.hpp core/new.cpp core/new.hpp test/new_test.cpp\n")


def test_a_renamed_older_file_is_never_checked(tree):
    (tree / "scripts/old.py").rename(tree / "scripts/renamed.py")
    older = "scripts/dev/older-files.txt"
    assert check(tree) == (1, f"{older}: scripts/old.py does not exist; rename or delete its line\n")
    write(tree, {older: (tree / older).read_text().replace("old.py", "renamed.py")})
    assert check(tree, "--list") == (0, "ESLint:\ntsc:\nmypy:\nclang-tidy:\n")


def test_good_new_files_pass_although_they_use_bad_older_ones(tree):
    write(tree, GOOD)
    assert check(tree) == (0, "ESLint: no findings in 3 new file(s)\ntsc: no findings in 2 new file(s)\n"
                              "mypy: no findings in 2 new file(s)\nclang-tidy: no findings in 3 new file(s)\n")


@pytest.mark.parametrize("tool, name, text, finding", BAD, ids=[f"{case[1]}-{case[3]}" for case in BAD])
def test_a_bad_new_file_fails(tree, tool, name, text, finding):
    write(tree, {name: text})
    status, output = check(tree)
    assert status == 1, output
    for expected in (f"{tool}: failed", name, finding):
        assert expected in output
