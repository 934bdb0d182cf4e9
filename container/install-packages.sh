#!/bin/sh
# Runs inside the image and installs the tools for interactive use and for graftd chaos, and etcdctl,
# which the health checks of etcd's deployments call. The libraries are graftd's own dependencies.
# The installation needs no network on the image of scripts/base-image.sh, which has run this script already.
set -eu
set -- bash curl etcd-client iproute2 iputils-ping nftables libcrypt1 libfmt9 libnghttp2-14 libsqlite3-0 libssl3
if ! dpkg-query --status "$@" >/dev/null 2>&1; then
  apt-get update -q
  DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "$@"
fi
rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/log/* \
  /usr/share/doc/* /usr/share/info/* /usr/share/man/* /usr/share/locale/*
