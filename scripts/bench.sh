#!/usr/bin/env bash
# Compares graftd with etcd on this machine: installs missing packages, builds the release preset and
# prints a table of results. Takes about half an hour, during which the machine should be idle.
# Usage: scripts/bench.sh [--rounds N] [--seconds N] [--only PART[,PART]] [--write] [--beside PATH]
#   [--size SIZE] [--batch N]
#   --help describes the options and the parts.
set -eu
repository=$(cd "$(dirname "$0")/.." && pwd)
cd "$repository"
case " $* " in *' --help '*) exec python3 test/bench/compare.py --help ;; esac

scripts/install-deps.sh bench
cmake --preset release >/dev/null
cmake --build --preset release --target graftd | tail -n 1
exec python3 test/bench/compare.py "$@"
