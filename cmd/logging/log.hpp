#pragma once

#include "cmd/logging/log_line.hpp"
#include "core/types.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <string>

// The log of a node or of vizor, written to standard error through spdlog. After start_log(), any
// thread may log. Logging never blocks: lines that cannot be written are dropped and counted.
namespace graftd::logging {

// Sets the name in each line, the minimum level and the format. Call it before other threads log.
void initialize(const std::string& node, Level min_level, Format format = Format::text);

// Returns true if the log is JSON or goes to the systemd journal, so that plain lines must not be
// mixed into it.
bool is_machine_readable();

void log_at(Level level, const Message& message);
void log_info(const std::string& text, const Fields& fields = {});
void log_warning(const std::string& text, const Fields& fields = {});
void log_error(const std::string& text, const Fields& fields = {});

// Logs a persistent problem. An identical line is logged at most once in ten minutes.
void log_persistent_warning(const std::string& text, const Fields& fields = {});

// Returns a callback for libraries that report free text. It logs `text` with the reported text in
// the field `detail`.
std::function<void(const std::string&)> detail_logger(Level level, const std::string& text);

// Tells new sentences from those that were said lately. Two faults that last take turns, so the
// last sentence alone is not enough to know.
class Deduplicator {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr Duration repeat_interval = std::chrono::minutes(10);
  // That are remembered. At this limit the oldest is forgotten.
  static constexpr std::size_t messages_max = 256;

  bool is_new(const std::string& message, Clock::time_point now = Clock::now());

 private:
  std::map<std::string, Clock::time_point> logged_at_;
};

}  // namespace graftd::logging
