#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"
#include "viz/ingest/event.hpp"
#include "viz/logformat/envelope.hpp"

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace graftd::viz::explain {

// Log lines as events for the page, with what was read out of them marked as such.
class EventBuilder {
 public:
  EventBuilder(const MemberNames& names, std::function<void(ingest::StoredEvent)> on_event)
      : names_(&names), on_event_(std::move(on_event)) {}

  // What::line begins an event, and the facts of the line follow it. `place`: "node0.log:17".
  void add(const LogRecord& record, const std::string& location);
  // The line is left out, and its facts.
  void skip();
  void finish();

 private:
  void begin_event(const LogRecord& record, const std::string& location);
  void apply_record(const LogRecord& record);

  const MemberNames* names_;
  std::function<void(ingest::StoredEvent)> on_event_;
  std::optional<ingest::StoredEvent> event_;
  std::string location_;
};

// What is kept of a line for it: level, package, place in the source, message.
std::string encode_line(const logformat::Line& line);

}  // namespace graftd::viz::explain
