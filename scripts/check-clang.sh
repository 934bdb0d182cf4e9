#!/usr/bin/env bash
# Runs clang's syntax check on every translation unit of a GCC build, with warnings as errors.
# Usage: scripts/check-clang.sh [--rest] [BUILD_DIRECTORY]
#   --rest            skip the targets that clang has already built for the sanitizers or fuzzers
#   BUILD_DIRECTORY   default: build/release. With build/dev, which is not a unity build, the check
#                     also detects missing includes.
set -eu
exec python3 "$(dirname "$0")/run_clang.py" syntax "$@"
