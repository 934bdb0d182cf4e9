#!/usr/bin/env bash
# Builds the previous release of graftd, which is the newest tag v* before HEAD, and runs a command
# with its path in GRAFTD_BEFORE. Exits with 77 if there is no such tag.
# Usage: scripts/with-previous-release.sh test/e2e/run.py upgrade
set -eu
cd "$(dirname "$0")/.."

if ! release=$(git describe --tags --abbrev=0 --match 'v[0-9]*' HEAD^ 2>/dev/null); then
  echo 'SKIPPED: there is no earlier release (a tag v*) to upgrade from'
  exit 77
fi
directory=$PWD/build/before/$release

if [ ! -x "$directory/graftd" ]; then
  rm -rf "$directory"
  mkdir -p "$directory/source"
  git archive "$release" | tar -x -C "$directory/source"
  (cd "$directory/source" && cmake --preset release && cmake --build --preset release --target graftd)
  cp "$directory/source/build/release/graftd" "$directory/"
  rm -rf "$directory/source"
fi
GRAFTD_BEFORE=$directory/graftd exec "$@"
