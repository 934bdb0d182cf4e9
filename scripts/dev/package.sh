#!/usr/bin/env bash
# Builds graftd_VERSION_ARCH.deb and the debug symbol package graftd-dbgsym in build/package. The files
# in container/debian add to what `cmake --install` installs.
# Usage: scripts/dev/package.sh [--build DIRECTORY]
#   --build DIRECTORY   package the graftd in this build directory instead of compiling it; it must be
#                       built on Debian 12 with the preset artifacts
set -eu
repository=$(cd "$(dirname "$0")/../.." && pwd)
cd "$repository"
output=$repository/build/package

fail() {
  echo "package: $*" >&2
  exit 1
}
build=
while [ $# -gt 0 ]; do
  case "$1" in
    --build) build=${2:?'package: --build needs a directory'} && shift ;;
    *)
      echo "package: unknown option $1; the only option is --build" >&2
      exit 2
      ;;
  esac
  shift
done
if [ -z "$build" ]; then
  scripts/install-deps.sh package
  cmake --preset artifacts >/dev/null
  cmake --build --preset artifacts --target graftd
  build=build/artifacts
fi
[ -f "$build/cmake_install.cmake" ] || fail "$build is not a build directory, such as build/artifacts"
[ -x "$build/graftd" ] || fail "$build/graftd is not an executable file; build the target graftd"
command -v dh >/dev/null || fail 'debhelper is missing; scripts/install-deps.sh package installs it'

# write_changelog VERSION: prints a Debian changelog that refers to CHANGELOG.md for the changes.
write_changelog() {
  local version=$1 date
  date=$(git log -1 --format=%cD 2>/dev/null || date -R)
  printf 'graftd (%s-1) stable; urgency=medium\n\n  * Version %s; see changelog.gz.\n' \
    "$version" "$version"
  printf '\n -- %s  %s\n' "$(sed -n 's/^Maintainer: //p' container/debian/control)" "$date"
}

tree=$output/tree
rm -rf "$output"
mkdir -p "$tree"
cp -r container/debian "$tree/debian"
[ ! -f CHANGELOG.md ] || cp CHANGELOG.md "$tree/"
cp -r README.md docs "$tree/"
ln -sr "$build" "$tree/built"
version=$("$build/graftd" --version | awk '{ print $2; exit }')
write_changelog "$version" >"$tree/debian/changelog"

(cd "$tree" && DEB_RULES_REQUIRES_ROOT=no debian/rules binary) >"$output/log" 2>&1 ||
  { tail -n 20 "$output/log" >&2 && fail "debhelper failed; the full output is in $output/log"; }
rm -rf "$tree"
(cd "$output" && du -h --apparent-size -- *.deb)
