#include "viz/raft/sim/describe.hpp"

#include "core/base/overloaded.hpp"
#include "core/kv/command.hpp"
#include "core/replica/base/payloads.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

namespace graftd::sim {

namespace {

std::string format_number(Index index) { return std::to_string(index.value); }

std::string join_ids(const std::vector<NodeId>& ids) {
  return fmt::to_string(fmt::join(ids | std::views::transform(&NodeId::text), ","));
}

// All other events are not traced. Messages are traced where they are sent and delivered.
template <class Body>
std::string describe_body(const Body&) {
  return "";
}

std::string describe_body(const event::NodeStart& body) {
  return fmt::format(
      "starts in term {} with {}", body.restored_term.value, describe(body.restored_last));
}

std::string describe_body(const event::LogLine& body) {
  std::string text = fmt::format("{}: {}", body.level, body.message);
  for (const auto& [key, value] : body.fields) {
    if (key != "from" && key != "kind" && key != "bytes") {  // The scenario shows the messages.
      text += fmt::format(" {}={}", key, value);
    }
  }
  return text;
}

std::string describe_body(const event::TimerFire& body) {
  return body.timer == "heartbeat" ? "" : std::string(body.timer) + " timer";
}

std::string describe_body(const event::TermChange& body) {
  return fmt::format("term {} to {}: {}", body.from.value, body.to.value, name_of(body.reason));
}

std::string describe_body(const event::RoleChange& body) {
  return fmt::format("{} becomes {}: {}{}, last {}",
                     name_of(body.from),
                     name_of(body.to),
                     name_of(body.reason),
                     body.votes.empty() ? "" : ", votes " + join_ids(body.votes),
                     describe(body.last));
}

std::string describe_body(const event::LeaderSeen& body) { return "leader is " + body.leader.text; }

std::string describe_body(const event::Vote& body) {
  return fmt::format("{}{}{} in term {}{}",
                     body.granted ? "grants " : "denies ",
                     body.candidate.text,
                     body.pre_vote ? " a pre-vote" : " a vote",
                     body.term.value,
                     body.granted ? "" : ": " + std::string(name_of(body.reason)));
}

std::string describe_body(const event::HardStatePersist& body) {
  return fmt::format(
      "persisted term {} vote {}", body.term.value, body.voted_for ? body.voted_for->text : "none");
}

std::string describe_body(const event::QuorumCheck& body) {
  return body.ok ? "" : "lost quorum, acks from " + join_ids(body.acks);
}

std::string describe_body(const event::LeadershipTransfer& body) {
  return fmt::format("transfer to {} {}", body.to.text, body.phase);
}

std::string describe_body(const event::PeerConnection& body) {
  return fmt::format("link to {} {}", body.peer.text, body.state);
}

std::string describe_body(const event::LogAppend& body) {
  std::string text = "appends";
  for (const event::EntrySummary& entry : body.entries) {
    text += fmt::format(" {} {}", describe(Position{entry.index, entry.term, {}}), entry.op);
    text += entry.key.empty() ? "" : " " + entry.key;
  }
  return text;
}

std::string describe_body(const event::LogTruncate& body) {
  return fmt::format("truncates {} to {}", format_number(body.from), format_number(body.old_last));
}

std::string describe_body(const event::LogCompact& body) {
  return "compacts its log to " + format_number(body.to);
}

std::string describe_body(const event::SnapshotBegin& body) {
  return "begins snapshot at " + describe(body.position);
}

std::string describe_body(const event::SnapshotEnd& body) {
  return "saved snapshot at " + describe(body.position);
}

std::string describe_body(const event::SnapshotInstall& body) {
  return fmt::format("installs snapshot from {} at {}", body.from.text, describe(body.position));
}

std::string describe_body(const event::Progress& body) {
  return fmt::format("{} is at match {} next {} {}",
                     body.peer.text,
                     format_number(body.match),
                     format_number(body.next),
                     body.state);
}

std::string describe_body(const event::Commit& body) {
  return fmt::format("commits {} to {} by {}",
                     format_number(body.from.next()),
                     format_number(body.to),
                     body.source);
}

std::string describe_body(const event::Apply& body) {
  return fmt::format("applies {} to {}", format_number(body.first), format_number(body.last));
}

std::string describe_body(const event::TxnApply& body) {
  return fmt::format("applies transaction {}: {}, {} keys at revision {}",
                     format_number(body.index),
                     body.succeeded ? "then" : "else",
                     body.keys_changed,
                     body.revision.value);
}

std::string describe_body(const event::ConfigurationChange& body) {
  return fmt::format(
      "members at {} {}: {}", format_number(body.index), body.phase, describe(body.configuration));
}

std::string format_position(Index index, Term term) {
  return fmt::format("{}@{}", format_number(index), term.value);
}

const char* append_kind(const raft::AppendRequest& request) {
  if (request.commit_only) {
    return "notice";
  }
  return request.entries.empty() ? "heartbeat" : "append";
}

std::string describe_body(const raft::AppendRequest& request) {
  std::string text = append_kind(request);
  text += " after " + format_position(request.prev_index, request.prev_term);
  for (const Entry& entry : request.entries) {
    text += fmt::format(" [{}]", describe(entry));
  }
  text += " commit " + format_number(request.commit);
  return request.round == 0 ? text : fmt::format("{} round {}", text, request.round);
}

std::string describe_body(const raft::AppendReply& reply) {
  std::string text = reply.accepted ? "accepted to " : "rejected after ";
  text += format_number(reply.match);
  if (!reply.accepted) {
    text += " hint " + format_position(reply.hint_index, reply.hint_term);
  }
  return reply.round == 0 ? text : fmt::format("{} round {}", text, reply.round);
}

// Simulated messages, even forged ones, have well-formed payloads.
template <class Decoded>
Decoded decode_as(const raft::MessageBody& body) {
  return std::get<Decoded>(replica::decode_payload(body).value());
}

std::string describe_body(const raft::InstallSnapshotRequest& request) {
  const auto chunk = decode_as<replica::ChunkPayload>(request);
  std::string text = fmt::format("snapshot at {} chunk {}{}",
                                 format_position(request.position.index, request.position.term),
                                 request.chunk,
                                 request.done ? " (last):" : ":");
  if (!chunk.records.empty()) {
    text += fmt::format(" {} metadata records", chunk.records.size());
  }
  for (const kv::KeyValue& kv : chunk.kvs) {
    text += fmt::format(" {}={}", kv.key, kv.versioned.value.view());
  }
  for (const kv::KeyVersion& change : chunk.changes) {
    text += change.deleted
                ? fmt::format(" -{}", change.key.view())
                : fmt::format(" {}={}", change.key.view(), change.versioned.value.view());
  }
  return text;
}

std::string describe_body(const raft::InstallSnapshotReply& reply) {
  return reply.match.value > 0 ? "snapshot installed to " + format_number(reply.match)
                               : fmt::format("requests chunk {}", reply.next_chunk);
}

std::string describe_body(const raft::VoteRequest& request) {
  return fmt::format("{} last {}{}",
                     request.pre_vote ? "pre-vote request" : "vote request",
                     format_position(request.last_index, request.last_term),
                     request.transfer ? " transfer" : "");
}

std::string describe_body(const raft::VoteReply& reply) {
  return std::string(reply.pre_vote ? "pre-vote " : "vote ") +
         (reply.granted ? "granted" : "denied");
}

std::string describe_body(const raft::WriteInProgress& notice) {
  return notice.round == 0 ? "write in progress"
                           : fmt::format("write in progress round {}", notice.round);
}

std::string describe_body(const raft::ReadIndexRequest& request) {
  return fmt::format("read index request for read {}", request.last_read);
}

std::string describe_body(const raft::StateCheck&) { return "state check"; }

std::string describe_body(const raft::ValueRequest&) { return "value request"; }

std::string describe_body(const raft::ValueReply&) { return "value reply"; }

std::string describe_body(const raft::ReadIndexReply& reply) {
  return fmt::format("read index {} for read {}", reply.index.value, reply.last_read);
}

std::string describe_body(const raft::TimeoutNow&) { return "timeout now"; }

std::string describe_session(const std::optional<kv::SessionKey>& key) {
  return key ? fmt::format(" as {}:{}", key->id, key->sequence) : "";
}

std::string describe_command(const kv::Noop&) { return "noop"; }

std::string describe_command(const kv::Put& put) {
  std::string text = "put";
  for (const kv::PutOp& pair : put.pairs) {
    text += fmt::format(" {}={}", pair.key, pair.value.view());
  }
  return text;
}

std::string describe_command(const kv::Delete& del) { return "delete " + del.key; }

std::string describe_command(const kv::ChangeConfiguration& change) {
  return "members " + describe(change.configuration);
}

std::string describe_command(const kv::CompactHistory& command) {
  return "compact to " +
         (command.to ? fmt::format("revision {}", command.to->value) : "the current revision");
}

std::string describe_command(const kv::LeaseCheckpoint& command) {
  return fmt::format("checkpoint of {} leases", command.deadlines.size());
}

std::string describe_command(const kv::SetAlarm& command) {
  return command.is_active ? "raise the alarm" : "disarm the alarm";
}

std::string describe_command(const kv::OpenSession& open) { return "open session " + open.nonce; }

std::string describe_command(const kv::SetAuth&) { return "change users and roles"; }

std::string describe_command(const kv::BumpRevision&) { return "bump the revision"; }

std::string describe_range(const kv::KeyRange& range) {
  return range == kv::single_key_range(range.from)
             ? range.from
             : fmt::format("{}..{}", range.from, range.to.value_or(""));
}

std::string format_number(LeaseId id) {
  return id == kv::lease_granted_in_txn ? "(new)" : std::to_string(id.value);
}

std::string describe_operation(const kv::Operation& operation) {
  return std::visit(
      Overloaded{
          [](const kv::PutOp& op) {
            return fmt::format(
                "put {}={}{}",
                op.key,
                op.value.view(),
                op.lease == LeaseId{} ? "" : " with lease " + format_number(op.lease));
          },
          [](const kv::DeleteRangeOp& op) { return "delete " + describe_range(op.range); },
          [](const kv::RangeOp& op) { return "read " + describe_range(op.range); },
          [](const kv::GrantLeaseOp& op) {
            return fmt::format("grant lease for {} us", op.ttl.count());
          },
          [](const kv::RevokeLeaseOp& op) { return "revoke lease " + format_number(op.id); },
          [](const kv::UpdateOp& op) { return "update " + op.key; },
          [](const kv::NestedTxn&) { return std::string("nested transaction"); },
      },
      operation);
}

std::string describe_command(const kv::Txn& command) {
  std::string text = "if";
  for (const kv::Comparison& comparison : command.comparisons) {
    text += " " + describe_range(comparison.range);
  }
  for (const auto& [name, operations] :
       {std::pair(" then", command.then_ops), {" else", command.else_ops}}) {
    text += name;
    for (const kv::Operation& operation : operations) {
      text += fmt::format(" ({})", describe_operation(operation));
    }
  }
  return text;
}

std::string describe_command(const kv::SessionWrite& command) {
  return std::visit([](const auto& write) { return describe_command(write); }, command.write) +
         describe_session(command.key);
}

std::string describe_body(const raft::ForwardRequest& request) {
  return std::visit(
      Overloaded{
          [](const kv::PutRequest& put) {
            return fmt::format("forward put {}{}",
                               put.pairs.empty() ? "" : put.pairs.front().key,
                               describe_session(put.session));
          },
          [](const kv::DeleteRequest& del) {
            return fmt::format("forward delete {}{}", del.key, describe_session(del.session));
          },
          [](const kv::TxnRequest& txn) { return "forward " + describe_command(txn.txn); },
          [](const kv::JoinRequest& join) { return "forward join " + join.id.text; },
          [](const kv::MemberChangeRequest& change) {
            return "forward " + std::string(kv::name_of(change.action)) + " " +
                   (change.name.text.empty() ? std::to_string(change.member_id) : change.name.text);
          },
          [](const kv::KeepAliveRequest& keep_alive) {
            std::string text = "forward keep-alive";
            for (const LeaseId id : keep_alive.leases) {
              text += " " + format_number(id);
            }
            return text;
          },
          [](const auto&) { return std::string("forward"); },
      },
      decode_as<replica::GuardedRequest>(request).request);
}

std::string describe_body(const raft::ForwardReply& reply) {
  return "forward reply: " + describe(decode_as<replica::ForwardedResponse>(reply).response);
}

}  // namespace

std::string describe(const event::Body& body) {
  return std::visit([](const auto& alternative) { return describe_body(alternative); }, body);
}

std::string describe(const event::Event& event) {
  const std::string text = sim::describe(event.body);
  return text.empty() ? "" : fmt::format("{} t{} {}", event.node.text, event.term.value, text);
}

std::string describe(const Position& position) {
  return format_position(position.index, position.term);
}

std::string describe(const Entry& entry) {
  const std::optional<kv::Command> command = kv::decode_command(entry.payload);
  const std::string position = describe(position_of(entry));
  if (!command) {
    return position + " undecodable";
  }
  return position +
         std::visit([](const auto& alternative) { return " " + describe_command(alternative); },
                    *command);
}

std::string describe(const Configuration& configuration) {
  std::vector<std::string> names;
  for (const auto& [id, member] : configuration.members) {
    names.push_back(id.text);
    if (member.role == MemberRole::learner) {
      names.back() += member.auto_promote ? "(learner, to be promoted)" : "(learner)";
    }
  }
  return names.empty() ? "none" : fmt::to_string(fmt::join(names, ","));
}

std::string describe(const raft::Message& message) {
  return fmt::format(
      "{}>{} t{} {}",
      message.from.text,
      message.to.text,
      message.term.value,
      std::visit([](const auto& body) { return describe_body(body); }, message.body));
}

std::string describe(const kv::Response& response) {
  return std::visit(
      Overloaded{
          [](const kv::AppliedResponse& applied) {
            return "applied at " + format_number(applied.index);
          },
          [](const kv::GetResponse& get) {
            return fmt::format("found {} at revision {}", get.value.view(), get.mod_revision.value);
          },
          [](const kv::RangeResponse& range) {
            return fmt::format("{} keys at {}", range.result.kvs.size(), range.revision.value);
          },
          [](const kv::TxnResponse& txn) {
            return fmt::format(
                "{} at {}", txn.result.succeeded ? "then" : "else", format_number(txn.index));
          },
          [](const kv::KeepAliveResponse& keep_alive) {
            std::string text = "keep-alive";
            for (const kv::LeaseRenewal& renewal : keep_alive.renewals) {
              text += (renewal.ttl != Duration{} ? " renewed " : " missing ") +
                      format_number(renewal.lease);
            }
            return text;
          },
          [](const kv::NotFound&) { return std::string("not found"); },
          [](const kv::Error& error) { return "rejected: " + error.message; },
          [](const kv::UnknownOutcome& unknown) { return "unknown outcome: " + unknown.message; },
          [](const auto&) { return std::string("other response"); },
      },
      response);
}

std::string describe_difference(const replica::RecoveredState& actual,
                                const replica::RecoveredState& expected) {
  if (actual.hard_state != expected.hard_state) {
    return "term or vote";
  }
  if (actual.base != expected.base) {
    return fmt::format("base {}, not {}", actual.base.index.value, expected.base.index.value);
  }
  if (actual.entries != expected.entries) {
    return fmt::format("{} entries that differ from the expected {}",
                       actual.entries.size(),
                       expected.entries.size());
  }
  if (actual.snapshot.metadata != expected.snapshot.metadata) {
    return fmt::format("snapshot index {}, not {}",
                       actual.snapshot.metadata.position.index.value,
                       expected.snapshot.metadata.position.index.value);
  }
  if (actual.snapshot.state_machine.digest() != expected.snapshot.state_machine.digest() ||
      actual.snapshot.state_machine.size() != expected.snapshot.state_machine.size()) {
    return "keys";
  }
  if (!(actual.snapshot.state_machine.history() == expected.snapshot.state_machine.history())) {
    return "history";
  }
  if (!(actual.snapshot.sessions == expected.snapshot.sessions)) {
    return "sessions";
  }
  if (actual.peer_incarnations != expected.peer_incarnations) {
    return "peer incarnations";
  }
  return "";
}

}  // namespace graftd::sim
