#!/usr/bin/env bash
# Installs the packages that building graftd needs, and those of each named group, on Debian 12,
# Debian 13 and Ubuntu 24.04. It starts, stops and enables no service. On a system without apt it
# names what is missing. It does nothing if everything is there already, or if the compiler belongs
# to a conda environment (environment.yml). GCC 16, CMake 4.4 and Node.js 26 must be installed
# already; see scripts/install-toolchain.sh.
# Usage: scripts/install-deps.sh [GROUP...]
#   test       the short tier of tests
#   lint       scripts/dev/lint.sh
#   e2e        end-to-end tests, the web UI's tests and the executed documentation
#   browsers   tests of the course's file in WebKit
#   clang      sanitizers, fuzzers and clang-tidy
#   coverage   scripts/dev/coverage.sh
#   static     shellcheck and flake8
#   new-files  scripts/dev/check-new-files.py
#   machines   tests in Docker, qemu and fresh Debian systems
#   programs   Patroni, Prometheus, hashicorp/raft, rclone and etcd client libraries
#   manifests  tests of kubeadm and the Helm chart
#   package    scripts/dev/package.sh and scripts/dev/release.sh
#   site       scripts/dev/site.sh and the test of its search
#   bench      scripts/dev/bench.sh
set -eu

# Debian 12's default Boost is too old.
boost=
! grep -qsx 'VERSION_CODENAME=bookworm' /etc/os-release || boost=1.81

# PACKAGE:FILE names a program, header, library or Python module that makes the package unnecessary.
required=(libc6-dev:stdio.h binutils:strip ninja-build:ninja ccache:ccache protobuf-compiler:protoc esbuild:esbuild
  "libboost$boost-dev:boost/json.hpp" "libboost-json$boost-dev:libboost_json.so"
  libcli11-dev:CLI/CLI.hpp libsqlite3-dev:sqlite3.h libspdlog-dev:spdlog/spdlog.h libfmt-dev:fmt/format.h
  doctest-dev:doctest/doctest.h zlib1g-dev:zlib.h libprotobuf-dev:google/protobuf/message.h
  libnghttp2-dev:nghttp2/nghttp2.h libssl-dev:openssl/ssl.h libcrypt-dev:crypt.h libxxhash-dev:xxhash.h
  libjemalloc-dev:jemalloc/jemalloc.h libyaml-cpp-dev:yaml-cpp/yaml.h)
# If one of these cannot be installed, the tests that need it are skipped.
optional=()
pytest=(python3-pytest:pytest.py python3-pytest-xdist:xdist.py)
for group in "$@"; do
  case $group in
    test)
      required+=(python3:python3 git:git curl:curl iproute2:tc nftables:nft procps:ps "${pytest[@]}")
      optional+=(mold:mold libtcmalloc-minimal4:libtcmalloc_minimal.so.4 etcd-client:etcdctl)
      ;;
    lint) required+=(python3:python3 perl:perl git:git clang-format-22:clang-format-22) ;;
    e2e)
      required+=(python3:python3 curl:curl iproute2:tc nftables:nft procps:ps openssl:openssl
        chromium:chromium "${pytest[@]}")
      optional+=(zsh:zsh fish:fish mandoc:mandoc sslscan:sslscan tcpdump:tcpdump etcd-server:etcd
        etcd-client:etcdctl faketime:faketime strace:strace)
      ;;
    browsers) optional+=(webkit2gtk-driver:WebKitWebDriver xvfb:xvfb-run xauth:xauth) ;;
    clang) required+=(clang-22:clang++-22 clang-tidy-22:clang-tidy-22 libclang-rt-22-dev) ;;
    coverage) required+=(gcovr:gcovr) ;;
    static) required+=(shellcheck:shellcheck flake8:flake8) ;;
    new-files)
      required+=(python3:python3 clang-22:clang++-22 clang-tidy-22:clang-tidy-22
        libbenchmark-dev:benchmark/benchmark.h)
      ;;
    machines)
      optional+=(docker.io:dockerd iptables:iptables debootstrap:debootstrap
        qemu-system-x86:qemu-system-x86_64 busybox-static cpio:cpio util-linux:unshare debhelper:dh
        lintian:lintian docker-compose containernetworking-plugins)
      ;;
    programs)
      required+=(prometheus:promtool)
      optional+=(patroni python3-etcd postgresql python3-etcd3gw python3-etcd3 jq:jq
        golang-go:go golang-github-hashicorp-raft-dev golang-etcd-server-dev rclone:rclone)
      ;;
    manifests) required+=(python3-yaml:yaml.py) ;;
    package) required+=(debhelper:dh) ;;
    site) required+=(mkdocs:mkdocs mkdocs-material:material.py) ;;
    bench)
      required+=(etcd-server:etcd python3:python3 openssl:openssl golang-go:go golang-golang-x-net-dev
        libbenchmark-dev:benchmark/benchmark.h)
      ;;
    -h | --help) exec sed -n '2,/^set/s/^# //p' "$0" ;;
    *)
      echo "install-deps: unknown group \"$group\"; the groups are listed at the top of $0" >&2
      exit 2
      ;;
  esac
done

# fail REASON: exits, and says what works instead.
fail() {
  cat >&2 <<MESSAGE
install-deps: $1
Docker and Podman run the demo on any system:
  docker build -f container/Dockerfile -t graftd-demo .
  docker run --rm -it -p 127.0.0.1:8090:8090 graftd-demo
The tests run in the development container (.devcontainer). On any Linux, also without root, the demo
and the tests work with conda-forge's packages:
  micromamba create -f environment.yml && micromamba activate graftd
MESSAGE
  exit 1
}

