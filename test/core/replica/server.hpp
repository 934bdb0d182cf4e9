#pragma once

#include "core/replica/replica.hpp"

#include <algorithm>
#include <string>
#include <utility>

// Helpers for tests that drive a single Replica.

namespace graftd::replica {

inline constexpr Timestamps start_time{Instant(Duration(0)), WallInstant(Duration(1'000'000))};

inline Timestamps after_start(Duration time) {
  return {start_time.mono + time, start_time.wall + time};
}

// Returns the identity of `node` in its first incarnation, with storage ID 42.
inline raft::Identity make_identity(const std::string& node) {
  return {{"cluster"}, {node}, {42}, {1}};
}

// Returns a voter with storage ID 42 that uses `address` for both Raft and HTTP.
inline Member voter_at(const std::string& address) {
  return {MemberRole::voter, address, address, {42}, false};
}

// Replica n0 with a disk that completes every log write immediately.
class TestServer {
 public:
  explicit TestServer(RecoveredState recovered, const Options& options = {})
      : replica_(make_identity("n0"), options, std::move(recovered), start_time) {}

  // Processes `input`, then ends batches and completes log writes until the replica is idle.
  // Returns the responses, messages and events of all these steps.
  Effects step(Timestamps now, Input input) {
    Effects all;
    Effects out;
    replica_.step(now, std::move(input), out);
    while (!out.empty() || replica_.needs_batch_end()) {
      if (replica_.needs_batch_end()) {
        replica_.step(now, BatchEnd{}, out);
      }
      const raft::LogWrite write = out.write;
      std::ranges::move(out.responses, std::back_inserter(all.responses));
      std::ranges::move(out.messages, std::back_inserter(all.messages));
      std::ranges::move(out.messages_after_persist, std::back_inserter(all.messages_after_persist));
      std::ranges::move(out.events, std::back_inserter(all.events));
      out = {};
      if (!write.empty()) {
        replica_.step(now, raft::to_persisted(write), out);
      }
    }
    return all;
  }

  // Fires the election timer at start_time + 2 s, which makes a sole voter the leader.
  void elect() { step(after_start(std::chrono::seconds(2)), Tick{}); }

  Replica& replica() { return replica_; }

 private:
  Replica replica_;
};

// Builds a client request. `deadline` is relative to start_time.
inline ClientRequest client_request(std::uint64_t id,
                                    kv::Request request,
                                    Duration deadline = std::chrono::seconds(9)) {
  return {{id}, std::move(request), after_start(deadline).mono, ""};
}

// Submits a status request at start_time + 2 s and returns the response.
inline kv::StatusResponse status_of(TestServer& server) {
  const Effects out =
      server.step(after_start(std::chrono::seconds(2)), client_request(999, kv::StatusRequest{}));
  return std::get<kv::StatusResponse>(out.responses.at(0).body);
}

}  // namespace graftd::replica
