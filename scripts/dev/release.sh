#!/usr/bin/env bash
# Builds the release artifacts in build/dist: a tarball, the Debian packages, the container images, the
# Helm chart, the course's file, the lists of libraries and licenses, and checksums. Publishes nothing.
# Usage: scripts/dev/release.sh [--build DIRECTORY] [--base IMAGE | --no-images]
#   --build DIRECTORY   release graftd and graftd-static from this build directory instead of compiling
#                       them; they must be built on Debian 12 with the preset artifacts
#   --base IMAGE        the base image (default: debian:bookworm-slim); see scripts/base-image.sh
#   --no-images         skip the images, which need Docker
set -euo pipefail

# The SPDX identifier for each library that `graftd version` lists.
declare -A license_of=([OpenSSL]=Apache-2.0 [nghttp2]=MIT [SQLite]=blessing [zlib]=Zlib
  [protobuf]=BSD-3-Clause [Boost]=BSL-1.0 [CLI11]=BSD-3-Clause [fmt]=MIT [spdlog]=MIT
  [xxHash]=BSD-2-Clause [jemalloc]=BSD-2-Clause [yaml-cpp]=MIT [libxcrypt]=LGPL-2.1-or-later)
# The Debian package of each library that the tarball's binary contains.
declare -A package_of=([OpenSSL]=libssl-dev [nghttp2]=libnghttp2-dev [SQLite]=libsqlite3-dev [zlib]=zlib1g-dev
  [protobuf]=libprotobuf-dev [Boost]=libboost1.81-dev [CLI11]=libcli11-dev [fmt]=libfmt-dev [spdlog]=libspdlog-dev
  [xxHash]=libxxhash-dev [jemalloc]=libjemalloc-dev [yaml-cpp]=libyaml-cpp-dev)
notices=container/debian/copyright
# An updated package keeps the times of its files, so an incremental build may not notice it.
rebuild=(cmake --build --preset artifacts --clean-first --target graftd graftd-static)

fail() {
  echo "release: $*" >&2
  exit 1
}

