#pragma once

#include "viz/explain/catalog.hpp"
#include "viz/logformat/envelope.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::viz::explain {

// The level of a log line, independent of the program's spelling. `none` means that the line has no
// level, as in the systemd journal or a Go panic.
enum class LineLevel : std::uint8_t { debug, info, none, warning, error, fatal };

// The result of looking up one log line.
struct Classification {
  Signal signal = Signal::uncataloged;
  LineLevel level = LineLevel::none;
  const CatalogRow* row = nullptr;  // Null if the message is not in the catalog.
  std::string_view peer;            // The ID, address or name of the other member; may be empty.
  std::string_view error{};         // The `error` field of an uncataloged line; may be empty.
  std::int64_t duration_us = 0;     // The delay or clock difference that the line reports, or 0.
};

// Looks `line` up in the catalog. Returns nullopt if the line is neither in the catalog nor a
// warning or error. The views in the result point into `line`. Thread-safe.
std::optional<Classification> classify_line(logformat::Line& line);

// Returns sentences on what `line`, which has `signal`, adds to the explanation of that signal,
// such as the reason for an exit. Returns an empty string if it adds nothing. Thread-safe.
std::string describe_details(Signal signal, logformat::Line& line);

}  // namespace graftd::viz::explain
