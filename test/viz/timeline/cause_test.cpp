#include "test/viz/timeline/observation_builder.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::story {

namespace {

// The others miss node0 from 10.0 s on, and elect node2 at 10.5 s. At 10.7 s node0 hears of it.
void lose_for_a_moment(Tale& tale) {
  tale.say(10'000, "node1", 2, Follows{}).say(10'000, "node2", 2, Follows{});
  tale.ask(10'498, "node2", 3).lead(10'500, "node2", 3, {"node1"});
  tale.say(10'700, "node0", 3, becomes(Role::follower, RoleTaken::Why::higher_term));
  tale.say(10'701, "node0", 3, Follows{"node2"});
}

// Of the last time that another leader came, or the same one in a new term.
std::string headline(const Tale& tale) {
  const Story story = tale.teller.ended();
  for (const Incident& incident : story.incidents) {
    if (incident.kind.starts_with("leader-") || incident.kind == "quorum-lost") {
      return to_text(incident.head);
    }
  }
  return "";
}

}  // namespace

TEST_CASE("Who tells little, was missed and is back may have stood still or been cut off") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  lose_for_a_moment(tale);
  tale.wait(14'000);
  const Incident incident = tale.teller.ended().incidents.front();
  CHECK(to_text(incident.head) == "node0 lost leadership. node2 took over after 0.50 s.");
  CHECK(to_text(incident.cause) == "The cause is unknown. It may have been paused or partitioned.");
}

TEST_CASE("What happens to a leader after another has taken over is not why it did") {
  Tale ended;
  ended.three_nodes().wait(10'000);
  lose_for_a_moment(ended);
  ended.say(13'000, "node0", 3, Ended{.why = Ended::Why::asked, .error = {}});
  CHECK(headline(ended).starts_with("node0 lost leadership."));

  Tale killed;
  killed.three_nodes().wait(10'000);
  lose_for_a_moment(killed);
  killed.say(12'000, "node0", 3, Started{.had_data = true, .voters = {}});
  CHECK(headline(killed).starts_with("node0 lost leadership."));
}

TEST_CASE("A leader that is told to end says farewell when another has taken over") {
  const auto hand_over_and_end = [](std::int64_t farewell_ms) {
    Tale tale;
    tale.three_nodes().wait(10'000);
    tale.say(10'000, "node0", 2, Transfer{.to = "node2"});
    tale.say(10'002, "node2", 3, becomes(Role::candidate, RoleTaken::Why::asked));
    tale.lead(10'005, "node2", 3, {"node0", "node1"});
    tale.say(farewell_ms, "node0", 3, Ended{.why = Ended::Why::asked, .error = {}});
    return tale;
  };
  CHECK(headline(hand_over_and_end(10'020)) == "node0 was shut down. node2 took over after 5 ms.");
  const Incident later = hand_over_and_end(10'900).teller.ended().incidents.front();
  CHECK(later.likely);
  CHECK(headline(hand_over_and_end(13'000)) == "node0 transferred leadership to node2 on request.");
}

TEST_CASE("A successor that was asked to stand proves that the leader handed over") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.say(10'002, "node2", 3, becomes(Role::candidate, RoleTaken::Why::asked));
  tale.lead(10'005, "node2", 3, {"node1"});
  const Incident incident = tale.teller.ended().incidents.front();
  CHECK(to_text(incident.head) == "node0 transferred leadership to node2.");
  CHECK(incident.likely);
}

TEST_CASE("A leader that hears too few says so, and not that the network is broken") {
  Tale tale;
  tale.three_nodes().wait(10'000);
  tale.say(9'000, "node2", 2, full_disk(true, "node2"));
  tale.loses(10'050, "node0", "node1");
  tale.say(10'600, "node0", 2, becomes(Role::follower, RoleTaken::Why::no_majority));
  tale.say(10'700, "node1", 2, Started{.had_data = true, .voters = {}});
  tale.ask(11'000, "node0", 3).lead(11'002, "node0", 3, {"node1"});
  CHECK(headline(tale).starts_with("node0 lost quorum. node0 was elected again"));
}

TEST_CASE("A full disk explains a change only as long as it is full") {
  const auto hand_over = [](bool restarts) {
    Tale tale;
    tale.three_nodes();
    tale.say(3'000, "node0", 2, full_disk(true, "node0"));
    if (restarts) {
      tale.say(4'000, "node0", 2, Started{.had_data = true, .voters = {}});
      tale.lead(4'500, "node0", 3, {"node1", "node2"});
    }
    tale.wait(10'000);
    tale.say(10'000, "node0", 3, Transfer{.to = "node2"});
    tale.say(10'002, "node2", 4, becomes(Role::candidate, RoleTaken::Why::asked));
    return headline(tale.lead(10'005, "node2", 4, {"node0", "node1"}));
  };
  CHECK(hand_over(false) == "The disk of node0 is full. It transferred leadership to node2.");
  CHECK(hand_over(true) == "node0 transferred leadership to node2 on request.");
}

TEST_CASE("Who was removed and hears no leader any more does not count") {
  Tale tale;
  tale.three_nodes().wait(5'000);
  tale.say(5'000,
           "node0",
           2,
           MembersChanged{.added = {},
                          .promoted = {},
                          .removed = {"node1"},
                          .voters = {"node0", "node2"},
                          .members = {}});
  tale.say(6'000, "node1", 2, Follows{}).ask(6'500, "node1", 2).wait(10'000);
  tale.loses(10'000, "node2", "node0");
  tale.say(10'500, "node0", 2, Started{.had_data = true, .voters = {}});
  tale.ask(10'600, "node2", 3).lead(10'602, "node2", 3, {"node0"});
  CHECK(headline(tale) == "One of two nodes was down. Writes were unavailable for 0.60 s.");
}

}  // namespace graftd::viz::story
