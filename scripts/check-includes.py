#!/usr/bin/env python3
"""Holds every include against cmake/module_deps.txt. Usage: check-includes.py [TREE]

The files directly in a top folder are its words: they include no room of it, and whoever may
include one of its rooms may include them. Those of core/ are everybody's. Tests may not reach up
either. Every finding is one line. Exit code 1 if there is one.
"""

import os
import re
import sys

findings = []
BELOW = {"core": (), "net": ("core",), "store": ("core",), "viz": ("core", "net"),
         "cmd": ("core", "net", "store", "viz")}
TABLE = "cmake/module_deps.txt"
USED = set()


def read_rooms():
    """Each room with those that it may include."""
    rooms = {}
    with open(TABLE, encoding="utf-8") as lines:
        for number, line in enumerate(lines, 1):
            if line.strip() and not line.startswith("#"):
                if not re.fullmatch(r"[a-z]+/[a-z]+:( [a-z]+/[a-z]+)*\n", line):
                    report(TABLE, number, "a line is a room, a colon and the rooms that it uses, each with a "
                                          "blank before it, as in \"net/grpc: net/http\"; names are letters")
                    continue
                room, uses = line.split(":")
                rooms[room] = [used for used in uses.split() if used in rooms]
                for used in uses.split():
                    if used not in rooms[room]:
                        report(TABLE, number, f"{room} uses {used}, which does not stand above it: "
                                      "a room uses what is named before it, so that there is no circle")
                    elif used.split("/")[0] not in (room.split("/")[0], *BELOW[room.split("/")[0]]):
                        report(TABLE, number, f"{room} uses {used}, but {used.split('/')[0]}/ is not "
                                      f"below {room.split('/')[0]}/")
    return rooms


def report(path, number, text):
    findings.append(f"{path}:{number}: {text}")


def room_of(path):
    parts = path.split("/")
    return "/".join(parts[:2]) if len(parts) > 2 else parts[0]


def and_list(names):
    return ", ".join(names[:-1]) + " and " + names[-1] if len(names) > 1 else "".join(names)


def wrong(rooms, own, other):
    """Why a file of `own` may not include one of `other`; None when it may."""
    top, other_top = own.split("/")[0], other.split("/")[0]
    if own == other:
        return None
    if other_top not in (top, *BELOW[top]):
        below = and_list([f"{folder}/" for folder in BELOW[top]]) or "the standard library only"
        return f"{top}/ may not include {other_top}/: below {top}/ is {below}"
    if own == top:
        return None if other == other_top != top else (
            f"the files directly in {top}/ are the words that its rooms share, so they include none of "
            f"them: move this one into a room, or what it needs from {other} up into {other_top}/")
    allowed = rooms[own]
    USED.add((own, other))
    if other in allowed or other in (top, "core") or any(used.startswith(other + "/") for used in allowed):
        return None
    return (f"{own} may not include {other}, only {and_list(allowed) or 'the words of its folder'}: move what "
            f"it needs to where both may have it, or let {TABLE} say that {own} uses {other}")


def check_include(rooms, own, path, number, included):
    if not is_ours(included):
        return
    name = included[1:]
    if "/" not in name or {".", ".."} & set(name.split("/")):
        report(path, number, f'write where "{name}" is from the top, as in "{os.path.dirname(path)}/'
                             f'{os.path.basename(name)}": so everybody sees which room it belongs to')
    elif why := wrong(rooms, own, room_of(name)):
        report(path, number, why)


def check_file(rooms, path):
    own = room_of(path)
    if "/" in own and own not in rooms:
        report(path, 1, f"{own} is no room: {TABLE} has to say what it may include")
        return
    for number, included in includes_of(path):
        check_include(rooms, own, path, number, included)


def is_ours(included):
    """Whether it is of this tree, and not of a library."""
    return included[0] == '"' or included[1:].split("/")[0] in (*BELOW, "test", ".", "..")


def includes_of(path):
    """As the compiler sees them, with the sign before each: '"' or '<'."""
    with open(path, encoding="utf-8") as source:
        text = source.read()
    text = re.sub(r"\\\n", " \0", text)  # a line that goes on; its end still counts
    text = re.sub(r'//[^\n]*|"(?:\\.|[^"\\\n])*"|(/\*.*?\*/)',  # in the first two, /* begins nothing
                  lambda it: " " + "\0" * it[0].count("\n") if it[1] else it[0], text, flags=re.DOTALL)
    number = 1
    for line in text.split("\n"):
        found = re.match(r"[\s\0]*(?:#|%:|\?\?=)[\s\0]*include[\s\0]*(.*)", line)
        name = found and re.match(r'(["<][^">]+)[">]', found[1])
        if found and not name:
            report(path, number, "an include names its file, and no macro does: nobody could tell its room")
        elif found:
            yield number, name[1]
        number += 1 + line.count("\0")


def check_test(path):
    """A test may borrow from others, but not from what stands above the code that it tests."""
    top = path.split("/")[1]
    for number, included in includes_of(path):
        parts = os.path.normpath(included[1:]).split("/")
        if ".." in parts and included[0] == '"':
            report(path, number, "write it from the top, as in \"test/net/http/fixture.hpp\"")
            continue
        other = parts[1] if parts[0] == "test" and len(parts) > 2 else parts[0]
        if parts[:2] == ["cmd", "sim"]:
            continue  # Any test may use the simulator's models as a reference.
        if other in BELOW and other not in (top, *BELOW[top]):
            report(path, number, f"a test of {top}/ may not include {other}/, which stands above it: move it "
                                 f"to test/{other}/")


def check_table(rooms):
    """What nobody needs any more is not allowed any more."""
    for room, uses in rooms.items():
        for used in uses:
            if (room, used) not in USED:
                report(TABLE, 1, f"{room} may include {used}, and does not: take it out")


def main():
    os.chdir(sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(__file__), ".."))
    rooms = read_rooms()
    files = [os.path.join(folder, name) for top in BELOW for folder, _, names in os.walk(top)
             if "node_modules" not in folder for name in sorted(names)]
    for path in files:
        if path.endswith((".cpp", ".hpp")):
            check_file(rooms, path)
        elif re.search(r"\.(h|hh|hxx|h\+\+|inc|inl|ipp|tpp|c|cc|cxx|c\+\+)$", path):
            report(path, 1, "sources end with .cpp and headers with .hpp: nothing else is checked")
    check_table(rooms)
    for top in BELOW:
        for folder, _, names in os.walk(os.path.join("test", top)):
            for name in sorted(names):
                if name.endswith((".cpp", ".hpp")):
                    check_test(os.path.join(folder, name))
    for finding in findings:
        print(finding)
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
