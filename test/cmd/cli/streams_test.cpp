#include "cmd/cli/streams.hpp"

#include "cmd/cli/output.hpp"

#include <doctest/doctest.h>

#include <sstream>

// Tests progress lines and colors, which are used only on a terminal.

namespace graftd::cli {
namespace {

struct CapturedStreams {
  std::istringstream in;
  std::ostringstream out;
  std::ostringstream err;

  Streams streams(bool is_terminal) {
    return {
        .in = in, .out = out, .err = err, .err_is_terminal = is_terminal, .use_color = is_terminal};
  }
};

TEST_CASE("the progress line is erased at the end, and is shown only on a terminal") {
  CapturedStreams captured;
  ProgressLine(captured.streams(true)).update("half");
  CHECK(captured.err.str() == "\r\x1b[Khalf\r\x1b[K");
  captured.err.str("");
  ProgressLine(captured.streams(false)).update("half");
  { const ProgressLine silent(captured.streams(true)); }
  CHECK(captured.err.str().empty());
}

TEST_CASE("colors do not change the width of columns") {
  CapturedStreams captured;
  const std::vector<Row> rows = {{"ID", "ROLE"}, {"a", ""}};
  CHECK(format_table(captured.streams(false), rows, {Color::gray, std::nullopt}) ==
        "ID  ROLE\na\n");
  CHECK(format_table(captured.streams(true), rows, {std::nullopt, Color::red}) ==
        "ID  ROLE\n\x1b[31ma\x1b[0m\n");
}

}  // namespace
}  // namespace graftd::cli
