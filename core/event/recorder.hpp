#pragma once

#include "core/event/event.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace graftd::event {

// The time at which something happened, and where the events that tell of it go.
struct Context {
  Timestamps now;
  std::vector<Event>& events;
};

// The one place where events are numbered and stamped, and the keeper of the hybrid logical clock
// that events and messages share.
class Recorder {
 public:
  Recorder(NodeId node, Incarnation incarnation, TraceLevel trace);

  // Nobody should build an event that nobody will be told.
  bool is_full_trace() const { return trace_ == TraceLevel::full; }

  bool is_enabled(const Body& body) const {
    return trace_ != TraceLevel::off && describe(body).trace_level <= trace_;
  }

  // A new input: what is recorded now has no cause yet, or that of an earlier turn.
  void begin_step(std::uint64_t cause = 0) { cause_ = cause; }

  std::uint64_t cause() const { return cause_; }

  // Returns the event's number, 0 when this level is not told.
  std::uint64_t record(Context& ctx,
                       Body&& body,
                       std::string_view file = __builtin_FILE(),
                       int line = __builtin_LINE());

  // The same, and what follows in this turn is caused by it.
  void record_as_cause(Context& ctx,
                       Body&& body,
                       std::string_view file = __builtin_FILE(),
                       int line = __builtin_LINE());

  void set_term(Term term) { term_ = term; }

  // Advances the clock for something that happens here now.
  Hlc advance_clock(WallInstant wall);
  // The clock of a message that was received: everything after it is later. False: it is so far
  // ahead of ours that it is not taken over, or one broken clock would set all others.
  bool merge_clock(Hlc remote, WallInstant wall);
  static constexpr Duration clock_skew_max = std::chrono::minutes(10);

  std::string format_message_id(const NodeId& from, MessageId id) const;

 private:
  NodeId node_;
  Incarnation incarnation_;
  TraceLevel trace_;
  Term term_;
  Hlc clock_;
  std::uint64_t seq_ = 0;
  std::uint64_t cause_ = 0;
};

}  // namespace graftd::event
