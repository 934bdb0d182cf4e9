#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"
#include "viz/ingest/event.hpp"
#include "viz/logformat/envelope.hpp"

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace graftd::viz::foreign {

// Log lines as events for the page, with what was read out of them marked as such.
class EventMaker {
 public:
  EventMaker(const Names& names, std::function<void(StoredEvent)> take)
      : names_(&names), take_(std::move(take)) {}

  // What::line begins an event, and the facts of the line follow it. `place`: "node0.log:17".
  void put(const Fact& fact, const std::string& place);
  // The line is left out, and its facts.
  void skip();
  void finish();

 private:
  void begin(const Fact& fact, const std::string& place);
  void add(const Fact& fact);

  const Names* names_;
  std::function<void(StoredEvent)> take_;
  std::optional<StoredEvent> event_;
  std::string place_;
};

// What is kept of a line for it: level, package, place in the source, message.
std::string text_of_line(const Line& line);

}  // namespace graftd::viz::foreign
