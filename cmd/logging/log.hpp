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
namespace graftd {

// Sets the name in each line, the minimum level and the format. Call it before other threads log.
void start_log(const std::string& node, LogLevel least, LogFormat format = LogFormat::text);

// Returns true if the log is JSON or goes to the systemd journal, so that plain lines must not be
// mixed into it.
bool log_is_machine_read();

void log_at(LogLevel level, const LogMessage& message);
void log_info(const std::string& text, const LogFields& fields = {});
void log_warning(const std::string& text, const LogFields& fields = {});
void log_error(const std::string& text, const LogFields& fields = {});

// Logs a persistent problem. An identical line is logged at most once in ten minutes.
void log_lasting_warning(const std::string& text, const LogFields& fields = {});

// Returns a callback for libraries that report free text. It logs `text` with the reported text in
// the field `detail`.
std::function<void(const std::string&)> detail_logger(LogLevel level, const std::string& text);

// Tells new sentences from those that were said lately. Two faults that last take turns, so the
// last sentence alone is not enough to know.
class Repetition {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr Duration said_again_after = std::chrono::minutes(10);
  // That are remembered. At this limit the oldest is forgotten.
  static constexpr std::size_t sentences_max = 256;

  bool is_new(const std::string& sentence, Clock::time_point now = Clock::now());

 private:
  std::map<std::string, Clock::time_point> said_at_;
};

}  // namespace graftd
