#!/usr/bin/env bash
# Installs the Debian packages that building graftd needs, and those of each named group. Does
# nothing if all of them are installed already.
# Usage: scripts/install-deps.sh [GROUP...]
#   quick      unit tests and lint
#   e2e        end-to-end tests and the executed documentation
#   ui         tests of the web UI
#   clang      sanitizers, fuzzers and clang-tidy
#   static     shellcheck and flake8
#   machines   tests in Docker, qemu and fresh Debian systems
#   programs   Patroni and etcd client libraries
#   manifests  tests of kubeadm and the Helm chart
#   package    scripts/package.sh and scripts/release.sh
#   bench      scripts/bench.sh
set -eu

required=(g++ cmake ninja-build ccache libcli11-dev libboost1.81-dev libboost-json1.81-dev
  libsqlite3-dev libspdlog-dev libfmt-dev doctest-dev zlib1g-dev libprotobuf-dev protobuf-compiler
  libnghttp2-dev libssl-dev libcrypt-dev libxxhash-dev libjemalloc-dev libyaml-cpp-dev esbuild zopfli)
# If one of these cannot be installed, the tests that need it are skipped.
optional=()
for group in "$@"; do
  case $group in
    quick)
      required+=(python3 perl git clang-format iproute2 nftables procps)
      optional+=(mold libtcmalloc-minimal4)
      ;;
    e2e)
      required+=(python3 curl iproute2 nftables procps openssl nodejs)
      optional+=(zsh fish mandoc sslscan tcpdump etcd-server etcd-client prometheus golang-go
        golang-github-hashicorp-raft-dev libfaketime)
      ;;
    ui) required+=(nodejs npm chromium) ;;
    clang) required+=(clang libclang-rt-14-dev clang-tidy-14) ;;
    static) required+=(shellcheck flake8) ;;
    machines)
      optional+=(docker.io iptables debootstrap qemu-system-x86 busybox-static cpio util-linux
        debhelper lintian docker-compose)
      ;;
    programs) optional+=(patroni python3-etcd postgresql python3-etcd3gw nodejs npm) ;;
    manifests) required+=(python3-yaml) ;;
    package) required+=(debhelper) ;;
    bench) required+=(etcd-server python3 openssl golang-go golang-golang-x-net-dev libbenchmark-dev) ;;
    *)
      echo "install-deps: unknown group \"$group\"; the groups are listed at the top of $0" >&2
      exit 2
      ;;
  esac
done

if ! command -v dpkg-query >/dev/null; then
  echo "install-deps: this system is not Debian; install the equivalents of these packages:" \
    "${required[*]} ${optional[*]}" >&2
  exit 1
fi

# A program may have been installed by other means than its Debian package.
declare -A program_of=([g++]=g++ [cmake]=cmake [ninja-build]=ninja [ccache]=ccache [nodejs]=node
  [npm]=npm [chromium]=chromium [python3]=python3 [curl]=curl [iproute2]=tc [nftables]=nft
  [clang]=clang++ [clang-format]=clang-format [procps]=ps [docker.io]=dockerd [iptables]=iptables
  [etcd-server]=etcd [debootstrap]=debootstrap [qemu-system-x86]=qemu-system-x86_64
  [cpio]=cpio [prometheus]=promtool [git]=git [shellcheck]=shellcheck [flake8]=flake8)
is_installed() {
  local program=${program_of[$1]:-}
  [ "$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null)" = installed ] ||
    { [ -n "$program" ] && PATH=$PATH:/usr/sbin:/sbin command -v "$program" >/dev/null; }
}

# Prints the given packages that are not installed, one per line.
missing() {
  local package
  for package in "$@"; do
    is_installed "$package" || echo "$package"
  done | sort -u
}
mapfile -t required < <(missing "${required[@]}")
mapfile -t optional < <(missing "${optional[@]}")
[ $((${#required[@]} + ${#optional[@]})) -gt 0 ] || exit 0

warn_skipped() { echo "install-deps: tests that need these packages will be skipped: $*" >&2; }

as_root=()
if [ "$(id -u)" -ne 0 ]; then
  if command -v sudo >/dev/null && { [ -t 0 ] || sudo -n true 2>/dev/null; }; then
    as_root=(sudo)
  elif [ ${#required[@]} -eq 0 ]; then
    warn_skipped "${optional[@]}"
    exit 0
  else
    echo "install-deps: cannot install packages without root or sudo. Run this as root:" >&2
    echo "  apt-get install --no-install-recommends ${required[*]} ${optional[*]}" >&2
    exit 1
  fi
fi

install() {
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "$@"
}
echo "install-deps: installing ${required[*]} ${optional[*]}"
"${as_root[@]}" apt-get update -q
! install "${required[@]}" "${optional[@]}" || exit 0
if ! install "${required[@]}"; then
  echo "install-deps: apt-get could not install ${required[*]}; see its output above" >&2
  exit 1
fi
for package in "${optional[@]}"; do
  install "$package" || warn_skipped "$package"
done
