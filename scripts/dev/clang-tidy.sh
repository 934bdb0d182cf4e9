#!/usr/bin/env bash
# Runs clang-tidy 22, with clang's warnings as errors. The product's code gets all checks in
# .clang-tidy, and the tests only the limit on the length of a function. Exits with 1 if there is a
# finding.
# Usage: scripts/dev/clang-tidy.sh [MODULE...]
#   MODULE   for example core/raft, or net for all of net/ (default: everything, with the tests)
set -eu
cd "$(dirname "$0")/../.."
scripts/install-deps.sh clang

for module in "${@%/}"; do
  if ! grep -qE "^${module}[/:]" cmake/module_deps.txt; then
    echo "clang-tidy: unknown module $module; cmake/module_deps.txt lists the modules" >&2
    exit 2
  fi
done

# The static analyzer examines the .cpp files that a unity build includes only if the path of the
# including file contains "UnifiedSource", a rule that was made for WebKit.
build=build/UnifiedSource
cmake --preset release -B $build --toolchain cmake/clang.cmake >/dev/null
cmake --build $build --target graftd_message_sources >/dev/null # Generates the protobuf headers.

tidy() { run-clang-tidy-22 -quiet -j "$(nproc)" -p $build "$@"; }

root=${PWD//[^[:alnum:]]/.} # The path may contain the operators of regular expressions.
product="/unity/graftd_unit_|^$root/(core|store|net|viz|cmd)/"
patterns=()
for module in "${@%/}"; do
  # A unit of cmake/units.cmake may contain further modules, which are then checked too.
  mapfile -t units < <(grep -l "\"$module/" $build/unity/graftd_unit_*.cpp)
  patterns+=("^$root/$module/" "${units[@]}")
done

status=0
tidy "${patterns[@]:-$product}" || status=1
if [ $# -eq 0 ]; then
  tidy -checks='-*,clang-diagnostic-*,readability-function-size' \
    "(?!$product)/unity/|^$root/test/" || status=1
fi
exit "$status"