# Fails if a statically linked package has a pending update. The package lists are fetched into the staging
# directory, because the system's may be outdated and only root can refresh them.
check_for_updates() {
  local pending apt=(-o "Dir::State::Lists=$PWD/$staging/lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)
  mkdir -p "$staging/lists/partial"
  apt-get "${apt[@]}" update -qq --error-on=any ||
    fail "cannot check for security updates, because apt-get update failed; restore access to apt's mirrors"
  pending=$(LC_ALL=C apt-cache "${apt[@]}" policy "${package_of[@]}" | awk '
    /^[^ ]/ { sub(/:.*/, ""); package = $0 }
    $1 == "Installed:" { installed = $2 }
    $1 == "Candidate:" && $2 != installed { printf " %s", package }')
  rm -r "$staging/lists"
  [ -z "$pending" ] ||
    fail "statically linked packages have pending updates; run \"apt-get update && apt-get install$pending\"" \
      "${build:+and \"${rebuild[*]}\" }first"
}

# Fails unless the tarball's binary is self-contained and was built from the installed packages.
check_static_binary() {
  local shared library library_version linkage package
  shared=$(objdump -p "$binary-static" |
    awk '$1 == "NEEDED" && $2 !~ /^(lib(c|m|crypt)\.so|ld-linux)/ { printf " %s", $2 }')
  [ -z "$shared" ] || fail "$binary-static is not self-contained, because it needs$shared; link them statically"
  while read -r library library_version linkage; do
    [ "$linkage" = '(static)' ] || continue
    package=${package_of[$library]:-}
    [ -n "$package" ] || fail "$library is linked statically, but its package is unknown; add it to scripts/dev/release.sh"
    [[ $(dpkg-query -W -f='${Version}' "$package") =~ ^([0-9]+:)?"$library_version"[^0-9] ]] ||
      fail "$binary-static contains $library $library_version, which is not the version of $package;" \
        "run \"${rebuild[*]}\""
  done < <("$binary-static" version | tail -n +2)
}

# Prints the libraries of the binary with their licenses, followed by the license texts.
print_licenses() {
  local library library_version row='%-20s%-12s%s\n'
  printf 'graftd %s contains or uses these libraries, and the GNU C Library of the system.\n\n' "$version"
  # shellcheck disable=SC2059 # The format is a constant.
  {
    printf "$row" LIBRARY VERSION LICENSE
    while read -r library library_version _; do
      if [ -z "${license_of[$library]:-}" ] || ! grep -q "^$library\b" "$notices"; then
        fail "the license of $library is unknown; add it to scripts/dev/release.sh and $notices"
      fi
      printf "$row" "$library" "$library_version" "${license_of[$library]}"
    done < <("$binary" version | tail -n +2)
    for name in uPlot Preact; do
      printf "$row" $name "$(awk -v name=$name '$1 == name { print $2 }' "$notices")" MIT
    done
    printf "$row" 'GNU C++ runtime' - 'GPL-3.0-or-later WITH GCC-exception-3.1'
  }
  echo
  cat "$notices" /usr/share/common-licenses/{Apache-2.0,LGPL-2.1}
}

# archive PARENT DIRECTORY: prints a compressed tar archive that does not depend on the user or the time.
archive() {
  tar -C "$1" --sort=name --owner=0 --group=0 --numeric-owner --mode=u+w,go-w,a+rX \
    --mtime="@$timestamp" -c "$2" | gzip -n
}

build_tarball() {
  local name=graftd-$version-linux-$architecture
  mkdir "$staging/$name"
  strip -o "$staging/$name/graftd" "$binary-static"
  ln -s graftd "$staging/$name/etcd"
  cp -r README.md CHANGELOG.md SECURITY.md docs "$staging/LICENSES.txt" "$staging/$name/"
  archive "$staging" "$name" >"$staging/$name.tar.gz"
  rm -r "${staging:?}/$name"
}

build_images() {
  local image tags=("graftd:$version")
  scripts/build.sh --only-ours --base "${base:-$default_base}" --binary "$binary"
  run_docker tag raft-demo "graftd:$version"
  for image in "${images[@]}"; do
    run_docker tag "$image" "$image:$version"
    tags+=("$image:$version" "$image:latest")
  done
  run_docker save "${tags[@]}" | gzip -n >"$staging/graftd-images-$version-$architecture.tar.gz"
}

build='' base='' with_images=true
while [ $# -gt 0 ]; do
  case "$1" in
    --build) build=$(realpath -ms "${2:?'release: --build needs a directory'}") && shift ;;
    --base) base=${2:?'release: --base needs an image'} && shift ;;
    --no-images) with_images=false ;;
    *)
      echo "release: unknown option $1; the options are --build, --base and --no-images" >&2
      exit 2
      ;;
  esac
  shift
done
cd "$(dirname "$0")/../.."
. container/docker.sh
! $with_images || find_docker release || fail 'the images need Docker; --no-images skips them'
[ -n "$build" ] || scripts/install-deps.sh package

# build/dist is replaced only by a complete release.
staging=build/dist.new
rm -rf "$staging"
check_for_updates
if [ -z "$build" ]; then
  rm -rf build/web
  cmake --preset artifacts >/dev/null
  "${rebuild[@]}"
  build=build/artifacts
fi
binary=$build/graftd
for program in "$binary" "$binary-static"; do
  [ -x "$program" ] || fail "$program is not an executable file; build the targets graftd and graftd-static"
done
check_static_binary
scripts/lessons.sh
version=$("$binary" version | awk 'NR == 1 { print $2 }')
grep -qxF "appVersion: $version" container/helm/graftd/Chart.yaml ||
  fail "the Helm chart is not for graftd $version; update container/helm/graftd/Chart.yaml"
architecture=$(dpkg --print-architecture)
timestamp=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}

print_licenses >"$staging/LICENSES.txt"
build_tarball
cp build/web/graftd-lessons.html "$staging/"
cp build/web/NOTICES.txt "$staging/graftd-lessons-NOTICES.txt"
archive container/helm graftd >"$staging/graftd-chart-$version.tgz"
scripts/dev/package.sh --build "$build" >/dev/null
cp build/package/*.deb "$staging/"
! $with_images || build_images
(cd "$staging" && sha256sum LICENSES.txt graftd* >SHA256SUMS)
rm -rf build/dist
mv "$staging" build/dist
du -h --apparent-size build/dist/*
