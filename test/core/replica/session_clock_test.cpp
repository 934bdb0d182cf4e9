#include "core/replica/replica.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace graftd {

namespace {

using std::chrono::hours;
using std::chrono::seconds;

// A cluster of one, whose disk is done at once, and whose wall clock can be set.
class ServerWithClocks {
 public:
  ServerWithClocks()
      : replica_({{"c"}, {"n0"}, {42}, {1}}, {}, bootstrap({"n0"}, member()), now()) {
    time_ += seconds(2);
    take(Tick{});
  }

  // The outcome of a write in a session, a second after the one before.
  Outcome put(const std::string& client, std::uint64_t sequence) {
    time_ += seconds(1);
    const PutRequest write{{{"k", std::to_string(sequence)}}, SessionKey{client, sequence}};
    return take(ClientRequest{{++asked_}, write, now().mono + seconds(5), ""}).at(0).outcome;
  }

  void set_clock(Duration by) { ahead_ += by; }

 private:
  static Member member() { return {MemberRole::voter, "h:1", "h:2", {42}, false}; }

  Moment now() const { return {Instant(time_), WallInstant(hours(480'000) + time_ + ahead_)}; }

  std::vector<Answer> take(Input input) {
    std::vector<Answer> answers;
    Effects out;
    replica_.step(now(), std::move(input), out);
    while (!out.empty() || replica_.awaits_batch_end()) {
      replica_.step(now(), BatchEnd{}, out);
      const Effects done = std::exchange(out, {});
      answers.insert(answers.end(), done.answers.begin(), done.answers.end());
      if (!done.write.empty()) {
        replica_.step(now(), persisted_by(done.write), out);
      }
    }
    return answers;
  }

  Duration time_{};
  Duration ahead_{};
  std::uint64_t asked_ = 0;
  Replica replica_;
};

bool applied(const Outcome& outcome) { return std::holds_alternative<Applied>(outcome); }

}  // namespace

TEST_CASE("K6: sessions that were used a second ago outlive a leader's clock that is set forward") {
  ServerWithClocks server;
  REQUIRE(applied(server.put("c1", 1)));
  REQUIRE(applied(server.put("c2", 1)));
  server.set_clock(hours(1));
  CHECK(applied(server.put("c1", 2)));
  server.set_clock(-hours(1));  // somebody has noticed
  CHECK(applied(server.put("c1", 3)));
  CHECK(applied(server.put("c2", 2)));
}

}  // namespace graftd
