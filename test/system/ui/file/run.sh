#!/usr/bin/env bash
# Builds graftd-lessons.html and tests it without a network: with the lessons' browser tests, and with
# those of this directory. Installs Firefox from conda-forge in build/tools.
# Usage: run.sh
set -eu
cd "$(dirname "$0")/../../../.."
firefox=$PWD/build/tools/firefox
export PATH=$PATH:$firefox/bin GRAFTD_LESSONS=$PWD/build/web/graftd-lessons.html

scripts/lessons.sh
test/system/ui/run.sh --install
if ! command -v geckodriver >/dev/null && command -v micromamba >/dev/null; then
  echo 'Installing Firefox'
  micromamba create -q -y -p "$firefox" -c conda-forge firefox geckodriver
fi

cd test/system/ui
for tests in browser/lessons*.test.mjs file/*.test.mjs; do
  unshare --map-root-user --net sh -c 'ip link set lo up && exec "$@"' - \
    node --test --test-reporter=spec "$tests" || status=1
done
exit "${status:-0}"
