#include "viz/raft/check/property.hpp"

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>

namespace graftd::viz::check {

namespace {

// Checks that a leader only appends to its log and never overwrites or removes entries (thesis
// figure 3.2).
class LeaderAppendOnly final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const NodeModel& node = model.emitter(event);
    const auto* truncate = std::get_if<Truncate>(&event.body);
    const auto* append = std::get_if<Append>(&event.body);
    if (truncate == nullptr && append == nullptr) {
      return;
    }
    if (node.role.empty()) {
      report.record_unknown(fmt::format("whether {} leads is not known", event.node),
                            {event_id(event)});
    } else if (node.role != "leader") {
      return;
    } else if (truncate != nullptr) {
      report.record_violation(
          fmt::format(
              "{} is the leader but truncates its log from index {}", event.node, truncate->from),
          {event_id(event)});
    } else {
      check_append(event, *append, node, report);
    }
  }

 private:
  static void check_append(const Event& event,
                           const Append& append,
                           const NodeModel& node,
                           Report& report) {
    if (!node.last_entry) {
      report.record_unknown(fmt::format("the end of the log of {} is not known", event.node),
                            {event_id(event)});
    } else if (append.first != node.last_entry->index + 1) {
      report.record_violation(
          fmt::format("{} is the leader and its log ends at {}, but it appends at {}",
                      event.node,
                      node.last_entry->index,
                      append.first),
          {event_id(event)});
    } else {
      report.record_pass();
    }
  }
};

// Checks that two logs with an entry of the same index and term are identical through that entry,
// which takes one comparison of the cumulative log hashes. Also checks that each append continues
// at the end of the node's log.
class LogMatching final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    for (const Conflict& conflict : model.conflicts()) {
      if (conflict.kind == Conflict::Kind::entry) {
        report.record_violation(
            fmt::format("two logs differ up to {} although its term is the same",
                        format_entry(conflict.index)),
            {model.event_id_of(conflict.other), event_id(event)});
        return;
      }
    }
    if (const auto* append = std::get_if<Append>(&event.body)) {
      check_append(event, *append, model, report);
    } else if (std::holds_alternative<Persist>(event.body) ||
               std::holds_alternative<RoleChange>(event.body)) {
      report.record_pass();
    }
  }

 private:
  static void check_append(const Event& event,
                           const Append& append,
                           const Model& model,
                           Report& report) {
    const std::optional<EntryId>& last_entry = model.emitter(event).last_entry;
    std::uint64_t index = append.first;
    for (const EntryId& entry : append.entries) {
      if (entry.index != index) {
        report.record_violation(
            fmt::format("{} appends {} out of order", event.node, format_entry(entry.index)),
            {event_id(event)});
        return;
      }
      ++index;
    }
    if (!last_entry) {
      report.record_unknown(fmt::format("the end of the log of {} is not known", event.node),
                            {event_id(event)});
    } else if (append.first != last_entry->index + 1 ||
               append.prev_log_hash != last_entry->log_hash) {
      report.record_violation(
          fmt::format("{} appends at {} after a log that ends at {} with a different entry",
                      event.node,
                      append.first,
                      last_entry->index),
          {event_id(event)});
    } else {
      report.record_pass();
    }
  }
};

// Checks that no two nodes commit or apply different entries at an index, or reach different
// states.
class StateMachineSafety final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    if (std::holds_alternative<Snapshot>(event.body)) {
      return;  // The Snapshots rule reports these conflicts.
    }
    for (const Conflict& conflict : model.conflicts()) {
      if (conflict.kind == Conflict::Kind::committed) {
        report.record_violation(
            fmt::format("two different entries are committed at {}", conflict.index),
            {model.event_id_of(conflict.other), event_id(event)});
        return;
      }
      if (conflict.kind == Conflict::Kind::state) {
        report.record_violation("two different states after " + format_entry(conflict.index),
                                {model.event_id_of(conflict.other), event_id(event)});
        return;
      }
    }
    if (std::holds_alternative<Apply>(event.body) || std::holds_alternative<Commit>(event.body)) {
      report.record_pass();
    }
  }
};

