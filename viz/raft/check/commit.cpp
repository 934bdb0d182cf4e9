#include "viz/raft/check/property.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::viz::check {
namespace {

constexpr std::size_t terms_max = 1024;

// Checks that a leader has every entry that was committed in an earlier term (thesis figure 3.2).
class LeaderCompleteness final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    if (const auto* role = std::get_if<RoleChange>(&event.body)) {
      if (role->to == "leader") {
        on_elected(event, *role, model, report);
      }
    } else if (const auto* commit = std::get_if<Commit>(&event.body)) {
      on_commit(event, commit->to, model, report);
    }
  }

  void resolve(const Model& model, Report& report, bool at_end) override {
    deferred_.resolve(model, at_end, [&](const PendingCheck& check, WaitStatus wait) {
      return try_resolve(check, wait, model, report);
    });
  }

 private:
  struct Leader {
    std::string node;
    EntryId last_entry;
    std::string id;
  };

  struct Committed {
    EntryId entry;
    std::string id;
  };

  struct PendingCheck {
    std::uint64_t term = 0;
    Leader leader;
    Committed committed;
  };

  void on_elected(const Event& event, const RoleChange& role, const Model& model, Report& report) {
    const Leader leader{event.node, role.last_entry, event_id(event)};
    leaders_.try_emplace(event.term, leader);
    keep_highest(leaders_, terms_max);
    const Committed* highest = nullptr;
    for (const auto& [term, committed] : committed_) {
      if (term < event.term &&
          (highest == nullptr || highest->entry.index < committed.entry.index)) {
        highest = &committed;
      }
    }
    if (highest != nullptr) {
      check_or_defer({event.term, leader, *highest}, model, report);
    }
  }

  void on_commit(const Event& event, const EntryId& entry, const Model& model, Report& report) {
    Committed& highest = committed_[event.term];
    if (entry.index > highest.entry.index) {
      highest = {entry, event_id(event)};
    }
    keep_highest(committed_, terms_max);
    // The election of a later term's leader may have been reported before this commit.
    for (auto it = leaders_.upper_bound(event.term); it != leaders_.end(); ++it) {
      check_or_defer({it->first, it->second, {entry, event_id(event)}}, model, report);
    }
  }

  void check_or_defer(PendingCheck check, const Model& model, Report& report) {
    if (!try_resolve(check, WaitStatus::pending, model, report)) {
      deferred_.add(std::move(check), model);
    }
  }

  static bool try_resolve(const PendingCheck& check,
                          WaitStatus wait,
                          const Model& model,
                          Report& report) {
    switch (model.entries().contains(check.leader.last_entry, check.committed.entry)) {
      case Tristate::yes:
        report.record_pass();
        return true;
      case Tristate::no:
        report.record_violation(
            fmt::format("{} leads term {} without {}, which was committed before",
                        check.leader.node,
                        check.term,
                        format_entry(check.committed.entry.index)),
            {check.committed.id, check.leader.id});
        return true;
      case Tristate::unknown:
        break;
    }
    if (wait == WaitStatus::pending) {
      return false;
    }
    report.record_unknown("the entries before a leader's last one are not known",
                          {check.leader.id});
    return true;
  }

  std::map<std::uint64_t, Leader> leaders_;  // By term.
  // By term: the highest entry committed in that term.
  std::map<std::uint64_t, Committed> committed_;
  DeferredChecks<PendingCheck> deferred_;
};

// Returns the event's body if it is a commit that a leader reached by counting replicas, otherwise
// null.
const Commit* quorum_commit(const Event& event) {
  const auto* commit = std::get_if<Commit>(&event.body);
  return commit != nullptr && commit->by_quorum ? commit : nullptr;
}

// Checks that only a leader commits by counting replicas, and only entries of its own term (thesis
// §3.6.2, figure 3.7).
class CommitRule final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const Commit* commit = quorum_commit(event);
    if (commit == nullptr) {
      return;
    }
    const std::string& role = model.emitter(event).role;
    if (commit->to.term != event.term) {
      report.record_violation(
          fmt::format("{} leads term {} and commits {} of term {} by counting replicas",
                      event.node,
                      event.term,
                      format_entry(commit->to.index),
                      commit->to.term),
          {event_id(event)});
    } else if (!role.empty() && role != "leader") {
      report.record_violation(event.node + " commits by counting replicas but is not the leader",
                              {event_id(event)});
    } else {
      report.record_pass();
    }
  }
};

