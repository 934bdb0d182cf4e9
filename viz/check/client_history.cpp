#include "viz/check/linearizability.hpp"
#include "viz/check/property.hpp"
#include "viz/check/written_values.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::check {

namespace {

// Each key behaves as if its operations took effect one after another, each between its call and
// its return. The events of clients tell (their clocks have to agree); a key's operations are
// searched in windows that end where one operation is alone, so that the value is known. An
// operation of unknown outcome stays: it may take effect at any later time, or never. What a client
// writes that nobody recorded is not seen at all: a value of unknown origin is no violation. Only
// times by one clock are compared: clients on another machine than the first count as not recorded.
class LinearizableKeys final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const std::string* clock = clock_of(event.body);
    if (clock == nullptr) {
      return;
    }
    if (!clock_) {
      clock_ = *clock;
    }
    if (*clock != *clock_) {
      report.record_unknown("clients run on several machines, whose clocks may differ",
                            {event_id(event)});
      return;
    }
    now_us_ = model.now_us();
    // In the order of their times: clients' events come on different ways.
    reorder_buffer_.emplace(time_of(event), BufferedEvent{event, model.now_us()});
    if (reorder_buffer_.size() > reorder_buffer_max) {
      process_oldest(report);
    }
  }

  void resolve(const Model& model, Report& report, bool at_end) override {
    now_us_ = model.now_us();
    while (
        !reorder_buffer_.empty() &&
        (at_end || reorder_buffer_.begin()->second.since_us + reorder_window_us < model.now_us())) {
      process_oldest(report);
    }
    if (at_end) {
      for (auto& [name, key] : keys_) {
        check_window(name, key, report);
      }
      keys_.clear();
      open_.clear();
      possible_count_ = 0;
    }
    std::erase_if(suspected_, [&](SuspectedViolation& suspected) {
      const bool confirmed = at_end || suspected.since_us + confirm_after_us < now_us_;
      if (confirmed) {
        report.record_violation(suspected.message, std::move(suspected.ids));
      }
      return confirmed;
    });
  }

 private:
  static constexpr std::size_t keys_max = 4096;
  static constexpr std::size_t reorder_buffer_max = 16'384;
  static constexpr std::int64_t reorder_window_us = 1'000'000;
  // So long after a fault was seen, another client's events may yet turn out to be lost or late.
  static constexpr std::int64_t confirm_after_us = 5'000'000;
  static constexpr std::size_t suspected_max = 64;
  // Of one key in one window, and clients' open ones.
  static constexpr std::size_t operations_max = 512;
  // From so many on a window does not wait for writes that have not returned.
  static constexpr std::size_t long_window_operations = 128;
  static constexpr std::size_t open_max = 16'384;
  // Of unknown outcome: so many of a key are tried in each place; what more of them, on all keys,
  // may write is only remembered.
  static constexpr std::size_t unknown_max = 64;
  static constexpr std::size_t possible_max = 65'536;
  static constexpr std::uint64_t steps_max = 200'000;

  struct BufferedEvent {
    Event event;
    std::int64_t since_us = 0;
  };

  // What no order explains, as far as clients have told.
  struct SuspectedViolation {
    std::int64_t since_us = 0;
    std::string message;
    std::vector<std::string> ids;
  };

  struct Call {
    Operation operation;
    std::string id;
    bool open = true;  // its client may still hear the outcome

    bool is_read() const { return operation.kind == OperationKind::read; }
  };

  struct Key {
    // The record may begin in the middle.
    KeyState initial = {.value = {}, .unknown = true};
    std::map<std::string, Call> calls;  // by op
    PossibleValues possible;  // by writes of unknown outcome that are no longer in `calls`
    bool abandoned = false;

    bool is_evictable() const { return calls.empty() && possible.empty() && !abandoned; }
  };

  // Nothing: no event of a client.
  static const std::string* clock_of(const Body& body) {
    if (const auto* invoke = std::get_if<Invoke>(&body)) {
      return &invoke->clock;
    }
    const auto* result = std::get_if<Return>(&body);
    return result == nullptr ? nullptr : &result->clock;
  }

  static HlcTime time_of(const Event& event) {
    return event.mono_us ? HlcTime{*event.mono_us, event.seq} : event.hlc;
  }

  // Places in one sequence; of the same instant, calls come first: that makes them overlap.
  static std::uint64_t history_time(const Event& event, bool is_return) {
    const auto us = static_cast<std::uint64_t>(std::max<std::int64_t>(0, time_of(event).us));
    return us * 2 + (is_return ? 1 : 0);
  }

  void process_oldest(Report& report) {
    const Event event = std::move(reorder_buffer_.extract(reorder_buffer_.begin()).mapped().event);
    const bool late = time_of(event).us < watermark_.us;
    watermark_ = std::max(watermark_, time_of(event));
    if (late) {
      report.record_unknown("a client event arrived too late", {event_id(event)});
      suspected_.clear();
    }
    if (event.lost_before > 0 || event.duplicate_incarnation) {
      // An operation may be among the lost events, and take effect at any later time.
      report.record_unknown("client events were lost", {event_id(event)});
      incomplete_ = true;
      suspected_.clear();
      for (auto& [name, key] : keys_) {
        reset_key(key, report);
      }
    }
    if (const auto* invoke = std::get_if<Invoke>(&event.body)) {
      on_invoke(event, *invoke, late, report);
    } else {
      Return result = std::get<Return>(event.body);
      result.status = late ? "unknown" : result.status;
      on_return(event, result, report);
    }
  }

  // A client that is started again counts its operations from 1 again.
  static std::string operation_id(const Event& event, const std::string& op) {
    return fmt::format("{}/{} {}", event.node, event.incarnation, op);
  }

  // An idle key may be forgotten: then its value is not known.
  bool reserve_key(const std::string& name) {
    if (keys_.contains(name) || keys_.size() < keys_max) {
      return true;
    }
    const auto idle = std::find_if(
        keys_.begin(), keys_.end(), [](const auto& item) { return item.second.is_evictable(); });
    if (idle == keys_.end()) {
      return false;
    }
    keys_.erase(idle);
    return true;
  }

  // What comes late may have taken effect in a window that is over: its outcome is unknown.
  void on_invoke(const Event& event, const Invoke& invoke, bool late, Report& report) {
    const std::string op = operation_id(event, invoke.op);
    if (open_.size() >= open_max || !reserve_key(invoke.key)) {
      report.record_unknown("too many keys or clients to track", {event_id(event)});
      return;
    }
    Key& key = keys_[invoke.key];
    if (key.abandoned) {
      return;
    }
    if (key.calls.size() >= operations_max) {
      report.record_unknown("too many concurrent operations on one key", {event_id(event)});
      reset_key(key, report);
    }
    Call call{.operation = {.called = history_time(event, false)}, .id = event_id(event)};
    call.operation.kind = invoke.kind == "put"   ? OperationKind::write
                          : invoke.kind == "del" ? OperationKind::remove
                                                 : OperationKind::read;
    if (call.operation.kind == OperationKind::write) {
      call.operation.value = invoke.value;
    }
    if (call.operation.kind != OperationKind::read) {
      written_.add(invoke.key, call.operation.value);
    }
    if (late && call.is_read()) {
      return;
    }
    call.open = !late;
    key.calls.insert_or_assign(op, std::move(call));
    if (!late) {
      open_.insert_or_assign(op, invoke.key);
    }
  }

  // From an unknown value. A write that is under way may have taken effect already, or may yet do
  // so: from now on it is one of unknown outcome, whatever its client is told.
  void reset_key(Key& key, Report& report) {
    for (const auto& [op, call] : key.calls) {
      open_.erase(op);
    }
    std::erase_if(key.calls, [](const auto& item) {
      return item.second.operation.returned || item.second.is_read();
    });
    key.initial = {.value = {}, .unknown = true};
    mark_outcomes_unknown(key, report);
  }

  void on_return(const Event& event, const Return& result, Report& report) {
    const std::string op = operation_id(event, result.op);
    const auto open = open_.extract(op);
    const auto key = open.empty() ? keys_.end() : keys_.find(open.mapped());
    const auto call =
        key == keys_.end() ? decltype(Key::calls)::iterator() : key->second.calls.find(op);
    if (key == keys_.end() || call == key->second.calls.end()) {
      return;
    }
    call->second.open = false;
    Operation& operation = call->second.operation;
    const bool is_read = call->second.is_read();
    if (result.status == "refused" || (is_read && result.status == "unknown")) {
      key->second.calls.erase(call);  // surely without effect
    } else if (result.status != "unknown") {
      operation.returned = history_time(event, true);
      if (is_read && result.status == "ok") {
        operation.value = result.value;
      }
      try_close_window(key->first, key->second, op, report);
    }
  }

  // Another one that has returned overlaps with it only if it returned after this was called. A
  // write that takes very long is taken for one of unknown outcome: it may come at any later time.
  void try_close_window(const std::string& name, Key& key, const std::string& op, Report& report) {
    const Operation done = key.calls.at(op).operation;
    const bool is_long = key.calls.size() >= long_window_operations;
    const bool quiescent = std::all_of(key.calls.begin(), key.calls.end(), [&](const auto& item) {
      const Call& other = item.second;
      if (other.open) {
        return is_long && !other.is_read();
      }
      return item.first == op || !other.operation.returned ||
             *other.operation.returned < done.called;
    });
    if (!quiescent) {
      return;
    }
    check_window(name, key, report);
    std::erase_if(key.calls,
                  [](const auto& item) { return item.second.operation.returned.has_value(); });
    for (const auto& [pending_op, call] : key.calls) {
      open_.erase(pending_op);
    }
    key.initial = {.value = done.kind == OperationKind::remove ? std::nullopt : done.value,
                   .unknown = false};
    mark_outcomes_unknown(key, report);
  }

  // All calls of the key are writes of unknown outcome. Any of them may come at any later time, and
  // a search that tries many in each place would have no end.
  void mark_outcomes_unknown(Key& key, Report& report) {
    if (key.calls.size() <= unknown_max) {
      for (auto& [op, call] : key.calls) {
        call.open = false;
      }
      return;
    }
    for (const auto& [op, call] : key.calls) {
      possible_count_ += key.possible.insert(call.operation.value).second ? 1U : 0U;
    }
    if (possible_count_ > possible_max) {
      report.record_unknown("too many writes with an unknown outcome; one key is no longer checked",
                            {key.calls.begin()->second.id});
      possible_count_ -= key.possible.size();
      key.possible.clear();
      key.abandoned = true;
    }
    key.calls.clear();
  }

  void check_window(const std::string& name, const Key& key, Report& report) {
    std::vector<Operation> operations;
    std::vector<std::string> ids;
    for (const auto& [op, call] : key.calls) {
      operations.push_back(call.operation);
      ids.push_back(call.id);
    }
    if (operations.empty()) {
      return;
    }
    switch (check_linearizability(operations, steps_max, key.initial, key.possible)) {
      case Linearizability::yes:
        report.record_pass();
        break;
      case Linearizability::no:
        diagnose_failure(name, key, operations, std::move(ids), report);
        break;
      case Linearizability::undecided:
        report.record_unknown("the search for a linearization of a key's operations was abandoned",
                              std::move(ids));
        break;
    }
  }

  void diagnose_failure(const std::string& name,
                        const Key& key,
                        const std::vector<Operation>& operations,
                        std::vector<std::string> ids,
                        Report& report) {
    if (incomplete_) {
      report.record_unknown("lost client events may explain the results that other clients saw",
                            std::move(ids));
      return;
    }
    PossibleValues possible = key.possible;
    for (const Operation& operation : operations) {
      if (operation.kind == OperationKind::read && !written_.contains(name, operation.value)) {
        possible.insert(operation.value);
      }
    }
    if (possible.size() > key.possible.size() &&
        check_linearizability(operations, steps_max, key.initial, possible) !=
            Linearizability::no) {
      report.record_unknown("a client read a value that no recorded client wrote recently",
                            std::move(ids));
      return;
    }
    if (suspected_.size() < suspected_max) {
      suspected_.push_back(
          {now_us_,
           fmt::format("no order of the operations on key {} explains what their clients saw",
                       name),
           std::move(ids)});
    }
  }

  std::multimap<HlcTime, BufferedEvent> reorder_buffer_;
  std::map<std::string, Key> keys_;
  std::map<std::string, std::string> open_;  // op: key
  std::size_t possible_count_ = 0;           // of all keys
  WrittenValues written_;
  std::optional<std::string> clock_;
  HlcTime watermark_;        // no event before it is waited for
  bool incomplete_ = false;  // some operations were not told
  std::vector<SuspectedViolation> suspected_;
  std::int64_t now_us_ = 0;
};

}  // namespace

void add_client_properties(std::vector<Property>& properties) {
  properties.push_back(
      {"linearizability", "Linearizability", std::make_unique<LinearizableKeys>(), {}});
}

}  // namespace graftd::viz::check
