#!/bin/sh
# Runs inside the image and installs the tools for interactive use and for graftd chaos, and etcdctl,
# which the health checks of etcd's deployments call. The libraries are graftd's own dependencies.
# Uses container/offline/packages if it has packages, and otherwise apt.
set -eu
packages='bash curl etcd-client iproute2 iputils-ping nftables libcrypt1 libnghttp2-14 libsqlite3-0 libssl3'
# scripts/base-image.sh uses --list to download the packages in advance.
if [ "${1:-}" = --list ]; then
  echo "$packages"
  exit 0
fi
here=$(dirname "$0")
if ls "$here"/offline/packages/*.deb >/dev/null 2>&1; then
  dpkg -i "$here"/offline/packages/*.deb
else
  apt-get update -q
  # shellcheck disable=SC2086 # The list must be split into words.
  apt-get install -q -y --no-install-recommends $packages
fi
rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/log/* \
  /usr/share/doc/* /usr/share/man/* /usr/share/locale/*
