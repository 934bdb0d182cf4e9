#!/usr/bin/env bash
# Runs pytest with the system's Python if that has Debian's packages, which a Python from pyenv or a
# virtual environment does not see. Otherwise, and in the environment of environment.yml, uses the
# python3 in PATH.
# Usage: scripts/dev/pytest.sh [ARGUMENT...]
set -eu
python=/usr/bin/python3
if compiler=$(command -v "${CXX:-c++}") && [ -d "${compiler%/*}/../conda-meta" ]; then
  python=python3
fi
"$python" -c 'import xdist' 2>/dev/null || python=python3
exec "$python" -m pytest "$@"
