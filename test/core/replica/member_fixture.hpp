#pragma once

#include "core/replica/entry_summary.hpp"
#include "core/replica/options.hpp"
#include "core/replica/proposer.hpp"
#include "test/core/replica/server.hpp"

#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace graftd {

using namespace std::chrono_literals;

// Returns the error code of a Refused outcome, or nullopt for any other outcome.
inline std::optional<ErrorCode> error_code(const Outcome& outcome) {
  const auto* refused = std::get_if<Refused>(&outcome);
  return refused != nullptr ? std::optional(refused->code) : std::nullopt;
}

// Member n0 without a coordinator: Raft and the components that most others depend on. A test adds
// the component under test and calls it directly. Effects accumulate in `out`.
struct MemberFixture {
  // By default n0 is the only member.
  explicit MemberFixture(Recovered recovered = bootstrap({"n0"}, voter_at("h:1")),
                         const std::string& name = "n0")
      : identity(identity_of(name)),
        state(recovered.snapshot, start.mono),
        raft(identity,
             options,
             {.is_readable = is_readable, .summarize = summary_of},
             std::move(static_cast<RecoveredLog&>(recovered)),
             metadata_of(recovered.snapshot.head),
             start,
             recorder) {}

  // Returns a log whose configuration has the voter n0 and the member n1.
  static Recovered two_members(MemberRole second = MemberRole::voter) {
    Configuration configuration;
    configuration.members[{"n0"}] = voter_at("h:1");
    configuration.members[{"n1"}] = voter_at("h:2");
    configuration.members[{"n1"}].role = second;
    Recovered recovered = bootstrap({"n0"}, voter_at("h:1"));
    Entry& first = recovered.entries.front();
    first.payload = encode_command(ChangeConfiguration{configuration});
    first.chain = chain_after({}, first.term, first.payload);
    return recovered;
  }

  void wait(Duration time) { turn.now = {turn.now.mono + time, turn.now.wall + time}; }

  // Completes log writes until Raft is idle, and applies the committed entries. Returns the result
  // of the last one.
  AppliedState::Result commit() {
    while (raft.awaits_batch_end() || !out.write.empty()) {
      raft.end_batch(turn);
      raft.persisted(turn, persisted_by(std::exchange(out.write, {})));
    }
    AppliedState::Result result{Missing{}};
    while (state.index() < raft.commit()) {
      const Entry& entry = raft.log().at(state.index().next());
      result = state.apply(entry);
      proposer.on_applied(turn, entry, result.outcome);
    }
    return result;
  }

  // Makes a sole voter the leader.
  void elect() {
    wait(2s);
    raft.tick(turn);
    commit();
  }

  // Proposes and applies a command on a sole voter.
  AppliedState::Result execute(const Command& command) {
    raft.propose(turn, encode_command(command), "");
    return commit();
  }

  // Passes a message from n1 to Raft, and returns it.
  Message receive(Term term, MessageBody body) {
    Message message{{"n1"}, identity.node, {{1}, ++messages_received}, {}, term, std::move(body)};
    raft.receive(turn, Received{message, {42}});
    return message;
  }

  Ticket add(Request request) {
    return pending.add({.request = std::move(request),
                        .received_at = turn.now.mono,
                        .deadline = turn.now.mono + 5s});
  }

  // Returns the outcome of the latest response. Throws if there is none.
  const Outcome& response() const { return out.answers.at(out.answers.size() - 1).outcome; }

  Identity identity;
  ReplicaOptions options;
  EventRecorder recorder{identity.node, identity.incarnation, Trace::core};
  AppliedState state;
  Raft raft;
  PendingRequests pending;
  RequestTracer tracer{recorder};
  Responder responder{identity.cluster, raft, state, pending, tracer};
  Proposer proposer{options, raft, state, pending, responder};
  Effects out;
  Turn turn{start, out};
  std::uint64_t messages_received = 0;
};

}  // namespace graftd
