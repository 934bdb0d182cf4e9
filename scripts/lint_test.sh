#!/usr/bin/env bash
# Plants one violation of each rule in a tree of its own and checks that lint.sh finds exactly it.
set -u
here=$(cd "$(dirname "$0")" && pwd)
tree=$(mktemp -d) || exit 2
trap 'rm -rf "$tree"' EXIT

failed=0
passed=0

fresh_tree() {
  rm -rf "${tree:?}"/*
  mkdir -p "$tree"/{core/kv,net/{http,api},store,viz,cmd,cmake,scripts,test/net}
  cp "$here/../.clang-format" "$tree/"
  printf 'core/kv:\nnet/http:\nnet/api: net/http\n' >"$tree/cmake/module_deps.txt"
  printf '#pragma once\n\n#include <string>\n' >"$tree/core/good.hpp"
  printf '#pragma once\n\n#include "net/http/message.hpp"\n' >"$tree/net/api/good.hpp"
}

# expect NAME TEXT: tidy fails, with one finding, which contains TEXT.
expect() {
  local output
  output=$("$here/lint.sh" "$tree" 2>&1)
  if [ $? -eq 1 ] && grep -qF -- "$2" <<<"$output" && grep -qx 'tidy: 1 finding(s)' <<<"$output"; then
    passed=$((passed + 1))
  else
    printf 'FAILED: %s; expected one finding with "%s", got:\n%s\n' "$1" "$2" "$output"
    failed=$((failed + 1))
  fi
  fresh_tree
}

plant() { printf '%b' "$2" >"$tree/$1"; }
repeat() { for ((i = 0; i < $2; i++)); do printf '%s' "$1"; done; }

# As clang-format breaks them.
wide=$(repeat w 50)
long_head="int f(int a,\\n      int $wide,\\n      int v$wide)"
long_constructor="A::A(int $wide, int a)\\n    : a_(a),\\n      b_(a),\\n      c_($wide),\\n      d_($wide)"

fresh_tree
if "$here/lint.sh" "$tree" >/dev/null; then passed=$((passed + 1)); else
  echo 'FAILED: a clean tree has findings'
  failed=$((failed + 1))
fi

plant core/a.cpp '#include "net/http/message.hpp"\n'
expect 'core includes net' 'core/a.cpp:1: core/ may not include net/: below core/ is the standard library'
plant core/a.cpp '#include <boost/json.hpp>\n'
expect 'core includes boost' 'core/a.cpp:1: core includes only'
plant core/a.cpp '#include <unistd.h>\n'
expect 'core includes the system' 'core/a.cpp:1: core includes only'
plant net/http/a.cpp '#include "store/sqlite.hpp"\n'
expect 'net meets store' 'net/http/a.cpp:1: net/ may not include store/: below net/ is core/'
plant store/a.cpp '#include "net/http/message.hpp"\n'
expect 'store meets net' 'store/a.cpp:1: store/ may not include net/'
plant viz/a.cpp '#include "store/sqlite.hpp"\n'
expect 'viz meets store' 'viz/a.cpp:1: viz/ may not include store/: below viz/ is core/ and net/'
plant net/a.cpp '#include "cmd/cli/arguments.hpp"\n'
expect 'net includes cmd' 'net/a.cpp:1: net/ may not include cmd/'
plant core/a.cpp '#include "core/kv/b.hpp"\n'
expect 'a word includes a room' 'core/a.cpp:1: the files directly in core/ are the words'
plant net/http/a.cpp '#include "net/api/b.hpp"\n'
expect 'a room includes one above it' 'net/http/a.cpp:1: net/http may not include net/api'
plant cmake/module_deps.txt 'net/http: net/api\nnet/api: net/http\ncore/kv:\n'
expect 'a circle' 'cmake/module_deps.txt:1: net/http uses net/api, which does not stand above it'
plant cmake/module_deps.txt 'net/http:\nnet/api: net/http\ncore/kv\n'
expect 'a line that is none' 'cmake/module_deps.txt:3: a line is a room, a colon and the rooms that it uses'
plant net/api/good.hpp '#pragma once\n'
expect 'what nobody needs' 'cmake/module_deps.txt:1: net/api may include net/http, and does not'
plant net/http/a.cpp '#include <store/sqlite.hpp>\n'
expect 'an include in angle brackets' 'net/http/a.cpp:1: net/ may not include store/'
plant net/http/a.cpp '#include "../api/b.hpp"\n'
expect 'an include from where it stands' 'net/http/a.cpp:1: write where "../api/b.hpp" is from the top'
plant net/http/a.cpp '#include "net/http/../api/b.hpp"\n'
expect 'an include that turns back' 'net/http/a.cpp:1: write where "net/http/../api/b.hpp" is from the top'
plant net/http/a.cpp '/* x */ #include "store/sqlite.hpp"\n'
expect 'an include behind a comment' 'net/http/a.cpp:1: net/ may not include store/'
plant net/http/a.cpp '// at /v1/kv/*\nauto a = "/*";\n#include "store/sqlite.hpp"\nvoid f(int /*x*/);\n'
expect 'an include behind what begins no comment' 'net/http/a.cpp:3: net/ may not include store/'
plant net/http/a.cpp '#define FILE "store/sqlite.hpp"\n#include FILE\n'
expect 'an include by a macro' 'net/http/a.cpp:2: an include names its file'
plant net/http/a.cpp '#include "test/net/a.hpp"\n'
expect 'a test in the product' 'net/http/a.cpp:1: net/ may not include test/'
plant net/http/a.ipp 'int a;\n'
expect 'another ending' 'net/http/a.ipp:1: sources end with .cpp'
plant test/net/a.cpp '#include "cmd/command_spec.hpp"\n'
expect 'a test that reaches up' 'test/net/a.cpp:1: a test of net/ may not include cmd/'
mkdir "$tree/core/new" && plant core/new/a.cpp '#include "core/good.hpp"\n'
expect 'a folder that is no room' 'core/new/a.cpp:1: core/new is no room'
for ((i = 0; i < 41; i++)); do plant "cmd/$i.txt" 'a\n'; done
expect 'a row of files' 'cmd/:1: 41 files side by side'

plant core/a.cpp 'auto now = std::chrono::steady_clock::now();\n'
expect 'a clock in core' 'core/a.cpp:1: no clock in core'
plant core/a.cpp 'std::random_device chance;\n'
expect 'chance in core' 'core/a.cpp:1: no chance in core'
plant core/a.cpp '#include <mutex>\n'
expect 'a lock in core' 'core/a.cpp:1: no thread and no lock'
plant core/a.cpp 'std::thread worker;\n'
expect 'a thread in core' 'core/a.cpp:1: no thread and no lock'
plant core/a.cpp '#include <iostream>\n'
expect 'output in core' 'core/a.cpp:1: no I/O in core'
plant core/a.cpp '#include <fstream>\n'
expect 'files in core' 'core/a.cpp:1: no I/O in core'
plant core/a.cpp 'std::unordered_map<int, int> all;\n'
expect 'an unordered container in core' 'core/a.cpp:1: no unordered container'
plant core/a.cpp 'void f() { throw 1; }\n'
expect 'an exception in core' 'core/a.cpp:1: no exception in core'

plant core/a.js "// $(repeat x 98)\\n"
expect 'a long line' 'core/a.js:1: 101 columns'
plant core/a.cpp "$long_head {\\n$(repeat '  ++a;\n' 67)  return a;\\n}\\n"
expect 'a long function' 'core/a.cpp:1: a function of 72 lines'
plant core/a.cpp "$long_constructor {\\n$(repeat '  ++a;\n' 68)}\\n"
expect 'a long constructor' 'core/a.cpp:1: a function of 74 lines'

plant core/a.cpp '// TO''DO: later\n'
expect 'an open task' 'core/a.cpp:1: an open task'
plant scripts/a.sh 'cd /ho''me/kj/graftd\n'
expect 'a path of one machine' 'scripts/a.sh:1: a path of one machine'
plant core/a.cpp 'using namespace std;\n'
expect 'using namespace std' 'core/a.cpp:1: write std::'
plant cmd/a.cpp 'auto text = std::format("{}", 1);\n'
expect 'std::format' 'cmd/a.cpp:1: not in GCC 12'
plant core/a.hpp 'int f();\n'
expect 'no guard' 'core/a.hpp:1: a header begins with'
plant core/a.cpp 'int  f( );\n'
expect 'an unformatted file' 'core/a.cpp:1: not formatted'

# Names in comments and strings are no finding.
plant core/a.cpp '// Nobody may throw here, and no steady_clock.\nconst char* text = "std::mutex";\n'
if "$here/lint.sh" "$tree" >/dev/null; then passed=$((passed + 1)); else
  echo 'FAILED: a banned name in a comment is a finding'
  failed=$((failed + 1))
fi

echo "tidy_test: $passed passed, $failed failed"
[ "$failed" -eq 0 ]
