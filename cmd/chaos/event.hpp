#pragma once

#include "cmd/chaos/host.hpp"

#include <cstdint>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

namespace graftd::chaos {

// A fault begins or ends, as people and vizor are told.
struct FaultEvent {
  bool is_begin = true;
  std::string id;
  std::string kind;
  std::string description;  // "delay 200ms to 192.168.0.11 on eth0"
  std::vector<std::pair<std::string, std::string>> details;
  std::optional<std::int64_t> expires_ms;
};

// One line without its end: the keys of the nodes' log lines for people and old tools, and the
// envelope of vizor's events, by which the fault is drawn on the page.
std::string format_event_line(const FaultEvent& event, std::int64_t now_ms);

// "http://vizor:8090", "vizor:8090/log". Throws BadUsage.
HttpRequest make_vizor_request(const std::string& url, const std::string& line);

// Posts the line to vizor. A vizor that does not answer is a warning: the fault itself is in force.
void notify_vizor(Host& host, const std::string& url, const std::string& line, std::ostream& err);

}  // namespace graftd::chaos