# The lines up to here also run in the bash 3.2 of macOS.
[ "$(uname -s)" = Linux ] || fail "graftd builds only on Linux, and this system is $(uname -s)."
read -ra cxx <<<"${CXX:-c++}" # The compiler that CMake chooses, such as "ccache g++-16".
# A conda environment's compiler cannot use the system's libraries (cmake/libraries.cmake).
if compiler=$(command -v "${cxx[0]}") && [ -d "${compiler%/*}/../conda-meta" ]; then
  [ -e "${compiler%/*}/../include/boost/json.hpp" ] ||
    fail "$compiler belongs to a conda environment without graftd's libraries; deactivate that environment."
  exit 0
fi
# Debian 12 has glibc 2.36. Systems with an earlier one also have an earlier Boost.
if glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null) && ! printf '%s\n' 'glibc 2.36' "$glibc" | sort -CV; then
  fail "this system ($glibc) is too old to have Boost 1.81."
fi

# require_tool NAME VERSION COMMAND...: fails unless the command prints this version or a later one.
require_tool() {
  local found
  found=$("${@:3}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | head -n 1)
  printf '%s\n' "$2" "${found:-0}" | sort -CV ||
    fail "graftd needs $1 $2 or later, and this system has ${found:-none}.
On Debian, scripts/install-toolchain.sh installs GCC, CMake and Node.js; it needs root and micromamba."
}
require_tool GCC 16 "${cxx[@]}" -dumpversion
require_tool CMake 4.4 cmake --version
case " $* " in
  *' e2e '* | *' new-files '* | *' programs '* | *' site '*) require_tool Node.js 26 node --version ;;
esac

# apt installs modules only for the system's Python, which scripts/dev/pytest.sh therefore prefers.
python=python3
! command -v apt-get >/dev/null || python=/usr/bin/python3

is_installed() {
  [ "$(dpkg-query -W -f='${db:Status-Status}' "${1%:*}" 2>/dev/null)" != installed ] || return 0
  case $1 in
    *:*.h | *:*.hpp) "${cxx[@]}" -E -x c++ - <<<"#if !__has_include(<${1#*:}>)"$'\n#error\n#endif' ;;
    *:lib*.so*) [ -e "$("${cxx[@]}" -print-file-name="${1#*:}")" ] ;;
    *:*.py) "$python" -c "import $(basename "${1#*:}" .py)" ;;
    *:*) PATH=$PATH:/usr/sbin:/sbin command -v "${1#*:}" ;;
    *) false ;;
  esac >/dev/null 2>&1
}

# Prints the given entries that are not installed, one per line.
missing() {
  local entry
  for entry in "$@"; do
    is_installed "$entry" || echo "$entry"
  done | sort -u
}
mapfile -t required < <(missing "${required[@]}")
mapfile -t optional < <(missing "${optional[@]}")
[ $((${#required[@]} + ${#optional[@]})) -gt 0 ] || exit 0

warn_skipped() { echo "install-deps: tests that need these packages will be skipped: $*" >&2; }

as_root=()
obstacle=
if ! command -v apt-get >/dev/null; then
  obstacle=$'this system has no apt-get. Install what provides these files (Debian\'s package first):\n'
  obstacle+=$(printf '  %s\n' "${required[@]/:/: }")
elif [ "$(id -u)" -ne 0 ]; then
  as_root=(sudo)
  if ! sudo -n true 2>/dev/null && ! { [ -t 0 ] && sudo true; }; then
    obstacle="cannot install packages without root or sudo. Run this as root: $0 $*"
    obstacle+=$'\n'"These packages are missing: ${required[*]%:*}"
  fi
fi
required=("${required[@]%:*}")
optional=("${optional[@]%:*}")
if [ -n "$obstacle" ]; then
  [ ${#required[@]} -gt 0 ] || { warn_skipped "${optional[@]}" && exit 0; }
  fail "$obstacle"
fi

# Runs as root. Packages ask policy-rc.d before they start or stop a service, and systemd's presets
# before they enable one. This policy affects only this installation, so it is harmless if a crash
# leaves it behind.
install_without_services() {
  policy=/usr/sbin/policy-rc.d preset=/run/systemd/system-preset/00-graftd.preset
  mkdir -p "${preset%/*}" && exec 9<"${preset%/*}" && flock 9 || return
  [ ! -e $policy ] || grep -q GRAFTD_INSTALLING $policy || mv $policy $policy.saved || return
  trap 'rm -f $policy $preset; [ ! -e $policy.saved ] || mv $policy.saved $policy' EXIT
  cat >$policy <<'POLICY' && chmod 755 $policy && echo 'disable *' >$preset || return
#!/bin/sh
[ -z "${GRAFTD_INSTALLING:-}" ] || exit 101
[ ! -x "$0.saved" ] || exec "$0.saved" "$@"
exit 104
POLICY
  GRAFTD_INSTALLING=1 DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 \
    apt-get install -q -y --no-install-recommends "$@" 9<&-
}
install() {
  "${as_root[@]}" bash -c "$(declare -f install_without_services)"'; install_without_services "$@"' - "$@"
}

echo "install-deps: installing ${required[*]} ${optional[*]}"
"${as_root[@]}" apt-get update -q || true # One broken source need not stop the installation.
! install "${required[@]}" "${optional[@]}" || exit 0
install "${required[@]}" || fail "apt-get could not install ${required[*]}; see its output above."
for package in "${optional[@]}"; do
  install "$package" || warn_skipped "$package"
done
