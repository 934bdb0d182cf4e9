#pragma once

#include "core/json_writer.hpp"
#include "viz/log_notice.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace graftd::viz::sources {

// A way into vizor besides HTTP. It works on the loop's thread from the moment it is made until it
// is destroyed.
class Source {
 public:
  Source() = default;
  virtual ~Source() = default;
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;
};

// What a source is given; tests bring their own.
struct Env {
  // Takes documents, one a line, and calls `done` when they are read. False: no room now; then the
  // same documents are to be brought again later, and nothing more is to be read until they are
  // taken.
  std::function<bool(std::string documents, std::function<void()> done)> deliver;
  // Writes a line to vizor's log.
  NoticeLogger logger;
  std::function<std::int64_t()> now_us;
};

// To a document that is being written; the last brace is the writer's.
inline void append_string_field(std::string& document,
                                std::string_view name,
                                std::string_view text) {
  document += document.empty() ? "{\"" : ",\"";
  document += name;
  document += "\":";
  append_ascii_json_string(document, text);
}

}  // namespace graftd::viz::sources
