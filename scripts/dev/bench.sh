#!/usr/bin/env bash
# Compares graftd with etcd on this machine and prints a table of results. Takes about 45 minutes,
# during which the machine should be idle. Unless GRAFTD names a binary, first installs missing
# packages and builds the release preset.
# Usage: scripts/dev/bench.sh [--only NAME[,NAME]] [--tls on|off|both] [--rounds N] [--seconds N]
#   [--steady-seconds N] [--idle-seconds N] [--size SIZE] [--memory-limit SIZE] [--before PATH]
#   --help describes the options.
set -eu
repository=$(cd "$(dirname "$0")/../.." && pwd)

if [ -z "${GRAFTD:-}" ] && [[ " $* " != *' --help '* ]]; then
  (
    cd "$repository"
    scripts/install-deps.sh bench
    cmake --preset release >/dev/null
    cmake --build --preset release --target graftd
  ) >&2
fi
PYTHONPATH=$repository/test exec python3 -m stress.bench.compare "$@"
