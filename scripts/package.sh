#!/usr/bin/env bash
# Makes graftd_VERSION_ARCH.deb of the release build, and its debug symbols apart (graftd-dbgsym),
# in build/package. What is in it says container/debian.
# Usage: scripts/package.sh [--binary PATH]
#   --binary PATH   this graftd, built on Debian 12 with debug symbols, instead of building one
set -eu
repository=$(cd "$(dirname "$0")/.." && pwd)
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
  cmake --preset release >/dev/null
  cmake --build --preset release --target graftd
  binary=build/release/graftd
fi
[ -x "$binary" ] || fail "$binary is not an executable file"
command -v dh >/dev/null || fail 'debhelper is missing; scripts/install-deps.sh package installs it'

# describe FILE ARGUMENT...: what the program says about itself.
describe() {
  local file=$1
  shift
  mkdir -p "$(dirname "$file")"
  "$binary" "$@" >"$file" || fail "$binary failed to run \"$*\", whose output the package needs"
}

# The version is the program's; the changes are told in CHANGELOG.md, once.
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
  describe "$tree/built/man/$page.1" man "$page"
done
describe "$tree/built/completion/graftd" completion bash
describe "$tree/built/completion/_graftd" completion zsh
describe "$tree/built/completion/graftd.fish" completion fish
version=$("$binary" --version | awk '{ print $2; exit }')
write_changelog "$version" >"$tree/debian/changelog"

(cd "$tree" && DEB_RULES_REQUIRES_ROOT=no debian/rules binary) >"$output/log" 2>&1 ||
  { tail -n 20 "$output/log" >&2 && fail "debhelper failed; the full output is in $output/log"; }
rm -rf "$tree"
(cd "$output" && du -h --apparent-size -- *.deb)
