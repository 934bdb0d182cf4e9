# Runs both tiers and the dev build on every change, the short tier also on Arm, and the groups every night (docs/internals/testing.md).
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        debian: ["12"]
        runner: [ubuntu-24.04]
        group: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '["", "dev"]' || '["analysis", "sanitizers", "simulation", "stress", "compatibility", "packaging"]') }}
        include:
          - debian: "13"
            runner: ubuntu-24.04
            group: ""
          - debian: "12"
            runner: ubuntu-24.04-arm
            group: short
    name: ${{ matrix.group || 'CI tests' }} on Debian ${{ matrix.debian }} (${{ matrix.runner }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    container:
      image: debian:${{ matrix.debian }}
      # The tests create namespaces, mount file systems and start a Docker daemon.
      options: --privileged --init
    env:
      CCACHE_DIR: /var/cache/ccache
    steps:
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The suite `upgrade` builds an earlier commit.
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/cache@v6
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ matrix.debian }}-${{ matrix.group }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.debian }}-${{ matrix.group }}-
      - uses: mamba-org/setup-micromamba@v3 # It provides the compiler, mypy, Kubernetes, Helm and Emscripten.
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: scripts/install-toolchain.sh
      - run: scripts/test.sh ${{ matrix.group || 'short extended' }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ matrix.debian }}-${{ matrix.group }}
          path: build/test-logs

  course:
    name: The course as one file
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: debian:12
    steps:
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: scripts/install-toolchain.sh
      - run: scripts/lessons.sh
      - uses: actions/upload-artifact@v7
        with:
          name: graftd-lessons
          path: build/web/graftd-lessons.html
          if-no-files-found: error
