#include "cmd/sim/output/describe.hpp"

#include "core/kv/command.hpp"
#include "core/overloaded.hpp"
#include "core/replica/payloads.hpp"

namespace graftd::sim {

namespace {

std::string text_of(Index index) { return std::to_string(index.value); }

std::string join(const std::vector<NodeId>& ids) {
  std::string text;
  for (const NodeId& id : ids) {
    text += (text.empty() ? "" : ",") + id.text;
  }
  return text;
}

// Messages are shown where they are sent and delivered; the rest says nothing of its own.
template <class Body>
std::string describe_body(const Body&) {
  return "";
}

std::string describe_body(const event::NodeStart& it) {
  return "starts in term " + std::to_string(it.restored_term.value) + " with " +
         describe(it.restored_tip);
}

std::string describe_body(const event::LogLine& it) {
  std::string text = it.level + ": " + it.message;
  for (const auto& [key, value] : it.details) {
    if (key != "from" && key != "kind") {  // the scenario shows the offending message itself
      text += " " + key + "=" + value;
    }
  }
  return text;
}

std::string describe_body(const event::TimerFire& it) {
  return it.timer == "heartbeat" ? "" : std::string(it.timer) + " timer";
}

std::string describe_body(const event::TermChange& it) {
  return "term " + std::to_string(it.from.value) + " to " + std::to_string(it.to.value) + ": " +
         std::string(it.why);
}

std::string describe_body(const event::RoleChange& it) {
  return std::string(it.from) + " becomes " + std::string(it.to) + ": " + std::string(it.why) +
         (it.votes.empty() ? "" : ", votes " + join(it.votes)) + ", last " + describe(it.tip);
}

std::string describe_body(const event::LeaderSeen& it) { return "leader is " + it.leader.text; }

std::string describe_body(const event::Vote& it) {
  return std::string(it.granted ? "grants " : "refuses ") + it.candidate.text +
         (it.pre ? " a pre-vote" : " a vote") + " in term " + std::to_string(it.term.value) +
         (it.why.empty() ? "" : ": " + std::string(it.why));
}

std::string describe_body(const event::HardStatePersist& it) {
  return "persisted term " + std::to_string(it.term.value) + " vote " +
         (it.voted_for ? it.voted_for->text : "none");
}

std::string describe_body(const event::QuorumCheck& it) {
  return it.ok ? "" : "hears no quorum, only " + join(it.heard);
}

std::string describe_body(const event::Transfer& it) {
  return "transfer to " + it.to.text + " " + std::string(it.phase);
}

std::string describe_body(const event::PeerConnection& it) {
  return "link to " + it.peer.text + " " + it.state;
}

std::string describe_body(const event::LogAppend& it) {
  std::string text = "appends";
  for (const event::EntrySummary& entry : it.entries) {
    text += " " + describe(Position{entry.index, entry.term, {}}) + " " + entry.op;
    text += entry.key.empty() ? "" : " " + entry.key;
  }
  return text;
}

std::string describe_body(const event::LogTruncate& it) {
  return "cuts off " + text_of(it.from) + " to " + text_of(it.old_last);
}

std::string describe_body(const event::LogCompact& it) {
  return "compacts its log to " + text_of(it.to);
}

std::string describe_body(const event::SnapshotBegin& it) {
  return "saves its state at " + describe(it.position);
}

std::string describe_body(const event::SnapshotEnd& it) {
  return "has saved its state at " + describe(it.position);
}

std::string describe_body(const event::SnapshotInstall& it) {
  return "installs the state of " + it.from.text + " at " + describe(it.position);
}

std::string describe_body(const event::Progress& it) {
  return it.peer.text + " is at match " + text_of(it.match) + " next " + text_of(it.next) + " " +
         std::string(it.state);
}

std::string describe_body(const event::Commit& it) {
  return "commits " + text_of(it.from.next()) + " to " + text_of(it.to) + " by " +
         std::string(it.by);
}

std::string describe_body(const event::Apply& it) {
  return "applies " + text_of(it.first) + " to " + text_of(it.last);
}

std::string describe_body(const event::Decide& it) {
  return "decides " + text_of(it.index) + ": " + (it.held ? "then" : "else") + ", " +
         std::to_string(it.keys_changed) + " keys at revision " + std::to_string(it.revision.value);
}

std::string describe_body(const event::ConfigurationChange& it) {
  return "members at " + text_of(it.index) + " " + std::string(it.phase) + ": " +
         describe(it.configuration);
}

std::string at(Index index, Term term) { return text_of(index) + "@" + std::to_string(term.value); }

std::string describe_body(const AppendRequest& it) {
  std::string text = it.entries.empty() ? "heartbeat" : "append";
  text += " after " + at(it.prev_index, it.prev_term);
  for (const Entry& entry : it.entries) {
    text += " [" + describe(entry) + "]";
  }
  text += " commit " + text_of(it.commit);
  return it.round == 0 ? text : text + " round " + std::to_string(it.round);
}

std::string describe_body(const AppendReply& it) {
  std::string text = it.accepted ? "accepted to " : "rejected after ";
  text += text_of(it.match);
  if (!it.accepted) {
    text += " hint " + at(it.hint_index, it.hint_term);
  }
  return it.round == 0 ? text : text + " round " + std::to_string(it.round);
}

// Simulated messages, even forged ones, have well-formed payloads.
template <class Decoded>
Decoded payload_of(const MessageBody& body) {
  return std::get<Decoded>(decode_payload(body).value());
}

std::string describe_body(const InstallRequest& it) {
  const auto chunk = payload_of<SnapshotChunk>(it);
  std::string text = "state at " + at(it.position.index, it.position.term) + " part " +
                     std::to_string(it.part) + (it.done ? ", the last:" : ":");
  const auto sessions = std::ranges::count_if(
      chunk.records, [](const Record& record) { return !is_page_of_history(record.name); });
  if (sessions > 0) {
    text += " " + std::to_string(sessions) + " of sessions";
  }
  for (const Cell& cell : chunk.cells) {
    text += " " + cell.key + "=" + cell.versioned.value;
  }
  return text;
}

std::string describe_body(const InstallReply& it) {
  return it.match.value > 0 ? "has the state to " + text_of(it.match)
                            : "wants part " + std::to_string(it.part);
}

std::string describe_body(const VoteRequest& it) {
  return std::string(it.pre ? "pre-vote?" : "vote?") + " last " + at(it.last_index, it.last_term) +
         (it.transfer ? " transfer" : "");
}

std::string describe_body(const VoteReply& it) {
  return std::string(it.pre ? "pre-vote " : "vote ") + (it.granted ? "granted" : "refused");
}

std::string describe_body(const WriteInProgress&) { return "write in progress"; }

std::string describe_body(const TimeoutNow&) { return "campaign now"; }

std::string in_session(const std::optional<SessionKey>& key) {
  return key ? " as " + key->client + ":" + std::to_string(key->sequence) : "";
}

std::string describe_command(const Noop&) { return "noop"; }

std::string describe_command(const Put& put) {
  std::string text = "put";
  for (const KeyValue& pair : put.pairs) {
    text += " " + pair.key + "=" + pair.value;
  }
  return text;
}

std::string describe_command(const Delete& del) { return "delete " + del.key; }

std::string describe_command(const ChangeConfiguration& change) {
  return "members " + describe(change.configuration);
}

std::string describe_command(const CompactHistory& it) {
  return "compact to " +
         (it.to ? "revision " + std::to_string(it.to->value) : "the current revision");
}

std::string describe_command(const LeaseCheckpoint& it) {
  return "checkpoint of " + std::to_string(it.deadlines.size()) + " leases";
}

std::string describe_command(const BumpRevision&) { return "bump the revision"; }

std::string describe_range(const KeyRange& keys) {
  return keys == only(keys.from) ? keys.from : keys.from + ".." + keys.to.value_or("");
}

std::string text_of(LeaseId id) {
  return id == lease_granted_here ? "it" : std::to_string(id.value);
}

std::string describe_operation(const Operation& operation) {
  return std::visit(overloaded{
                        [](const KeyValue& it) {
                          return "put " + it.key + "=" + it.value +
                                 (it.lease == LeaseId{} ? "" : " tied to " + text_of(it.lease));
                        },
                        [](const EraseKeys& it) { return "erase " + describe_range(it.keys); },
                        [](const ReadKeys& it) { return "read " + describe_range(it.keys); },
                        [](const GrantLease& it) {
                          return "lease for " + std::to_string(it.time.count()) + " us";
                        },
                        [](const EndLease& it) { return "end lease " + text_of(it.id); },
                        [](const ChangeKey& it) { return "change " + it.key; },
                        [](const InnerTransaction&) { return std::string("a transaction"); },
                    },
                    operation);
}

std::string describe_command(const KeyTransaction& it) {
  std::string text = "if";
  for (const Comparison& comparison : it.comparisons) {
    text += " " + describe_range(comparison.keys);
  }
  for (const auto& [name, operations] : {std::pair(" then", it.then), {" else", it.otherwise}}) {
    text += name;
    for (const Operation& operation : operations) {
      text += " (" + describe_operation(operation) + ")";
    }
  }
  return text;
}

std::string describe_command(const InSession& it) {
  return std::visit([](const auto& write) { return describe_command(write); }, it.write) +
         in_session(it.key);
}

std::string describe_body(const ForwardRequest& it) {
  return std::visit(
      overloaded{
          [](const GetRequest& get) { return "forward get " + get.key; },
          [](const PutRequest& put) {
            return "forward put " + (put.pairs.empty() ? "" : put.pairs.front().key) +
                   in_session(put.session);
          },
          [](const DeleteRequest& del) {
            return "forward delete " + del.key + in_session(del.session);
          },
          [](const ListRequest& list) { return "forward list " + describe_range(list.keys); },
          [](const TransactionRequest& asked) {
            return "forward " + describe_command(asked.transaction);
          },
          [](const JoinRequest& join) { return "forward join " + join.id.text; },
          [](const PromoteRequest& promote) { return "forward promote " + promote.id.text; },
          [](const RemoveRequest& remove) { return "forward remove " + remove.id.text; },
          [](const RenewRequest& renew) { return "forward renew " + text_of(renew.lease); },
          [](const auto&) { return std::string("forward"); },
      },
      payload_of<GuardedRequest>(it).request);
}

std::string describe_body(const ForwardReply& it) {
  return "forwarded: " + describe(payload_of<Outcome>(it));
}

}  // namespace

std::string describe(const EventBody& body) {
  return std::visit([](const auto& it) { return describe_body(it); }, body);
}

std::string describe(const Event& event) {
  const std::string what = describe(event.body);
  return what.empty() ? "" : event.node.text + " t" + std::to_string(event.term.value) + " " + what;
}

std::string describe(const Position& position) { return at(position.index, position.term); }

std::string describe(const Entry& entry) {
  const std::optional<Command> command = decode_command(entry.payload);
  const std::string where = describe(position_of(entry));
  if (!command) {
    return where + " unreadable";
  }
  return where + std::visit([](const auto& it) { return " " + describe_command(it); }, *command);
}

std::string describe(const Configuration& configuration) {
  std::string text;
  for (const auto& [id, member] : configuration.members) {
    text += (text.empty() ? "" : ",") + id.text;
    if (member.role == MemberRole::learner) {
      text += member.promote ? "(learner, to be promoted)" : "(learner)";
    }
  }
  return text.empty() ? "nobody" : text;
}

std::string describe(const Message& message) {
  return message.from.text + ">" + message.to.text + " t" + std::to_string(message.term.value) +
         " " + std::visit([](const auto& body) { return describe_body(body); }, message.body);
}

std::string describe(const Outcome& outcome) {
  return std::visit(overloaded{
                        [](const Applied& it) { return "applied at " + text_of(it.index); },
                        [](const Found& it) {
                          return "found " + it.value + " of " + std::to_string(it.revision.value);
                        },
                        [](const Listed& it) {
                          return std::to_string(it.listing.cells.size()) + " keys at " +
                                 std::to_string(it.revision.value);
                        },
                        [](const Decided& it) {
                          return std::string(it.decision.held ? "then" : "else") + " at " +
                                 text_of(it.index);
                        },
                        [](const Renewed& it) { return "renewed " + text_of(it.lease); },
                        [](const Missing&) { return std::string("missing"); },
                        [](const Refused& it) { return "refused: " + it.message; },
                        [](const Unknown& it) { return "unknown: " + it.message; },
                        [](const auto&) { return std::string("report"); },
                    },
                    outcome);
}

}  // namespace graftd::sim
