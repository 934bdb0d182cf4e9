#!/usr/bin/env bash
# Clang must accept our code without a warning too: its syntax check over every file of a build.
# Usage: scripts/check-clang.sh [--rest] [BUILD_DIRECTORY]
#   --rest   without the libraries and programs that clang has just built for the sanitizers
# With build/dev, where no sources are joined, it also tells whether each includes what it uses.
set -u
built=()
if [ "${1:-}" = --rest ]; then
  built=(asan tsan fuzz)
  shift
fi
repository=$(cd "$(dirname "$0")/.." && pwd) || exit 1
commands=$(cd "$repository" && realpath "${1:-build/release}")/compile_commands.json
[ -f "$commands" ] || {
  echo "check-clang: there is no $commands; configure first: cmake --preset release" >&2
  exit 2
}

# One line a file: directory, tab, command. What GCC has precompiled is left out.
# In joined sources a name may hide one of another file; g++ watches -Wshadow. Some of its warnings
# clang does not know.
list_commands() {
  python3 - "$commands" "${built[@]/#/$repository/build/}" <<'PYTHON'
import glob, json, re, shlex, sys
for one in json.load(open(sys.argv[1])):
    if "cmake_pch" in one["file"]:
        continue
    words = shlex.split(one["command"])
    words[0] = "clang++"
    at = words.index("-o")
    target = words[at + 1].split(".dir/")[0]
    del words[at : at + 2]
    if any(glob.glob(f"{build}/{target}.dir/**/*.o", recursive=True) for build in sys.argv[2:]):
        continue
    for at in reversed([i for i, word in enumerate(words) if word.endswith("/cmake_pch.hxx")]):
        del words[at - 1 : at + 1]
    left_out = r"-M|.*\.o\.d$|.*\.o$|-Winvalid-pch$|--param="
    words = [word for word in words if not re.match(left_out, word)]
    print(one["directory"] + "\t" + shlex.join(words + ["-Wno-shadow", "-Wno-unknown-warning-option", "-fsyntax-only"]))
PYTHON
}

check_one() {
  local directory=${1%%$'\t'*} command=${1#*$'\t'}
  cd "$directory" && eval "$command" || {
    echo "check-clang: refused: ${command##*-c }"
    return 1
  }
}
export -f check_one

count=$(list_commands | wc -l)
if list_commands | tr '\n' '\0' | xargs -0 -P "$(nproc)" -I{} bash -c 'check_one "$1"' _ {}; then
  echo "check-clang: $count files accepted"
else
  echo 'check-clang: clang refused code that GCC accepts'
  exit 1
fi
