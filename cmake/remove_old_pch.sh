#!/bin/sh
# Runs a compiler's command line, but first removes the precompiled header that it will write, if any.
#
# ccache mistakes an existing precompiled header for an input of the command that replaces it, and so
# a fresh clone would not find the new header in the cache. That clone would then miss every object as
# well: ccache identifies an object by the bytes of its header, and GCC never writes the same ones twice.
set -eu
for argument; do
  case $argument in
    *.gch) rm -f "$argument" ;;
  esac
done
exec "$@"
