#!/usr/bin/env bash
# Builds with sanitizers and runs the suites that fit them: address and undefined behaviour for the
# unit tests, the stories and the simulator, on the model of a disk and on the real store; thread
# for what has threads, and for real nodes.
# Usage: scripts/sanitize.sh [address|thread]...     (both if none is named)
# Ends with "N passed, N failed"; exit code 1 if one failed. What a suite printed is in
# build/asan/NAME.log or build/tsan/NAME.log.
set -u
repository=$(cd "$(dirname "$0")/.." && pwd) || exit 1
cd "$repository" || exit 1

kinds=("$@")
[ ${#kinds[@]} -gt 0 ] || kinds=(address thread)
for kind in "${kinds[@]}"; do
  [ "$kind" = address ] || [ "$kind" = thread ] ||
    { echo "sanitize: unknown sanitizer $kind; the choices are address and thread" >&2 && exit 2; }
done

passed=0
failed=0

# suite DIRECTORY NAME COMMAND...
suite() {
  local log=$1/$2.log name=$2 start=$SECONDS
  shift 2
  if "$@" >"$log" 2>&1; then
    passed=$((passed + 1))
    echo "sanitize: $name passed ($((SECONDS - start)) s)"
    grep '^NOT PLAYED' "$log"
  else
    failed=$((failed + 1))
    echo "sanitize: $name FAILED; the end of $log:"
    tail -n 40 "$log"
  fi
}

# build PRESET TARGET...
build() {
  local preset=$1
  shift
  cmake --preset "$preset" >/dev/null && cmake --build --preset "$preset" --target "$@" && return
  echo "sanitize: the build of $preset failed" >&2
  exit 1
}

# The programs that test the rooms of these top folders: core_kv_test, core_raft_test ...
tests_of() {
  local top
  for top in "$@"; do
    sed -nE "s|^graftd_test_module\(($top(/[a-z]+)?).*|\1_test|p" test/CMakeLists.txt | tr / _
  done
}

address() {
  local at=build/asan name units targets=(sim_test graftd_scenarios graftd_sim)
  mapfile -t units < <(tests_of core store net viz cmd)
  export ASAN_OPTIONS=detect_leaks=1:strict_string_checks=1
  export UBSAN_OPTIONS=print_stacktrace=1
  build asan "${units[@]}" "${targets[@]}"
  # Thousands of forks of a watched process take an hour; what they try, the seeds below try too.
  for name in "${units[@]}"; do
    suite $at "$name" "$at/test/$name" \
      --source-file-exclude='*enumeration_test*,*failing_disk_test*,*/log/crash_test*'
  done
  suite $at sim_test $at/test/sim/sim_test
  suite $at stories $at/graftd_scenarios test/scenarios
  suite $at seeds $at/graftd_sim --seeds 1..100 --seconds 60 --jobs 2 --within 60
  suite $at seeds_real_store $at/graftd_sim --storage real --seeds 1..100 --seconds 25 --jobs 2 --within 60
}

# The sanitizer wants its memory where a random layout may have put something else.
thread() {
  local at=build/tsan name units still=()
  mapfile -t units < <(tests_of net viz cmd)
  setarch -R true 2>/dev/null && still=(setarch -R)
  export TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1
  build tsan "${units[@]}" graftd
  for name in "${units[@]}"; do
    suite $at "$name" "${still[@]}" "$at/test/$name"
  done
  GRAFTD_E2E_HTTP_THREADS=3 suite $at e2e "${still[@]}" test/e2e/run.py --graftd $at/graftd
}

for kind in "${kinds[@]}"; do
  $kind
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
