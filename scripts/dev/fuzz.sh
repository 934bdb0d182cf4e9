#!/usr/bin/env bash
# Fuzzes the parsers of external input, starting from the corpus in test/stress/fuzz/corpus. An input that
# causes a crash is saved as build/fuzz/found/NAME-*; add it to the corpus archive with the fix.
# Usage: scripts/dev/fuzz.sh [--seconds N] [NAME...]
#   --seconds N   how long each fuzzer runs (default 8); two run at a time
#   NAME          http (HTTP requests), etcd (etcd requests), frames (peer streams), rows (stored
#                 rows), events (vizor's input), backup (snapshot files), wal (etcd's log) or
#                 segment (archives and stored values); default: all
set -u
repository=$(cd "$(dirname "$0")/../.." && pwd) || exit 1
cd "$repository" || exit 1
seconds=8
names=()
while [ $# -gt 0 ]; do
  case "$1" in
    --seconds) seconds=${2:?'fuzz: --seconds needs a number'} && shift ;;
    -*) echo "fuzz: unknown option $1; the only option is --seconds" >&2 && exit 2 ;;
    *) names+=("$1") ;;
  esac
  shift
done
[ ${#names[@]} -gt 0 ] || names=(http etcd frames rows events backup wal segment)
for name in "${names[@]}"; do
  [ -f "test/stress/fuzz/corpus/$name.tar.gz" ] ||
    { echo "fuzz: unknown target $name; the targets are http, etcd, frames, rows, events, backup, wal and segment" >&2 && exit 2; }
done

cmake --preset fuzz >/dev/null || exit 1
cmake --build --preset fuzz --target "${names[@]/#/fuzz_}" || exit 1
mkdir -p build/fuzz/found

# fuzz_one NAME SECONDS: runs one fuzzer. New inputs are written to build/, never to the source tree.
fuzz_one() {
  local name=$1 seconds=$2 log=build/fuzz/$1.log new_inputs=build/fuzz/new-$1
  local corpus=build/fuzz/corpus-$1
  mkdir -p "$new_inputs" "$corpus"
  tar -xzf "test/stress/fuzz/corpus/$name.tar.gz" -C "$corpus" || return 1
  # A search for leaks after each input and the entropic schedule would take 90% of the etcd fuzzer's time.
  # Leaks are still reported when the fuzzer exits.
  if "build/fuzz/test/stress/fuzz/fuzz_$name" -max_total_time="$seconds" -timeout=5 -rss_limit_mb=1024 \
    -detect_leaks=0 -entropic=0 -max_len=4096 -artifact_prefix="build/fuzz/found/$name-" -print_final_stats=1 \
    "$new_inputs" "$corpus" >"$log" 2>&1; then
    echo "fuzz: $name: $(sed -n 's/^stat::number_of_executed_units: *//p' "$log") inputs," \
      "$(sed -n 's/.*cov: \([0-9]*\).*/\1/p' "$log" | tail -n 1) edges, nothing found"
  else
    tail -n 40 "$log"
    echo "fuzz: $name FAILED; the input is in build/fuzz/found, the log in $log"
    return 1
  fi
}
export -f fuzz_one
printf '%s\n' "${names[@]}" | xargs -P 2 -I{} bash -c 'fuzz_one "$@"' _ {} "$seconds"
