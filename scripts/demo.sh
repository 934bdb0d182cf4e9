#!/usr/bin/env bash
# Installs missing packages, builds graftd, and runs `graftd demo` with the given arguments.
# Usage: scripts/demo.sh [-nodes N] [-slow-motion] [-- PROGRAM [ARGUMENT...]]
set -eu

case ${1:-} in
  -h | -help | --help) exec sed -n '2,/^set/s/^# //p' "$0" ;;
esac

repository=$(cd "$(dirname "$0")/.." && pwd)
{
  "$repository/scripts/install-deps.sh"
  echo 'Building graftd. The first build takes five to ten minutes on two cores.'
  cmake -S "$repository" --preset release --log-level=WARNING >/dev/null
  cmake --build "$repository/build/release" --target graftd
} >&2 # Standard output belongs to PROGRAM.
exec "$repository/build/release/graftd" demo "$@"
