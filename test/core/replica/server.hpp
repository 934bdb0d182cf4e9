#pragma once

#include "core/replica/replica.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace graftd::replica {

inline constexpr Timestamps start_time{Instant(Duration(0)), WallInstant(Duration(1'000'000))};

inline Timestamps after_start(Duration time) {
  return {start_time.mono + time, start_time.wall + time};
}

inline raft::Identity make_identity(const std::string& node) {
  return {{"cluster"}, {node}, {42}, {1}};
}

inline Member voter_at(const std::string& address) {
  return {MemberRole::voter, address, address, {42}, false};
}

// A server whose disk is done with a write at once.
class TestServer {
 public:
  explicit TestServer(RecoveredState recovered, const Options& options = {})
      : replica_(make_identity("n0"), options, std::move(recovered), start_time) {}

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

  void elect() { step(after_start(std::chrono::seconds(2)), Tick{}); }

  Replica& replica() { return replica_; }

 private:
  Replica replica_;
};

inline ClientRequest client_request(std::uint64_t id,
                                    kv::Request request,
                                    Duration deadline = std::chrono::seconds(9)) {
  return {{id}, std::move(request), after_start(deadline).mono, ""};
}

inline kv::StatusResponse status_of(TestServer& server) {
  const Effects out =
      server.step(after_start(std::chrono::seconds(2)), client_request(999, kv::StatusRequest{}));
  return std::get<kv::StatusResponse>(out.responses.at(0).body);
}

}  // namespace graftd::replica
