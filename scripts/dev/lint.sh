#!/usr/bin/env bash
# Checks the project's rules that the compiler cannot: layering, the determinism of core/, line
# length and formatting.
# Usage: scripts/dev/lint.sh [DIRECTORY]
# Prints one line per finding, in the form FILE:LINE: MESSAGE. Exits with 1 if there is a finding.
set -u
here=$(cd "$(dirname "$0")" && pwd) || exit 2
root=$(cd "${1:-$here/../..}" && pwd) || exit 2
cd "$root" || exit 2

findings=0
report() {
  printf '%s\n' "$1"
  findings=$((findings + 1))
}

# Prints the tracked files and the untracked files that git does not ignore. Outside a git repository,
# prints all files.
list_files() {
  if git -C "$root" rev-parse --show-toplevel 2>/dev/null | grep -qxF "$root"; then
    git ls-files --cached --others --exclude-standard
  else
    find . -type f -not -path './build/*' -not -path './.git/*' | sed 's|^\./||'
  fi | while IFS= read -r file; do [ -f "$file" ] && printf '%s\n' "$file"; done | sort -u
}

all_files=$(list_files | grep -v '^viz/ui/vendor/')
matching() { printf '%s\n' "$all_files" | grep -E "$1" || true; }

# grep_rule PATTERN MESSAGE FILE...: reports every line that matches PATTERN.
grep_rule() {
  local pattern=$1 message=$2
  shift 2
  [ $# -gt 0 ] || return 0
  while IFS= read -r hit; do
    [ -n "$hit" ] && report "$(printf '%s' "$hit" | cut -d: -f1,2): $message"
  done < <(grep -nHE -- "$pattern" "$@" 2>/dev/null)
}

# code_rule PATTERN MESSAGE FILE...: like grep_rule, but ignores C++ comments and string literals.
code_rule() {
  local pattern=$1 message=$2 hit
  shift 2
  [ $# -gt 0 ] || return 0
  while IFS= read -r hit; do
    [ -n "$hit" ] && report "$hit: $message"
  done < <(perl -ne '
    BEGIN { $pattern = shift @ARGV }
    s/"([^"\\]|\\.)*"/""/g;
    s{//.*$}{};
    print "$ARGV:$.\n" if /$pattern/;
    close ARGV if eof' "$pattern" "$@")
}

check_layers() {
  local files finding
  while IFS= read -r finding; do
    [ -n "$finding" ] && report "$finding"
  done < <(python3 "$here/check-includes.py" "$root" 2>&1; python3 "$here/check-rules.py" "$root" 2>&1)
  mapfile -t files < <(matching '^core/.*\.(cpp|hpp)$' | grep -vx core/hash/digest.cpp) # includes xxHash
  grep_rule '^[[:space:]]*#[[:space:]]*include <([a-zA-Z0-9_]+/|[a-z0-9_]+\.h>|sqlite|zlib)' \
    'core/ may include only core/ and the standard library' "${files[@]}"
  while read -r count directory; do
    [ "$count" -le 60 ] ||
      report "$directory/:1: the directory has $count files, but the limit is 60; split it"
  done < <(printf '%s\n' "$all_files" | grep / | sed 's|/[^/]*$||' | sort | uniq -c)
}

check_core_determinism() {
  local files
  mapfile -t files < <(matching '^core/.*\.(cpp|hpp)$')
  [ ${#files[@]} -gt 0 ] || return 0
  code_rule '(system|steady|high_resolution)_clock|\b(clock_gettime|gettimeofday|time\(NULL)' \
    'core/ must not read a clock; pass the time as an argument' "${files[@]}"
  code_rule 'random_device|mt19937|\brand\(' \
    'core/ must get random numbers from core/base/random.hpp' "${files[@]}"
  mapfile -t files < <(matching '^core/.*\.(cpp|hpp)$' | grep -vE '^core/base/ensure\.cpp$')
  code_rule '#include <(iostream|fstream|cstdio|filesystem)>|std::c(out|err)' \
    'core/ must not perform I/O' "${files[@]}"
  code_rule 'unordered_(map|set|multi)' \
    'core/ must not use unordered containers, whose order is not deterministic' "${files[@]}"
  mapfile -t files < <(matching '^core/.*\.(cpp|hpp)$')
  code_rule '\b(throw|catch|try)\b' 'core/ must not use exceptions; return errors in a variant' \
    "${files[@]}"
  code_rule '#include <(thread|mutex|shared_mutex|condition_variable|future)>|std::(thread|jthread|mutex)' \
    'core/ must not use threads or locks' "${files[@]}"
  # SharedBytes and kv::Value have an atomic reference count, like std::shared_ptr.
  mapfile -t files < <(matching '^core/.*\.(cpp|hpp)$' | grep -vxE 'core/(base/shared_bytes|kv/mvcc/value)\.hpp')
  code_rule '#include <atomic>|std::atomic' 'core/ must not use atomics' "${files[@]}"
}

check_line_lengths() {
  local files hit
  mapfile -t files < <(matching '\.(cpp|hpp|js)$' | grep -v '\.min\.js$')
  [ ${#files[@]} -gt 0 ] || return 0
  while IFS= read -r hit; do
    [ -n "$hit" ] && report "$hit"
  done < <(awk '{ line = $0; gsub(/[\x80-\xbf]/, "", line)
                  if (length(line) > 100)
                    print FILENAME ":" FNR ": the line has " length(line) " columns, but the limit is 100" }' \
             "${files[@]}" | cat)
}

check_banned_text() {
  local files
  mapfile -t files < <(matching '\.(cpp|hpp|js|css|html|sh|py|txt|cmake|md|yaml|yml|conf)$|(^|/)Dockerfile')
  # The patterns are split so that they do not match this file.
  local task='TO''DO|FIX''ME|XX''X\b'
  grep_rule "\\b($task)" 'unfinished work; finish it or open an issue' "${files[@]}"
  local machine='/wo''rk/|/ho''me/[a-z]+/|/tmp/cmd''tmp|\.libr''ary|\bfa''rm-'
  mapfile -t files < <(printf '%s\n' "${files[@]}" | grep -vE '_test\.cpp$')
  grep_rule "($machine)" 'machine-specific path; use a relative path or an option' "${files[@]}"
  mapfile -t files < <(matching '\.(cpp|hpp)$')
  code_rule 'using namespace std;' 'do not import namespace std; qualify names with std::' "${files[@]}"
  code_rule 'std::format\b' 'use fmt::format, as spdlog does' "${files[@]}"
  mapfile -t files < <(matching '\.hpp$')
  [ ${#files[@]} -gt 0 ] || return 0
  while IFS= read -r file; do
    [ -n "$file" ] && report "$file:1: the header lacks #pragma once"
  done < <(grep -L '^#pragma once$' "${files[@]}")
}

check_format() {
  local files
  mapfile -t files < <(matching '\.(cpp|hpp)$')
  [ ${#files[@]} -gt 0 ] || return 0
  if ! command -v clang-format-22 >/dev/null; then
    report 'scripts/dev/lint.sh:1: clang-format-22 is missing; run scripts/install-deps.sh lint'
    return 0
  fi
  while IFS= read -r hit; do
    [ -n "$hit" ] && report "$hit: not formatted; run clang-format-22 -i on it"
  done < <(clang-format-22 --dry-run -Werror "${files[@]}" 2>&1 |
    sed -nE 's/^([^ :]+):([0-9]+):[0-9]+: error: .*/\1:\2/p' | awk -F: '!seen[$1]++')
}

check_layers
check_core_determinism
check_line_lengths
check_banned_text
check_format

if [ "$findings" -gt 0 ]; then
  echo "lint: $findings finding(s)"
  exit 1
fi
echo "lint: no findings in $(printf '%s\n' "$all_files" | wc -l) files"
