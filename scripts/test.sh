#!/usr/bin/env bash
# Installs missing packages, builds graftd and runs the tests. test/run.py does the work.
# Usage: scripts/test.sh [short | extended | GROUP | SUITE]... [--preset release|dev] [--list] [--help]
set -eu
cd "$(dirname "$0")/.."
if [ "$(uname -s)" != Linux ] || ! command -v python3 >/dev/null; then
  scripts/install-deps.sh test # On another system than Linux, this says what works.
fi
exec python3 test/run.py "$@"
