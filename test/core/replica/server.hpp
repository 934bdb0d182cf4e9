#pragma once

#include "core/replica/replica.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace graftd {

inline constexpr Moment start{Instant(Duration(0)), WallInstant(Duration(1'000'000))};

inline Moment after(Duration time) { return {start.mono + time, start.wall + time}; }

inline Identity identity_of(const std::string& node) { return {{"cluster"}, {node}, {42}, {1}}; }

inline Member voter_at(const std::string& address) {
  return {MemberRole::voter, address, address, {42}, false};
}

// A server whose disk is done with a write at once.
class Server {
 public:
  explicit Server(Recovered recovered, const ReplicaOptions& options = {})
      : replica_(identity_of("n0"), options, std::move(recovered), start) {}

  Effects step(Moment now, Input input) {
    Effects all;
    Effects out;
    replica_.step(now, std::move(input), out);
    while (!out.empty() || replica_.awaits_batch_end()) {
      if (replica_.awaits_batch_end()) {
        replica_.step(now, BatchEnd{}, out);
      }
      const Write write = out.write;
      std::ranges::move(out.answers, std::back_inserter(all.answers));
      std::ranges::move(out.early, std::back_inserter(all.early));
      std::ranges::move(out.speak, std::back_inserter(all.speak));
      std::ranges::move(out.events, std::back_inserter(all.events));
      out = {};
      if (!write.empty()) {
        replica_.step(now, persisted_by(write), out);
      }
    }
    return all;
  }

  void elect() { step(after(std::chrono::seconds(2)), Tick{}); }

  Replica& replica() { return replica_; }

 private:
  Replica replica_;
};

inline ClientRequest ask(std::uint64_t id,
                         Request request,
                         Duration deadline = std::chrono::seconds(9)) {
  return {{id}, std::move(request), after(deadline).mono, ""};
}

inline StatusReport status_of(Server& server) {
  const Effects out = server.step(after(std::chrono::seconds(2)), ask(999, StatusRequest{}));
  return std::get<StatusReport>(out.answers.at(0).outcome);
}

}  // namespace graftd
