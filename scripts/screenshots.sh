#!/usr/bin/env bash
# Takes the pictures of the page at the top of README.md anew: docs/page.png and docs/page-dark.png.
# Usage: scripts/screenshots.sh
# Run it when the first screen has changed, and look at them before you commit them.
set -eu
repository=$(cd "$(dirname "$0")/.." && pwd)
cd "$repository"
scripts/install-deps.sh e2e ui
cmake --preset release >/dev/null
cmake --build --preset release --target graftd | tail -n 1
[ -n "$(fc-list Inter)" ] ||
  echo 'picture: apt-get install fonts-inter, or the pictures will use other fonts' >&2
exec python3 test/e2e/screenshots.py
