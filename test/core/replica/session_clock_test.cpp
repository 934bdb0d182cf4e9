#include "core/replica/replica.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

// Tests that jumps of the leader's wall clock do not expire client sessions.

namespace graftd::replica {

namespace {

using std::chrono::hours;
using std::chrono::seconds;

// A single-member cluster whose log writes complete immediately and whose wall clock can be
// shifted.
class ServerWithClocks {
 public:
  ServerWithClocks()
      : replica_({{"c"}, {"n0"}, {42}, {1}}, {}, bootstrap({"n0"}, member()), now()) {
    time_ += seconds(2);
    step(Tick{});
  }

  // Opens a session and returns its ID.
  std::string open_session() {
    const ClientRequest request{
        {++last_request_id_}, kv::OpenSessionRequest{"s"}, now().mono + seconds(5), ""};
    return kv::session_id("s", std::get<kv::AppliedResponse>(step(request).at(0).body).index);
  }

  // Advances time by one second, submits a write in the session `client`, and returns the response.
  kv::Response put(const std::string& client, std::uint64_t sequence) {
    time_ += seconds(1);
    const kv::PutRequest write{{{"k", std::to_string(sequence)}}, kv::SessionKey{client, sequence}};
    return step(ClientRequest{{++last_request_id_}, write, now().mono + seconds(5), ""}).at(0).body;
  }

  void shift_wall_clock(Duration offset) { wall_offset_ += offset; }

 private:
  static Member member() { return {MemberRole::voter, "h:1", "h:2", {42}, false}; }

  Timestamps now() const {
    return {Instant(time_), WallInstant(hours(480'000) + time_ + wall_offset_)};
  }

  std::vector<ClientResponse> step(Input input) {
    std::vector<ClientResponse> responses;
    Effects out;
    replica_.step(now(), std::move(input), out);
    while (!out.empty() || replica_.needs_batch_end()) {
      replica_.step(now(), BatchEnd{}, out);
      const Effects effects = std::exchange(out, {});
      responses.insert(responses.end(), effects.responses.begin(), effects.responses.end());
      if (!effects.write.empty()) {
        replica_.step(now(), raft::to_persisted(effects.write), out);
      }
    }
    return responses;
  }

  Duration time_{};
  Duration wall_offset_{};
  std::uint64_t last_request_id_ = 0;
  Replica replica_;
};

bool is_applied(const kv::Response& response) {
  return std::holds_alternative<kv::AppliedResponse>(response);
}

}  // namespace

TEST_CASE("K6: recently used sessions survive a forward jump of the leader's wall clock") {
  ServerWithClocks server;
  const std::string first = server.open_session();
  const std::string second = server.open_session();
  REQUIRE(is_applied(server.put(first, 1)));
  REQUIRE(is_applied(server.put(second, 1)));
  server.shift_wall_clock(hours(1));
  CHECK(is_applied(server.put(first, 2)));
  server.shift_wall_clock(-hours(1));  // The operator corrects the clock.
  CHECK(is_applied(server.put(first, 3)));
  CHECK(is_applied(server.put(second, 2)));
}

}  // namespace graftd::replica
