#!/usr/bin/env bash
# Builds the documentation as a web site with search in build/site, with the course's file (see
# scripts/lessons.sh). Fails on a link to a missing file, and on a page that docs/README.md does not list.
# Usage: scripts/dev/site.sh
set -eu
cd "$(dirname "$0")/../.."
scripts/install-deps.sh site
scripts/lessons.sh
rm -rf build/site-source
mkdir -p build/site-source
PYTHONPATH=$PWD/test PYTHONDONTWRITEBYTECODE=1 mkdocs build --strict --config-file scripts/dev/mkdocs.yml
echo 'site: open build/site/index.html. Search needs a web server, such as this one:'
echo '  python3 -m http.server --bind 127.0.0.1 --directory build/site'
