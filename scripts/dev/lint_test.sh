#!/usr/bin/env bash
# Tests lint.sh: violates each rule in a temporary source tree and expects exactly that finding.
set -u
here=$(cd "$(dirname "$0")" && pwd)
tree=$(mktemp -d) || exit 2
trap 'rm -rf "$tree"' EXIT

failed=0
passed=0

reset_tree() {
  rm -rf "${tree:?}"/*
  mkdir -p "$tree"/{core/kv,net/{http,api},store,viz,cmd,cmake,scripts,test/net}
  cp "$here/../../.clang-format" "$tree/"
  printf 'core/kv:\nnet/http:\nnet/api: net/http\n' >"$tree/cmake/module_deps.txt"
  printf '#pragma once\n\n#include <string>\n' >"$tree/core/good.hpp"
  printf '#pragma once\n\n#include "net/http/message.hpp"\n' >"$tree/net/api/good.hpp"
}

# expect NAME TEXT: checks that lint.sh fails with a single finding that contains TEXT.
expect() {
  local output
  output=$("$here/lint.sh" "$tree" 2>&1)
  if [ $? -eq 1 ] && grep -qF -- "$2" <<<"$output" && grep -qx 'lint: 1 finding(s)' <<<"$output"; then
    passed=$((passed + 1))
  else
    printf 'FAILED: %s; expected one finding with "%s", got:\n%s\n' "$1" "$2" "$output"
    failed=$((failed + 1))
  fi
  reset_tree
}

write_file() { printf '%b' "$2" >"$tree/$1"; }
repeat() { for ((i = 0; i < $2; i++)); do printf '%s' "$1"; done; }

reset_tree
if "$here/lint.sh" "$tree" >/dev/null; then passed=$((passed + 1)); else
  echo 'FAILED: a clean tree has findings'
  failed=$((failed + 1))
fi

write_file core/a.cpp '#include "net/http/message.hpp"\n'
expect 'core includes net' 'core/a.cpp:1: core/ may not include net/: it may depend only on the standard library'
write_file core/a.cpp '#include <boost/json.hpp>\n'
expect 'core includes boost' 'core/a.cpp:1: core/ may include only'
write_file core/a.cpp '#include <unistd.h>\n'
expect 'core includes a system header' 'core/a.cpp:1: core/ may include only'
write_file net/http/a.cpp '#include "viz/gzip.hpp"\n'
expect 'net includes viz' 'net/http/a.cpp:1: net/ may not include viz/: it may depend only on core/ and store/'
write_file store/a.cpp '#include "net/http/message.hpp"\n'
expect 'store includes net' 'store/a.cpp:1: store/ may not include net/'
write_file viz/a.cpp '#include "cmd/subcommands.hpp"\n'
expect 'viz includes cmd' 'viz/a.cpp:1: viz/ may not include cmd/: it may depend only on core/, net/ and store/'
write_file net/a.cpp '#include "cmd/cli/parsing/environment.hpp"\n'
expect 'net includes cmd' 'net/a.cpp:1: net/ may not include cmd/'
write_file core/a.cpp '#include "core/kv/b.hpp"\n'
expect 'a common file includes a module' 'core/a.cpp:1: the common files of core/ may not include its module core/kv'
write_file net/http/a.cpp '#include "net/api/b.hpp"\n'
expect 'an undeclared dependency' 'net/http/a.cpp:1: net/http may not include net/api'
write_file cmake/module_deps.txt 'net/http: net/api\nnet/api: net/http\ncore/kv:\n'
expect 'a cycle' 'cmake/module_deps.txt:1: net/http depends on net/api, which is not listed before it'
write_file cmake/module_deps.txt 'net/http:\nnet/api: net/http\ncore/kv\n'
expect 'a malformed line' 'cmake/module_deps.txt:3: malformed line'
write_file net/api/good.hpp '#pragma once\n'
expect 'an unused dependency' 'cmake/module_deps.txt:1: net/api does not include net/http'
write_file net/http/a.cpp '#include <viz/gzip.hpp>\n'
expect 'an include in angle brackets' 'net/http/a.cpp:1: net/ may not include viz/'
write_file net/http/a.cpp '#include "../api/b.hpp"\n'
expect 'a relative include' 'net/http/a.cpp:1: write "../api/b.hpp" as a plain path'
write_file net/http/a.cpp '#include "net/http/../api/b.hpp"\n'
expect 'an include with .. in the middle' 'net/http/a.cpp:1: write "net/http/../api/b.hpp" as a plain path'
write_file net/http/a.cpp '/* x */ #include "viz/gzip.hpp"\n'
expect 'an include after a comment' 'net/http/a.cpp:1: net/ may not include viz/'
write_file net/http/a.cpp '// at /v1/kv/*\nauto a = "/*";\n#include "viz/gzip.hpp"\nvoid f(int /*x*/);\n'
expect 'an include after a /* that starts no comment' 'net/http/a.cpp:3: net/ may not include viz/'
write_file net/http/a.cpp '#define FILE "viz/gzip.hpp"\n#include FILE\n'
expect 'an include by a macro' 'net/http/a.cpp:2: an include must name its file'
write_file net/http/a.cpp '#include "test/net/a.hpp"\n'
expect 'the product includes a test file' 'net/http/a.cpp:1: net/ may not include test/'
mkdir "$tree/net/http/inner"
write_file net/http/inner/a.cpp '#include "net/http/message.hpp"\n'
expect 'a folder includes its parent' 'net/http/inner/a.cpp:1: a folder may not include its parent'
write_file net/http/a.ipp 'int a;\n'
expect 'another file extension' 'net/http/a.ipp:1: use the extension .cpp or .hpp'
write_file test/net/a.cpp '#include "cmd/subcommands.hpp"\n'
expect 'a test includes a higher layer' 'test/net/a.cpp:1: a test of net/ may not include cmd/'
mkdir "$tree/core/new" && write_file core/new/a.cpp '#include "core/kv/b.hpp"\n'
expect 'an undeclared module' 'core/new/a.cpp:1: the common files of core/ may not include'
for ((i = 0; i < 61; i++)); do write_file "cmd/$i.txt" 'a\n'; done
expect 'too many files' 'cmd/:1: the directory has 61 files'

write_file core/a.cpp 'auto now = std::chrono::steady_clock::now();\n'
expect 'a clock in core' 'core/a.cpp:1: core/ must not read a clock'
write_file core/a.cpp 'std::random_device device;\n'
expect 'randomness in core' 'core/a.cpp:1: core/ must get random numbers from'
write_file core/a.cpp '#include <mutex>\n'
expect 'a lock in core' 'core/a.cpp:1: core/ must not use threads'
write_file core/a.cpp 'std::thread worker;\n'
expect 'a thread in core' 'core/a.cpp:1: core/ must not use threads'
write_file core/a.cpp 'std::atomic<int> count;\n'
expect 'an atomic in core' 'core/a.cpp:1: core/ must not use atomics'
write_file core/a.cpp '#include <iostream>\n'
expect 'output in core' 'core/a.cpp:1: core/ must not perform I/O'
write_file core/a.cpp '#include <fstream>\n'
expect 'files in core' 'core/a.cpp:1: core/ must not perform I/O'
write_file core/a.cpp 'std::unordered_map<int, int> all;\n'
expect 'an unordered container in core' 'core/a.cpp:1: core/ must not use unordered containers'
write_file core/a.cpp 'void f() { throw 1; }\n'
expect 'an exception in core' 'core/a.cpp:1: core/ must not use exceptions'

write_file core/a.js "// $(repeat x 98)\\n"
expect 'a long line' 'core/a.js:1: the line has 101 columns'

write_file core/a.cpp '// TO''DO: later\n'
expect 'unfinished work' 'core/a.cpp:1: unfinished work'
write_file scripts/a.sh 'cd /ho''me/kj/graftd\n'
expect 'a machine-specific path' 'scripts/a.sh:1: machine-specific path'
write_file core/a.cpp 'using namespace std;\n'
expect 'using namespace std' 'core/a.cpp:1: do not import namespace std'
write_file cmd/a.cpp 'auto text = std::format("{}", 1);\n'
expect 'std::format' 'cmd/a.cpp:1: use fmt::format'
write_file cmd/a.cpp 'struct Lax : raft::Rules {};\n'
expect 'a subclass of the rules' 'cmd/a.cpp:1: only viz/raft/scenarios may select other rules'
write_file core/a.cpp 'void f() { options.rules = other; }\n'
expect 'other rules' 'core/a.cpp:1: only viz/raft/scenarios may select other rules'
write_file viz/a.cpp 'void f() { disk.lose_vote(); }\n'
expect 'a lost vote' 'viz/a.cpp:1: only viz/raft/scenarios may select other rules'
write_file core/a.hpp 'int f();\n'
expect 'no include guard' 'core/a.hpp:1: the header lacks #pragma once'
write_file core/a.cpp 'int  f( );\n'
expect 'an unformatted file' 'core/a.cpp:1: not formatted'

# Banned names are allowed in comments and string literals.
write_file core/a.cpp '// This comment mentions throw and steady_clock.\nconst char* text = "std::mutex";\n'
if "$here/lint.sh" "$tree" >/dev/null; then passed=$((passed + 1)); else
  echo 'FAILED: a banned name in a comment is a finding'
  failed=$((failed + 1))
fi

echo "lint_test: $passed passed, $failed failed"
[ "$failed" -eq 0 ]
