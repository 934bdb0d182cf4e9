#pragma once

#include "core/integrity/monitor.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "core/replica/writes/proposer.hpp"
#include "test/core/replica/server.hpp"

#include <optional>
#include <string>
#include <utility>
#include <variant>

// The shared fixture for testing the components of a replica one at a time.

namespace graftd::replica {

using namespace std::chrono_literals;

// Returns the code of a kv::Error response, or nullopt for any other response.
inline std::optional<kv::ErrorCode> error_code(const kv::Response& response) {
  const auto* error = std::get_if<kv::Error>(&response);
  return error != nullptr ? std::optional(error->code) : std::nullopt;
}

// Member n0 without a coordinator: Raft and the components that most others depend on. A test adds
// the component under test and calls it directly. Effects accumulate in `out`.
struct MemberFixture {
  // By default n0 is the only member.
  explicit MemberFixture(RecoveredState recovered = bootstrap({"n0"}, voter_at("h:1")),
                         const std::string& name = "n0")
      : identity(make_identity(name)),
        state(recovered.snapshot, start_time.mono),
        raft(identity,
             options,
             {.is_decodable = kv::is_decodable, .summarize = summarize_entry},
             std::move(static_cast<raft::RecoveredLog&>(recovered)),
             to_raft_metadata(recovered.snapshot.metadata),
             start_time,
             recorder) {}

  // Returns a log whose configuration has the voter n0 and the member n1.
  static RecoveredState two_members(MemberRole second_role = MemberRole::voter) {
    Configuration configuration;
    configuration.members[{"n0"}] = voter_at("h:1");
    configuration.members[{"n1"}] = voter_at("h:2");
    configuration.members[{"n1"}].role = second_role;
    RecoveredState recovered = bootstrap({"n0"}, voter_at("h:1"));
    Entry& first = recovered.entries.front();
    first.payload = kv::encode_command(kv::ChangeConfiguration{configuration});
    first.log_hash = next_log_hash({}, first.term, first.payload);
    return recovered;
  }

  // Advances both clocks without running anything.
  void wait(Duration duration) { ctx.now = {ctx.now.mono + duration, ctx.now.wall + duration}; }

  // Completes log writes until Raft is idle, and applies the committed entries. Returns the result
  // of the last one.
  AppliedState::Result commit() {
    while (raft.needs_batch_end() || !out.write.empty()) {
      raft.end_batch(ctx);
      raft.on_persisted(ctx, raft::to_persisted(std::exchange(out.write, {})));
    }
    AppliedState::Result result{kv::NotFound{}};
    while (state.index() < raft.state().commit_index) {
      const Entry& entry = raft.state().log.at(state.index().next());
      auto unlimited = kv::WorkBudget::blocking();
      result = state.apply(entry, raft.state().configuration().hash_key, unlimited, true).value();
      proposer.on_applied(ctx, entry, result.response);
    }
    return result;
  }

  // Makes a sole voter the leader.
  void elect() {
    wait(2s);
    raft.tick(ctx);
    commit();
  }

  // Proposes and applies a command on a sole voter.
  AppliedState::Result execute(const kv::Command& command) {
    raft.propose(ctx, kv::encode_command(command), "");
    return commit();
  }

  // Passes a message from n1 to Raft, and returns it.
  raft::Message receive(Term term, raft::MessageBody body) {
    raft::Message message{
        {"n1"}, identity.node, {{1}, ++messages_received}, {}, term, std::move(body)};
    raft.receive(ctx, raft::ReceivedMessage{message, {42}});
    return message;
  }

  // Registers `request` as a pending request with a deadline in 5 s.
  PendingId add(kv::Request request) {
    return pending.add({.request = std::move(request),
                        .received_at = ctx.now.mono,
                        .deadline = ctx.now.mono + 5s});
  }

  // Returns the body of the latest client response. Throws if there is none.
  const kv::Response& response() const { return out.responses.at(out.responses.size() - 1).body; }

  raft::Identity identity;
  Options options;
  event::Recorder recorder{identity.node, identity.incarnation, event::TraceLevel::core};
  AppliedState state;
  raft::Raft raft;
  integrity::Monitor monitor{identity.node, {}, "", raft, recorder};
  PendingRequests pending;
  RequestTracer tracer{recorder};
  Responder responder{identity.cluster, raft, state, pending, tracer};
  Proposer proposer{options, raft, state, pending, responder};
  Effects out;
  StepContext ctx{start_time, out};
  std::uint64_t messages_received = 0;
};

}  // namespace graftd::replica
