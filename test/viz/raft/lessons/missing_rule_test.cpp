#include "viz/raft/lessons/replay.hpp"
#include "viz/raft/scenarios/omissions.hpp"

#include <boost/json/serialize.hpp>
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <random>

namespace graftd::lessons {

namespace {

// Replays a script in which ";" stands for a line break.
boost::json::object play(std::string script) {
  std::ranges::replace(script, ';', '\n');
  return replay(script, [](std::size_t) {});
}

std::string error_of(const std::string& script) {
  try {
    play(script);
  } catch (const LineError& error) {
    return std::to_string(error.line()) + ": " + error.what();
  }
  return "";
}

// Returns the sentences of all rounds of the last step.
std::string narration_of(const std::string& script) {
  const boost::json::object result = play(script);
  std::string text;
  for (const boost::json::value& state : result.at("earlier_states").as_array()) {
    text += boost::json::serialize(state.at("sentences"));
  }
  return text + boost::json::serialize(result.at("sentences"));
}

std::string with_goal(const std::string& invariant) {
  return "Goal: " + invariant + " is broken;Wrong: No;";
}

std::string random_actions(std::mt19937& random) {
  constexpr auto actions = std::to_array<std::string_view>({"timeout S",
                                                            "timeout S;deliver *>*;deliver *>*",
                                                            "deliver S>*",
                                                            "deliver *>S 1",
                                                            "deliver *>*",
                                                            "stabilize",
                                                            "drop *>S",
                                                            "duplicate S>* 1",
                                                            "crash S;start S",
                                                            "cut S",
                                                            "heal *",
                                                            "put S x=N",
                                                            "put S y=N",
                                                            "get S x",
                                                            "get S y",
                                                            "play 120"});
  std::string script;
  for (int step = 0; step < 80; ++step) {
    const char server = static_cast<char>('a' + (random() % 3));
    for (const char c : actions.at(random() % actions.size())) {
      script += c == 'N' ? std::to_string(step) : std::string(1, c == 'S' ? server : c);
    }
    script += ';';
  }
  return script;
}

const std::string leading = "cluster S1 S2 S3;timeout S1;stabilize;put S1 x=0;stabilize;";
const std::string lagging = leading + "put S1 x=1;drop S1>S3;stabilize;";
const std::string deposed = leading + "cut S1;timeout S2;stabilize;put S2 x=1;stabilize;";
const std::string rivals =
    "cluster S1 S2 S3;timeout S1;timeout S3;deliver *>*;deliver S2>*;drop S1>S3;drop S3>S1;"
    "without durable-vote;deliver S1>S2;deliver S2>S1;";
const std::string restarted = rivals + "crash S2;start S2;";

}  // namespace

TEST_CASE("without names one known rule of an existing cluster, until the next cluster") {
  CHECK(error_of("cluster a;without luck").contains("2: there is no rule \"luck\"; write one of"));
  CHECK(error_of("without last-term;cluster a").starts_with("1: there are no servers"));
  CHECK(error_of("cluster a;without last-term;without commit-rule").starts_with("3: Raft already"));
  CHECK(error_of(with_goal("Election safety") + "cluster a;;without last-term").starts_with("5: "));
  CHECK(play("cluster a;;without last-term").at("missing_rule").at("name") == "last-term");
  CHECK_FALSE(play("cluster a;without last-term;cluster a").contains("missing_rule"));
}

TEST_CASE("a lost entry stays in the picture when a read misses it") {
  const boost::json::object result =
      play(lagging + "without election-restriction;timeout S3;stabilize;get S3 x;stabilize");
  CHECK(result.at("damage").at("entries").as_array().size() == 1);
}

TEST_CASE("an error names its own line, and no page of the documentation") {
  CHECK(error_of("cluster a;;Predict: Why?;right: A;crash a").starts_with("4: a heading"));
  CHECK(error_of(with_goal("Luck") + "cluster a").starts_with("1: there is no invariant"));
  CHECK(error_of(";Title: Empty;").contains("no commands"));
  CHECK(error_of("fly").contains("write one of: cluster, "));
  CHECK(error_of("option luck 1").contains("write one of: "));
  const boost::json::object result = play("cluster a");
  for (const boost::json::value& help : result.at("help").as_array()) {
    CHECK(help.at("text").as_string().ends_with('.'));
  }
}

TEST_CASE(
    "a decision that a missing rule changes has a true sentence, and says what the rule does") {
  struct Case {
    std::string script;
    std::string said;
    std::string not_said;
  };

  const std::string copied =
      leading + "without keep-matching;put S1 x=1;put S1 x=2;duplicate S1>S2 1;deliver S1>S2 2;";
  const std::vector<Case> cases = {
      {lagging + "without election-restriction;;timeout S3;deliver S3>S2",
       "With the rule, S2 would refuse, because its log is more up to date.",
       "refuses"},
      {lagging + "without election-restriction;;timeout S2;stabilize", "S2 becomes", "With the"},
      {lagging + "without election-restriction;;timeout S3;stabilize;play 300",
       "S1 ignores S3’s request: S3’s log contradicts its committed entry 4.",
       "rolled back"},
      {rivals + ";crash S2;start S2", "would remember having voted for S1", "term, vote and log"},
      {restarted + ";deliver S3>S2", "it has already voted for S1 in term 2.", "refuses"},
      {restarted + "deliver S3>S2;deliver S2>S3;duplicate S1>S3;deliver S1>S3 1;;deliver S1>S3",
       "because it leads term 2 too",
       "confirms"},
      {deposed + "without read-confirmation;;get S1 x", "would not allow the read", "First,"},
      {deposed + "without last-term;put S1 y=1;put S1 y=2;put S1 y=3;heal *;" +
           "crash S1;start S1;;timeout S3;deliver S3>S1",
       "With the rule, S1 would not refuse, because the last entry of S3 has a later term.",
       "more up to date"},
      {lagging + "crash S1;start S1;without commit-rule;;timeout S1;stabilize S1 S3",
       "With the rule, S1 would not commit",
       "entry 4, from this term"},
      {copied + ";deliver S1>S2", "With the rule, S2 would keep entries 4–5", "another entry"},
      {copied + "deliver S1>S2;;deliver S2>S1", "has acknowledged entry 5", "knows"},
      {leading + "log_writes S2 held;put S1 x=1;;deliver S1>S2", "not reply now", "confirms"}};
  for (const Case& each : cases) {
    const std::string narration = narration_of(each.script);
    CAPTURE(each.script);
    CAPTURE(narration);
    CHECK(narration.contains(each.said));
    CHECK_FALSE(narration.contains(each.not_said));
  }
}

TEST_CASE("the damage names the lost write, and the badge prefers it to the omission") {
  const boost::json::object lost =
      play(lagging + "without election-restriction;timeout S3;stabilize");
  CHECK(boost::json::serialize(lost.at("damage").at("entries")) ==
        R"([{"index":4,"term":2,"content":"x=1"}])");
  CHECK_FALSE(lost.at("calls").at(0).as_object().contains("is_lost"));
  CHECK(lost.at("calls").at(1).at("is_lost") == true);

  CHECK(play(restarted).at("broken").at("title") == "Persist before reply");
  CHECK_FALSE(play(restarted).contains("damage"));
  const std::string crowned = restarted + "deliver S3>S2;deliver S2>S3";
  CHECK(play(crowned).at("broken").at("title") == "Election safety");
  CHECK(boost::json::serialize(play(crowned).at("damage").at("servers")) == R"(["S1","S3"])");
  CHECK(play(with_goal("durability") + rivals + ";crash S2;start S2;deliver S3>S2;deliver S2>S3")
            .at("broken")
            .at("title") == "Durability");
}

TEST_CASE("any stale read breaks linearizability at once, unless it is local") {
  const std::string setup =
      with_goal("Linearizability") + deposed + "without read-confirmation;;put S2 y=1;stabilize;";
  CHECK(play(setup + "get S1 x").at("is_goal_met") == true);
  CHECK(play(setup + "get S1 y").at("is_goal_met") == true);
  CHECK(play(setup + "put S1 x=2;get S1 x").at("is_goal_met") == true);
  CHECK(play(setup + "local_get S1 x;get S2 x").at("is_goal_met") == false);
}

TEST_CASE("an endless exchange with two leaders is no error") {
  const boost::json::object result = play(
      restarted + "deliver S3>S2;deliver S2>S3;stabilize;get S2 x;get S1 x;get S3 x;stabilize");
  CHECK_FALSE(result.at("messages").as_array().empty());
}

TEST_CASE("in random play, correct Raft reaches no goal, and no missing rule stops the engine") {
  const std::string setup = "cluster a b c;timeout a;stabilize;put a x=0;stabilize;";
  const auto goals =
      std::to_array<std::string>({"Election safety", "Leader completeness", "Linearizability"});
  std::size_t damaged = 0;
  for (unsigned seed = 0; seed < 24; ++seed) {
    std::mt19937 random(seed);
    const std::string actions = ";" + random_actions(random) + ";# The end has no rounds.";
    CAPTURE(actions);
    const boost::json::object correct =
        play(fmt::format("{}{}{}", with_goal(goals.at(seed % 3)), setup, actions));
    REQUIRE(correct.at("is_goal_met") == false);
    REQUIRE_FALSE(correct.contains("broken"));
    for (const scenarios::RuleDescription& rule : scenarios::rule_descriptions()) {
      CAPTURE(rule.name);
      const boost::json::object result =
          play(fmt::format("{}without {};{}", setup, rule.name, actions));
      if (result.contains("damage")) {
        ++damaged;
        CHECK(result.contains("broken"));
      }
    }
  }
  CHECK(damaged > 0);
}

}  // namespace graftd::lessons
