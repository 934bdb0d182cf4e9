#!/usr/bin/env bash
# Runs clang-tidy 14 with the checks in .clang-tidy on the product's code, one module per core.
# Tests are not checked. Exits with 1 if there is a finding.
# Usage: scripts/clang-tidy.sh [MODULE...]
#   MODULE   for example core/raft, or net for the files directly in net/ (default: all modules)
set -eu
cd "$(dirname "$0")/.."
if ! command -v clang-tidy-14 >/dev/null; then
  echo 'clang-tidy: clang-tidy-14 is missing; run scripts/install-deps.sh clang' >&2
  exit 2
fi
cmake --preset release >/dev/null
# Some modules include the headers that protoc generates.
cmake --build --preset release --target messages/etcd.pb.h messages/health.pb.h \
  messages/etcd_records.pb.h >/dev/null
exec python3 scripts/run_clang.py tidy "$@"
