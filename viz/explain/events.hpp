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

// Converts log lines into events for the web UI's event views. Each line becomes one
// ingest::StoredEvent. If the line's records imply a change of the member's state, such as a new
// role, the event carries that change and is marked as inferred.
class EventBuilder {
 public:
  // Creates a builder that passes each finished event to `on_event`. `names` must be finalized and
  // must outlive this object.
  EventBuilder(const MemberNames& names, std::function<void(ingest::StoredEvent)> on_event)
      : names_(&names), on_event_(std::move(on_event)) {}

  // Processes the next record. A RecordKind::line record emits the event under construction and
  // begins a new one, whose ID is `location` (such as "node0.log:17"). A RecordKind::native record
  // (a structured graftd event) emits the event under construction and then its own. Any other
  // record adds details to the event under construction, and is ignored if there is none.
  void add(const LogRecord& record, const std::string& location);
  // Call this instead of add() to omit a line. Emits the previous line's event, so that the omitted
  // line's remaining records are ignored instead of being added to that event.
  void skip();
  // Emits the event of the last line, if it has not been emitted yet. Call it after the last
  // record.
  void finish();

 private:
  void begin_event(const LogRecord& record, const std::string& location);
  void apply_record(const LogRecord& record);

  const MemberNames* names_;
  std::function<void(ingest::StoredEvent)> on_event_;
  std::optional<ingest::StoredEvent> event_;  // The event that is being built, if any.
  std::string location_;                      // The file name and line number of event_.
};

// Encodes the level, module, source location and message of `line` as the text of a
// RecordKind::line record, for EventBuilder to decode. The message is truncated to 300 bytes and
// the other parts to 64 bytes.
std::string encode_line(const logformat::Line& line);

}  // namespace graftd::viz::explain
