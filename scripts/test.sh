#!/usr/bin/env bash
# Installs missing packages, builds graftd and runs the tests. test/run.py does the work.
# Usage: scripts/test.sh [short | extended | GROUP | SUITE]... [--preset release|dev] [--list] [--help]
set -eu
cd "$(dirname "$0")/.."
command -v python3 >/dev/null || scripts/install-deps.sh test
exec python3 test/run.py "$@"
