#include "viz/raft/check/linearizability.hpp"
#include "viz/raft/check/property.hpp"
#include "viz/raft/check/written_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::check {

namespace {

// Checks that the operations on each key are linearizable, using the `op.invoke` and `op.return`
// events of clients.
//
// A key's history is searched in windows. A window ends with an operation that overlaps no other
// completed one, because the key's value is known after it. A write with an unknown outcome is
// carried into later windows, since it may take effect at any later time or never.
//
// Clients that emit no events are invisible, so reading a value of unknown origin is not a
// violation. Times are comparable only on one clock, so clients on a different machine than the
// first client count as not recorded.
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
    // Sort by time, because the events of different clients arrive over different paths.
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
  // A suspected violation is reported only after this delay, because events of another client may
  // still turn out to be lost or late.
  static constexpr std::int64_t confirm_after_us = 5'000'000;
  static constexpr std::size_t suspected_max = 64;
  // Maximum number of operations in one window of a key.
  static constexpr std::size_t operations_max = 512;
  // A window with this many operations no longer waits for writes that have not returned.
  static constexpr std::size_t long_window_operations = 128;
  // Maximum number of operations, over all keys, that are waiting for their return.
  static constexpr std::size_t open_max = 16'384;
  // Maximum number of writes with an unknown outcome that the search tries individually for a key.
  // If there are more, only their values are kept, in Key::possible.
  static constexpr std::size_t unknown_max = 64;
  // Maximum total size of Key::possible over all keys.
  static constexpr std::size_t possible_max = 65'536;
  // Step limit for the search of one window.
  static constexpr std::uint64_t steps_max = 200'000;

  struct BufferedEvent {
    Event event;
    std::int64_t since_us = 0;
  };

  // A window that is not linearizable according to the events received so far.
  struct SuspectedViolation {
    std::int64_t since_us = 0;
    std::string message;
    std::vector<std::string> ids;
  };

  struct Call {
    Operation operation;
    std::string id;
    bool open = true;  // The client may still receive the outcome.

    bool is_read() const { return operation.kind == OperationKind::read; }
  };

  struct Key {
    // The value at the start of the window. It is unknown at first, because the recording may begin
    // in the middle of a run.
    KeyState initial = {.value = {}, .unknown = true};
    std::map<std::string, Call> calls;  // By operation_id().
    // The values of writes with an unknown outcome that were removed from `calls`.
    PossibleValues possible;
    bool abandoned = false;  // The key exceeded possible_max and is not checked.

    bool is_evictable() const { return calls.empty() && possible.empty() && !abandoned; }
  };

  // Returns the ID of the client's clock, or null if `body` is not a client event.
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

  // Returns the event's position in the history. Within one microsecond, calls precede returns, so
  // that such operations count as concurrent.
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
      // A lost event may have been the call of a write, which can take effect at any later time.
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
      if (late) {
        result.status = "unknown";
      }
      on_return(event, result, report);
    }
  }

  // The ID includes the incarnation, because a restarted client numbers its operations from 1
  // again.
  static std::string operation_id(const Event& event, const std::string& op) {
    return fmt::format("{}/{} {}", event.node, event.incarnation, op);
  }

  // Makes room for the key `name`, evicting an idle key if necessary; the evicted key's value
  // becomes unknown. Returns false if there is no room.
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

  // A `late` write may have taken effect in a window that is already closed, so its outcome counts
  // as unknown. A late read is ignored.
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
    Call call{.operation = {.called = history_time(event, /*is_return=*/false)},
              .id = event_id(event)};
    if (invoke.kind == "put") {
      call.operation.kind = OperationKind::write;
    } else if (invoke.kind == "del") {
      call.operation.kind = OperationKind::remove;
    } else {
      call.operation.kind = OperationKind::read;
    }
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

  // Discards the key's window unchecked and starts a new one with an unknown value. A write in
  // flight may have taken effect already or may do so later, so its outcome counts as unknown
  // regardless of the response that its client receives.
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
      key->second.calls.erase(call);  // The operation had no effect.
    } else if (result.status != "unknown") {
      operation.returned = history_time(event, /*is_return=*/true);
      if (is_read && result.status == "ok") {
        operation.value = result.value;
      }
      try_close_window(key->first, key->second, op, report);
    }
  }

  // Checks and closes the key's window if the operation `op`, which has just returned, overlaps no
  // other: none is still open, and all completed ones returned before `op` was called. In a long
  // window, writes that are still open are treated as having an unknown outcome instead.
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

  // Marks the key's remaining calls, which must all be writes, as having an unknown outcome. Each
  // may take effect at any later time, so the search grows exponentially with their number. Beyond
  // unknown_max, only their values are kept.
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

  // Handles a window that is not linearizable. Records an unknown verdict if lost events or an
  // unrecorded client could explain the window, and otherwise a suspected violation.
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
  std::map<std::string, std::string> open_;  // Operation ID -> key.
  std::size_t possible_count_ = 0;           // Total size of Key::possible over all keys.
  WrittenValues written_;
  std::optional<std::string> clock_;  // The clock of the first client seen.
  HlcTime watermark_;                 // Time of the latest processed event; earlier ones are late.
  bool incomplete_ = false;           // Some client events were lost.
  std::vector<SuspectedViolation> suspected_;
  std::int64_t now_us_ = 0;
};

}  // namespace

void add_client_properties(std::vector<Property>& properties) {
  properties.push_back(
      {.name = "linearizability",
       .title = "Linearizability",
       .unchecked_reason = "no client has reported operations; run graftd client with -vizor URL",
       .rule = std::make_unique<LinearizableKeys>(),
       .report = {},
       .checks_clients = true});
}

}  // namespace graftd::viz::check
