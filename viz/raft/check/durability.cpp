#include "viz/raft/check/property.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::viz::check {
namespace {

std::string format_term(std::uint64_t term) { return fmt::format("term {}", term); }

// Checks that a node persists its term, vote and entries before it sends a message that depends on
// them. For a granted vote or an acknowledgment, the persist event must precede the send event. In
// addition, whatever a peer received (including a RequestVote or AppendEntries, which imply the
// sender's vote for itself) must still be on the sender's disk after a restart.
class PersistBeforeReply final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    if (const auto* message = std::get_if<MessageEvent>(&event.body)) {
      if (message->received) {
        on_receive(event, *message, model, report);
      } else {
        on_send(event, *message, model, report);
      }
    } else if (const auto* start = std::get_if<Start>(&event.body)) {
      on_restart(event, *start, model, report);
    }
  }

 private:
  using Kind = MessageEvent::Kind;

  // The state that a received message implies, which its sender must still have after a restart.
  struct Obligation {
    std::uint64_t incarnation = 0;
    std::uint64_t term = 0;
    std::string candidate;    // The node that the sender voted for; empty for an acknowledgment.
    std::uint64_t match = 0;  // The acknowledged index; 0 for a vote.
    std::string id;           // The ID of the receive event.
  };

  struct Restart {
    std::uint64_t incarnation = 0;
    Start restored;
    std::string id;
  };

  struct Sender {
    std::vector<Obligation> obligations;  // The latest vote and acknowledgment of each incarnation.
    std::vector<Restart> restarts;
  };

  static constexpr std::size_t history_max = 32;

  static void on_send(const Event& event,
                      const MessageEvent& message,
                      const Model& model,
                      Report& report) {
    const bool is_vote = message.kind == Kind::vote_reply && message.granted && !message.pre_vote;
    const bool is_ack = message.kind == Kind::append_reply && message.accepted;
    if (!is_vote && !is_ack) {
      return;
    }
    const NodeModel* node = &model.emitter(event);
    if (is_vote ? !node->hard_state : !node->durable) {
      report.record_unknown(fmt::format("the durable state of {} is not known", event.node),
                            {event_id(event)});
    } else if (is_vote && (node->hard_state->term != event.term ||
                           node->hard_state->voted_for != message.peer)) {
      report.record_violation(fmt::format("{} gives {} a vote in {} that is not on its disk",
                                          event.node,
                                          message.peer,
                                          format_term(event.term)),
                              {event_id(event)});
    } else if (is_ack && message.match > node->durable->index) {
      report.record_violation(
          fmt::format("{} acknowledges entry {}, but its durable log ends at {}",
                      event.node,
                      message.match,
                      node->durable->index),
          {event_id(event)});
    } else {
      report.record_pass();
    }
  }

  void on_receive(const Event& event,
                  const MessageEvent& message,
                  const Model& model,
                  Report& report) {
    Obligation obligation{.incarnation = message.sender_incarnation,
                          .term = message.term,
                          .candidate = {},
                          .match = 0,
                          .id = event_id(event)};
    if (message.kind == Kind::vote_reply && message.granted && !message.pre_vote) {
      obligation.candidate = event.node;
    } else if (message.kind == Kind::append || (message.kind == Kind::vote && !message.pre_vote)) {
      obligation.candidate = message.peer;
    } else if (message.kind == Kind::append_reply && message.accepted) {
      obligation.match = message.match;
    } else {
      return;
    }
    // Peer names are untrusted input. Dropping an obligation can only hide a violation.
    constexpr std::size_t senders_max = 256;
    if (senders_.size() >= senders_max && !senders_.contains(message.peer)) {
      return;
    }
    Sender& sender = senders_[message.peer];
    const auto after =
        std::find_if(sender.restarts.begin(), sender.restarts.end(), [&](const Restart& restart) {
          return restart.incarnation > obligation.incarnation;
        });
    if (after != sender.restarts.end()) {
      check_restart(message.peer, obligation, *after, model, report);
    } else {
      add_obligation(sender, std::move(obligation));
    }
  }

  // Keeps only the latest vote and the latest acknowledgment of each incarnation, because they
  // subsume the earlier ones.
  static void add_obligation(Sender& sender, Obligation obligation) {
    const bool is_vote = !obligation.candidate.empty();
    for (Obligation& known : sender.obligations) {
      if (known.incarnation == obligation.incarnation && known.candidate.empty() != is_vote) {
        if (std::pair(known.term, known.match) < std::pair(obligation.term, obligation.match)) {
          known = std::move(obligation);
        }
        return;
      }
    }
    if (sender.obligations.size() >= history_max) {
      sender.obligations.erase(sender.obligations.begin());
    }
    sender.obligations.push_back(std::move(obligation));
  }

  void on_restart(const Event& event, const Start& start, const Model& model, Report& report) {
    Sender& sender = senders_[event.node];
    const Restart restart{event.incarnation, start, event_id(event)};
    std::erase_if(sender.obligations, [&](const Obligation& obligation) {
      if (obligation.incarnation >= event.incarnation) {
        return false;
      }
      check_restart(event.node, obligation, restart, model, report);
      return true;
    });
    if (sender.restarts.size() >= history_max) {
      sender.restarts.erase(sender.restarts.begin());
    }
    sender.restarts.push_back(restart);
  }

  static void check_restart(const std::string& node,
                            const Obligation& obligation,
                            const Restart& restart,
                            const Model& model,
                            Report& report) {
    const Start& restored = restart.restored;
    // A node with a wiped data directory has a new storage ID and none of the old obligations.
    const std::uint64_t storage_id =
        model.storage_id_of(node, obligation.incarnation, obligation.incarnation);
    const std::uint64_t restart_storage_id =
        model.storage_id_of(node, restart.incarnation, obligation.incarnation);
    if (storage_id == 0 || restart_storage_id == 0) {
      report.record_unknown(
          fmt::format("whether {} started with its old data directory is not known", node),
          {obligation.id, restart.id});
      return;
    }
    if (storage_id != restart_storage_id || restored.term > obligation.term) {
      report.record_pass();
      return;
    }
    std::string lost;
    if (restored.term < obligation.term) {
      lost = "its " + format_term(obligation.term);
    } else if (!obligation.candidate.empty() && restored.voted_for != obligation.candidate) {
      lost =
          fmt::format("its vote for {} in {}", obligation.candidate, format_term(obligation.term));
    } else if (restored.last_entry.index < obligation.match) {
      lost = fmt::format("entry {}, which it had acknowledged", obligation.match);
    }
    if (lost.empty()) {
      report.record_pass();
    } else {
      report.record_violation(fmt::format("{} restarts and has lost {}", node, lost),
                              {obligation.id, restart.id});
    }
  }

  std::map<std::string, Sender> senders_;
};

