#!/usr/bin/env bash
# Builds graftd_VERSION_ARCH.deb and the debug symbol package graftd-dbgsym in build/package. The files
# in container/debian define their contents.
# Usage: scripts/dev/package.sh [--binary PATH]
#   --binary PATH   package this graftd instead of compiling it; it must be built on Debian 12 with the
#                   preset artifacts, and not be stripped
set -eu
repository=$(cd "$(dirname "$0")/../.." && pwd)
cd "$repository"
output=$repository/build/package

fail() {
  echo "package: $*" >&2
  exit 1
}
binary=
while [ $# -gt 0 ]; do
  case "$1" in
    --binary) binary=${2:?'package: --binary needs a path'} && shift ;;
    *)
      echo "package: unknown option $1; the only option is --binary" >&2
      exit 2
      ;;
  esac
  shift
done
if [ -z "$binary" ]; then
  scripts/install-deps.sh package
  cmake --preset artifacts >/dev/null
  cmake --build --preset artifacts --target graftd
  binary=build/artifacts/graftd
fi
[ -x "$binary" ] || fail "$binary is not an executable file"
command -v dh >/dev/null || fail 'debhelper is missing; scripts/install-deps.sh package installs it'

# save_output FILE ARGUMENT...: runs graftd with the arguments and writes its output to FILE.
save_output() {
  local file=$1
  shift
  mkdir -p "$(dirname "$file")"
  "$binary" "$@" >"$file" || fail "$binary failed to run \"$*\", whose output the package needs"
}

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
mkdir -p "$tree/built"
cp -r container/debian "$tree/debian"
[ ! -f CHANGELOG.md ] || cp CHANGELOG.md "$tree/"
cp -r README.md docs "$tree/"
cp "$binary" "$tree/built/graftd"
for page in graftd graftd-node graftd-client graftd-vizor graftd-chaos graftd-cert; do
  save_output "$tree/built/man/$page.1" man "$page"
done
save_output "$tree/built/completion/graftd" completion bash
save_output "$tree/built/completion/_graftd" completion zsh
save_output "$tree/built/completion/graftd.fish" completion fish
version=$("$binary" --version | awk '{ print $2; exit }')
write_changelog "$version" >"$tree/debian/changelog"

(cd "$tree" && DEB_RULES_REQUIRES_ROOT=no debian/rules binary) >"$output/log" 2>&1 ||
  { tail -n 20 "$output/log" >&2 && fail "debhelper failed; the full output is in $output/log"; }
rm -rf "$tree"
(cd "$output" && du -h --apparent-size -- *.deb)
