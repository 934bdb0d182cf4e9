#include "viz/check/property.hpp"

#include <memory>
#include <optional>
#include <string>

namespace graftd::viz::check {

namespace {

// A leader never changes its log, it only adds to it (thesis figure 3.2).
class LeaderAppendOnly final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    const NodeModel& node = model.teller(seen);
    const auto* cut = std::get_if<Truncate>(&seen.body);
    const auto* append = std::get_if<Append>(&seen.body);
    if (cut == nullptr && append == nullptr) {
      return;
    }
    if (node.role.empty()) {
      report.unknown("whether " + seen.node + " leads is not known", {id_of(seen)});
    } else if (node.role != "leader") {
      return;
    } else if (cut != nullptr) {
      report.violated(seen.node + " is the leader but truncates its log from index " +
                          std::to_string(cut->from),
                      {id_of(seen)});
    } else {
      look_at_append(seen, *append, node, report);
    }
  }

 private:
  static void look_at_append(const Seen& seen,
                             const Append& append,
                             const NodeModel& node,
                             Report& report) {
    if (!node.tip) {
      report.unknown("the end of the log of " + seen.node + " is not known", {id_of(seen)});
    } else if (append.first != node.tip->index + 1) {
      report.violated(seen.node + " is the leader and its log ends at " +
                          std::to_string(node.tip->index) + ", but it appends at " +
                          std::to_string(append.first),
                      {id_of(seen)});
    } else {
      report.held();
    }
  }
};

// Two entries of one index and term are the same, and so is everything before them: the hash chain
// says so in one comparison. Within a node, a log goes on where it ended.
class LogMatching final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    for (const Conflict& conflict : model.conflicts()) {
      if (conflict.kind == Conflict::Kind::entry) {
        report.violated("two logs differ up to " + entry_text(conflict.index) +
                            " although its term is the same",
                        {model.id_of(conflict.other), id_of(seen)});
        return;
      }
    }
    if (const auto* append = std::get_if<Append>(&seen.body)) {
      look_at_append(seen, *append, model, report);
    } else if (std::holds_alternative<Persist>(seen.body) ||
               std::holds_alternative<RoleChange>(seen.body)) {
      report.held();
    }
  }

 private:
  static void look_at_append(const Seen& seen,
                             const Append& append,
                             const Model& model,
                             Report& report) {
    const std::optional<Place>& tip = model.teller(seen).tip;
    std::uint64_t index = append.first;
    for (const Place& entry : append.entries) {
      if (entry.index != index++) {
        report.violated(seen.node + " appends " + entry_text(entry.index) + " out of order",
                        {id_of(seen)});
        return;
      }
    }
    if (!tip) {
      report.unknown("the end of the log of " + seen.node + " is not known", {id_of(seen)});
    } else if (append.first != tip->index + 1 || append.before != tip->chain) {
      report.violated(seen.node + " appends at " + std::to_string(append.first) +
                          " after a log that ends at " + std::to_string(tip->index) +
                          " with a different entry",
                      {id_of(seen)});
    } else {
      report.held();
    }
  }
};

// No two servers apply different entries at one index, or come to different states.
class StateMachineSafety final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    if (std::holds_alternative<Snapshot>(seen.body)) {
      return;  // a property of its own
    }
    for (const Conflict& conflict : model.conflicts()) {
      if (conflict.kind == Conflict::Kind::committed) {
        report.violated("two different entries are committed at " + std::to_string(conflict.index),
                        {model.id_of(conflict.other), id_of(seen)});
        return;
      }
      if (conflict.kind == Conflict::Kind::state) {
        report.violated("two different states after " + entry_text(conflict.index),
                        {model.id_of(conflict.other), id_of(seen)});
        return;
      }
    }
    if (std::holds_alternative<Apply>(seen.body) || std::holds_alternative<Commit>(seen.body)) {
      report.held();
    }
  }
};

