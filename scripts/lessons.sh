#!/usr/bin/env bash
# Builds the Raft course as one file, build/web/graftd-lessons.html, which needs only a browser.
# Unless the right version of Emscripten is in PATH, micromamba installs it in build/tools.
# Usage: scripts/lessons.sh
set -eu
cd "$(dirname "$0")/.."
version=4.0.9

case ${1:-} in
  '') ;;
  -h | --help) exec sed -n '2,/^set/s/^# //p' "$0" ;;
  *)
    echo "lessons: unexpected argument \"$1\"; this script takes none" >&2
    exit 2
    ;;
esac
scripts/install-deps.sh

# The site, the release and the tests may run this script at once.
mkdir -p build/tools
exec 9>build/tools/emscripten.lock
flock 9
tools=$PWD/build/tools/emscripten-$version
if ! emcc --version 2>/dev/null | grep -qF " $version "; then
  if [ ! -x "$tools/bin/emcc" ]; then
    if ! command -v micromamba >/dev/null; then
      echo "lessons: the build needs Emscripten $version; put it in PATH, or install micromamba, which then fetches it" >&2
      exit 1
    fi
    echo "lessons: installing Emscripten $version in $tools"
    micromamba create -q -y -p "$tools" -c conda-forge "emscripten=$version"
  fi
  PATH=$tools/bin:$PATH
fi

emcmake cmake --preset web --log-level=WARNING >/dev/null
cmake --build --preset web
echo "lessons: open $PWD/build/web/graftd-lessons.html in a browser"