// Checks that a leader commits an entry only when a majority of the voters has it, as shown by
// their acknowledgments and the leader's own disk write. PersistBeforeReply checks that an
// acknowledged entry is on the follower's disk.
class CommitQuorum final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const Commit* commit = quorum_commit(event);
    if (commit == nullptr) {
      return;
    }
    const NodeModel& node = model.emitter(event);
    if (node.configurations.empty()) {
      report.record_unknown(fmt::format("the configuration of {} is not known", event.node),
                            {event_id(event)});
      return;
    }
    const std::vector<Voter>& voters = node.configurations.back().voters;
    const std::size_t needed = voters.size() / 2 + 1;
    const auto replicas = static_cast<std::size_t>(
        std::count_if(voters.begin(), voters.end(), [&](const Voter& voter) {
          return has_replicated(node, voter.name, commit->to.index);
        }));
    if (replicas >= needed) {
      report.record_pass();
    } else if (node.full_trace != true || !node.received.complete || !node.durable) {
      report.record_unknown(fmt::format("the acknowledgments sent to {} are not known", event.node),
                            {event_id(event)});
    } else {
      report.record_violation(
          fmt::format("{} commits {}, which only {} of {} voters have on their disks",
                      event.node,
                      format_entry(commit->to.index),
                      replicas,
                      voters.size()),
          {event_id(event)});
    }
  }

 private:
  static bool has_replicated(const NodeModel& leader,
                             const std::string& voter,
                             std::uint64_t index) {
    if (voter == leader.name) {
      return leader.durable && leader.durable->index >= index;
    }
    const auto match = leader.received.acknowledged.find(voter);
    return match != leader.received.acknowledged.end() && match->second >= index;
  }
};

// Checks that a follower commits and acknowledges only entries that AppendEntries has shown to
// match the leader's log. After that point, its log may still hold entries of an earlier leader.
class CommitVerified final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const NodeModel& node = model.emitter(event);
    if (const auto* message = std::get_if<MessageEvent>(&event.body)) {
      if (!message->received && message->kind == MessageEvent::Kind::append_reply &&
          message->accepted) {
        check_reply(event, *message, node.received, report);
      }
    } else if (const auto* commit = std::get_if<Commit>(&event.body)) {
      if (commit->by_leader) {
        check_commit(event, *commit, node, report);
      }
    }
  }

 private:
  static void check_reply(const Event& event,
                          const MessageEvent& reply,
                          const ReceivedInTerm& received,
                          Report& report) {
    if (!received.matched || !received.complete) {
      report.record_unknown(fmt::format("the messages that {} received are not known", event.node),
                            {event_id(event)});
    } else if (reply.match <= *received.matched) {
      report.record_pass();
    } else {
      report.record_violation(
          fmt::format("{} acknowledges entries up to {}, but matched its leader only up to {}",
                      event.node,
                      reply.match,
                      *received.matched),
          {event_id(event)});
    }
  }

  static void check_commit(const Event& event,
                           const Commit& commit,
                           const NodeModel& node,
                           Report& report) {
    const std::uint64_t matched = node.received.matched.value_or(0);
    if (commit.to.index <= matched) {
      report.record_pass();
    } else if (node.full_trace != true || !node.received.complete) {
      report.record_unknown(fmt::format("the messages that {} received are not known", event.node),
                            {event_id(event)});
    } else {
      report.record_violation(
          fmt::format("{} commits up to {}, but matched its leader only up to {}",
                      event.node,
                      commit.to.index,
                      matched),
          {event_id(event)});
    }
  }
};

}  // namespace

void add_commit_properties(std::vector<Property>& properties) {
  properties.push_back({"leader-completeness",
                        "Leader completeness",
                        "no election that follows a commit was seen",
                        std::make_unique<LeaderCompleteness>(),
                        {}});
  properties.push_back({"commit-rule",
                        "Commit rule",
                        "no commit by a leader was seen",
                        std::make_unique<CommitRule>(),
                        {}});
  properties.push_back(
      {"commit-quorum",
       "Commit quorum",
       "no commit by a leader was seen with its acknowledgments; this check needs -trace full",
       std::make_unique<CommitQuorum>(),
       {}});
  properties.push_back({"commit-verified",
                        "Commit verified",
                        "no replication to a follower was seen; this check needs -trace full",
                        std::make_unique<CommitVerified>(),
                        {}});
}

}  // namespace graftd::viz::check