// A snapshot is of the log and the state that others had at its index.
class Snapshots final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    const auto* snapshot = std::get_if<Snapshot>(&seen.body);
    if (snapshot == nullptr) {
      return;
    }
    if (!model.conflicts().empty()) {
      report.violated("the snapshot up to " + entry_text(snapshot->tip.index) +
                          " differs from the state of other nodes at that index",
                      {model.id_of(model.conflicts().front().other), id_of(seen)});
    } else {
      report.held();
    }
  }
};

// What only grows: the term, over restarts too; within an incarnation what is committed and what is
// applied, in order and not beyond; and what is committed stays. A clock that goes back breaks no
// rule of Raft, but something is wrong with it.
class Monotonic final : public Rule {
 public:
  void look(const Seen& seen, const Model& model, Report& report) override {
    const NodeModel& node = model.teller(seen);
    const std::uint64_t term = term_before(seen, node);
    if (seen.term != 0 && seen.term < term) {
      fail(seen, "goes back from term " + text(term) + " to " + text(seen.term), report);
    } else if (node.seq != 0 && !(node.stamp < seen.stamp)) {
      report.unknown("the clock of " + seen.node + " went backward", {id_of(seen)});
    } else if (const auto* commit = std::get_if<Commit>(&seen.body)) {
      look_at_commit(seen, *commit, node.commit, report);
    } else if (const auto* apply = std::get_if<Apply>(&seen.body)) {
      look_at_apply(seen, *apply, node, report);
    } else if (const auto* cut = std::get_if<Truncate>(&seen.body)) {
      if (node.commit && cut->from <= *node.commit) {
        fail(seen,
             "removes entries from " + text(cut->from) + ", but had committed up to " +
                 text(*node.commit),
             report);
      } else {
        report.held();
      }
    }
  }

 private:
  // An emptied directory is another server, whose terms begin anew.
  static std::uint64_t term_before(const Seen& seen, const NodeModel& node) {
    const auto* start = std::get_if<Start>(&seen.body);
    const bool same_disk = start != nullptr && node.before && start->directory != 0 &&
                           node.before->directory == start->directory;
    return same_disk ? node.before->term : node.term;
  }

  static std::string text(std::uint64_t value) { return std::to_string(value); }

  static void fail(const Seen& seen, const std::string& what, Report& report) {
    report.violated(seen.node + " " + what, {id_of(seen)});
  }

  static void look_at_commit(const Seen& seen,
                             const Commit& commit,
                             std::optional<std::uint64_t> before,
                             Report& report) {
    if (commit.to.index <= commit.from || (before && commit.from != *before)) {
      fail(seen,
           "commits from " + text(commit.from) + " to " + text(commit.to.index) +
               (before ? ", but had committed up to " + text(*before) : ""),
           report);
    } else {
      report.held();
    }
  }

  static void look_at_apply(const Seen& seen,
                            const Apply& apply,
                            const NodeModel& node,
                            Report& report) {
    if (node.applied && apply.first != *node.applied + 1) {
      fail(seen, "applies entry " + text(apply.first) + " after " + text(*node.applied), report);
    } else if (node.commit && apply.last > *node.commit) {
      fail(seen,
           "applies entry " + text(apply.last) + ", but has committed only up to " +
               text(*node.commit),
           report);
    } else {
      report.held();
    }
  }
};

}  // namespace

void add_log_properties(std::vector<Property>& properties) {
  properties.push_back(
      {"leader-append-only", "Leader append-only", std::make_unique<LeaderAppendOnly>(), {}});
  properties.push_back({"log-matching", "Log matching", std::make_unique<LogMatching>(), {}});
  properties.push_back(
      {"state-machine-safety", "State machine safety", std::make_unique<StateMachineSafety>(), {}});
  properties.push_back({"snapshots", "Snapshots", std::make_unique<Snapshots>(), {}});
}

void add_progress_properties(std::vector<Property>& properties) {
  properties.push_back({"monotonic", "Monotonic", std::make_unique<Monotonic>(), {}});
}

}  // namespace graftd::viz::check
