#pragma once

#include "cmd/chaos/host.hpp"

#include <cstdint>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

namespace graftd::chaos {

// The beginning or end of a fault, as reported to the user and to vizor, the web UI.
struct FaultEvent {
  bool is_begin = true;     // False if the fault has ended.
  std::string id;           // The fault's ID.
  std::string kind;         // For example "delay" or "partition".
  std::string description;  // "delay 200ms to 192.168.0.11 on eth0"
  // Additional fields as (name, value) pairs, for example ("device", "eth0").
  std::vector<std::pair<std::string, std::string>> details;
  std::optional<std::int64_t> expires_ms;  // Planned end in Unix milliseconds, if any.
};

// Formats `event` as one line of JSON without a trailing newline, timestamped `now_ms` (Unix
// milliseconds). The object has both the log fields ("@level", "@message", ...) that users and log
// tools read, and the event header that vizor needs to show the fault in the web UI.
std::string format_event_line(const FaultEvent& event, std::int64_t now_ms);

// Returns the URL of a vizor without its credentials and its "#token=...", for use in messages.
std::string without_secrets(const std::string& url);

// Returns the POST request that sends `line`, from format_event_line(), to vizor (the web UI) at
// `url`, for example "http://vizor:8090" or "vizor:8090/log". The port defaults to 8090 and the
// path to /log. The link that a demo prints is such a URL, also with a token. Throws
// cli::UsageError if `url` is invalid.
HttpRequest make_vizor_request(const std::string& url, const std::string& line);

// Posts `line`, from format_event_line(), to vizor (the web UI) at `url`; does nothing if `url` is
// empty. A failed delivery only prints a warning to `err`, because the fault itself is unaffected.
void notify_vizor(Host& host, const std::string& url, const std::string& line, std::ostream& err);

}  // namespace graftd::chaos