// Checks that a node restarts with the term, vote and log that it had persisted, and with the
// entries that it had committed.
class Durability final : public Rule {
 public:
  void on_event(const Event& event, const Model& model, Report& report) override {
    const auto* start = std::get_if<Start>(&event.body);
    const std::optional<PreviousIncarnation>& previous = model.emitter(event).previous;
    if (start == nullptr || !previous) {
      return;
    }
    const std::string& last_event_id = previous->last_event_id;
    if (start->storage_id == 0 || previous->storage_id == 0) {
      report.record_unknown(
          fmt::format("whether {} started with its old data directory is not known", event.node),
          {last_event_id, event_id(event)});
      return;
    }
    if (start->storage_id != previous->storage_id) {
      return;
    }
    if (const std::string lost = describe_lost_state(*previous, *start, model); !lost.empty()) {
      report.record_violation(fmt::format("{} restarts without {}", event.node, lost),
                              {last_event_id, event_id(event)});
    } else if (!previous->hard_state || !previous->durable) {
      report.record_unknown(
          fmt::format("the previous durable state of {} is not known", event.node),
          {event_id(event)});
    } else {
      report.record_pass();
    }
    const bool in_snapshot = start->snapshot && previous->committed &&
                             start->snapshot->index >= previous->committed->index;
    if (previous->committed && !in_snapshot) {
      CommitCheck check{
          event.node, *previous->committed, start->last_entry, {last_event_id, event_id(event)}};
      if (!try_resolve(check, WaitStatus::pending, model, report)) {
        deferred_.add(std::move(check), model);
      }
    }
  }

  void resolve(const Model& model, Report& report, bool at_end) override {
    deferred_.resolve(model, at_end, [&](const CommitCheck& check, WaitStatus wait) {
      return try_resolve(check, wait, model, report);
    });
  }

 private:
  struct CommitCheck {
    std::string node;
    EntryId committed;
    EntryId last_entry;
    std::vector<std::string> ids;
  };

  // Describes the persisted state that is missing after the restart, or returns "" if none is.
  static std::string describe_lost_state(const PreviousIncarnation& previous,
                                         const Start& start,
                                         const Model& model) {
    if (previous.hard_state && start.term < previous.hard_state->term) {
      return format_term(previous.hard_state->term);
    }
    if (previous.hard_state && start.term == previous.hard_state->term &&
        !previous.hard_state->voted_for.empty() &&
        start.voted_for != previous.hard_state->voted_for) {
      return fmt::format(
          "its vote for {} in {}", previous.hard_state->voted_for, format_term(start.term));
    }
    // A conflicting suffix is truncated in the same write that appends its replacement. A shorter
    // log is therefore a loss only if it is a prefix of the old one.
    if (previous.durable && start.last_entry.index < previous.durable->index &&
        model.entries().contains(*previous.durable, start.last_entry) == Tristate::yes) {
      return fmt::format(
          "the entries from {} to {}", start.last_entry.index + 1, previous.durable->index);
    }
    return {};
  }

  static bool try_resolve(const CommitCheck& check,
                          WaitStatus wait,
                          const Model& model,
                          Report& report) {
    switch (model.entries().contains(check.last_entry, check.committed)) {
      case Tristate::yes:
        report.record_pass();
        return true;
      case Tristate::no:
        report.record_violation(
            fmt::format(
                "{} restarts without the committed entry {}", check.node, check.committed.index),
            check.ids);
        return true;
      case Tristate::unknown:
        break;
    }
    if (wait == WaitStatus::pending) {
      return false;
    }
    report.record_unknown(fmt::format("the log that {} starts with is not known", check.node),
                          check.ids);
    return true;
  }

  DeferredChecks<CommitCheck> deferred_;
};

}  // namespace

void add_durability_properties(std::vector<Property>& properties) {
  properties.push_back({"persist-before-reply",
                        "Persist before reply",
                        "no vote or acknowledgment message was seen; this check needs -trace full",
                        std::make_unique<PersistBeforeReply>(),
                        {}});
  properties.push_back({"durability",
                        "Durability",
                        "no restart of a node was seen",
                        std::make_unique<Durability>(),
                        {}});
}

}  // namespace graftd::viz::check
