#!/usr/bin/env bash
# Regenerates the screenshots of the web UI in README.md: docs/page.png and docs/page-dark.png.
# Usage: scripts/screenshots.sh
# Run it after a change to the home view, and inspect the images before you commit them.
set -eu
repository=$(cd "$(dirname "$0")/.." && pwd)
cd "$repository"
scripts/install-deps.sh e2e ui
cmake --preset release >/dev/null
cmake --build --preset release --target graftd | tail -n 1
[ -n "$(fc-list Inter)" ] ||
  echo 'screenshots: the font Inter is missing, so another is used; apt-get install fonts-inter' >&2
exec python3 test/e2e/screenshots.py