// Checks that a snapshot matches the log and the state that other nodes had at its index.
class Snapshots final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const auto* snapshot = std::get_if<Snapshot>(&event.body);
    if (snapshot == nullptr) {
      return;
    }
    if (!model.conflicts().empty()) {
      report.record_violation(
          fmt::format("the snapshot up to {} differs from the state of other nodes at that index",
                      format_entry(snapshot->last_entry.index)),
          {model.event_id_of(model.conflicts().front().other), event_id(event)});
    } else {
      report.record_pass();
    }
  }
};

// Checks that a node never regresses. Its term never decreases, even across restarts. Within an
// incarnation, the commit index only advances, entries are applied in order and only once
// committed, and committed entries are never truncated. A clock that goes backward is suspicious
// but violates no Raft rule, so it gives an unknown verdict.
class Monotonic final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const NodeModel& node = model.emitter(event);
    const std::uint64_t term = previous_term(event, node);
    if (event.term != 0 && event.term < term) {
      fail(
          event, fmt::format("goes back from term {} to {}", text(term), text(event.term)), report);
    } else if (node.seq != 0 && !(node.hlc < event.hlc)) {
      report.record_unknown(fmt::format("the clock of {} went backward", event.node),
                            {event_id(event)});
    } else if (const auto* commit = std::get_if<Commit>(&event.body)) {
      check_commit(event, *commit, node.commit, report);
    } else if (const auto* apply = std::get_if<Apply>(&event.body)) {
      check_apply(event, *apply, node, report);
    } else if (const auto* truncate = std::get_if<Truncate>(&event.body)) {
      if (node.commit && truncate->from <= *node.commit) {
        fail(event,
             fmt::format("removes entries from {}, but had committed up to {}",
                         text(truncate->from),
                         text(*node.commit)),
             report);
      } else {
        report.record_pass();
      }
    }
  }

 private:
  // Returns the term below which `event` must not fall. A node with a wiped data directory is a
  // different node and starts from 0.
  static std::uint64_t previous_term(const Event& event, const NodeModel& node) {
    const auto* start = std::get_if<Start>(&event.body);
    const bool same_storage = start != nullptr && node.previous && start->storage_id != 0 &&
                              node.previous->storage_id == start->storage_id;
    return same_storage ? node.previous->term : node.term;
  }

  static std::string text(std::uint64_t value) { return std::to_string(value); }

  static void fail(const Event& event, const std::string& message, Report& report) {
    report.record_violation(fmt::format("{} {}", event.node, message), {event_id(event)});
  }

  static void check_commit(const Event& event,
                           const Commit& commit,
                           std::optional<std::uint64_t> previous_commit,
                           Report& report) {
    if (commit.to.index <= commit.from || (previous_commit && commit.from != *previous_commit)) {
      fail(
          event,
          fmt::format("commits from {} to {}{}",
                      text(commit.from),
                      text(commit.to.index),
                      previous_commit ? ", but had committed up to " + text(*previous_commit) : ""),
          report);
    } else {
      report.record_pass();
    }
  }

  static void check_apply(const Event& event,
                          const Apply& apply,
                          const NodeModel& node,
                          Report& report) {
    if (node.applied && apply.first != *node.applied + 1) {
      fail(event,
           fmt::format("applies entry {} after {}", text(apply.first), text(*node.applied)),
           report);
    } else if (node.commit && apply.last > *node.commit) {
      fail(event,
           fmt::format("applies entry {}, but has committed only up to {}",
                       text(apply.last),
                       text(*node.commit)),
           report);
    } else {
      report.record_pass();
    }
  }
};

}  // namespace

void add_log_properties(std::vector<Property>& properties) {
  properties.push_back({"leader-append-only",
                        "Leader append-only",
                        "no append by a leader was seen; this check needs -trace full",
                        std::make_unique<LeaderAppendOnly>(),
                        {}});
  properties.push_back({"log-matching",
                        "Log matching",
                        "no log hashes were seen",
                        std::make_unique<LogMatching>(),
                        {}});
  properties.push_back({"state-machine-safety",
                        "State machine safety",
                        "no committed or applied entry was seen",
                        std::make_unique<StateMachineSafety>(),
                        {}});
  properties.push_back(
      {"snapshots", "Snapshots", "no snapshot was seen", std::make_unique<Snapshots>(), {}});
}

void add_progress_properties(std::vector<Property>& properties) {
  properties.push_back({"monotonic",
                        "Monotonic",
                        "no change of a term or an index was seen",
                        std::make_unique<Monotonic>(),
                        {}});
}

}  // namespace graftd::viz::check
