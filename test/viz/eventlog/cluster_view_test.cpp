#include "viz/eventlog/cluster_view.hpp"

#include "test/viz/fixture.hpp"
#include "viz/eventlog/health_json.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace graftd;
using namespace graftd::test;
using viz::View;

namespace {

// Applies events of one cluster; numbers them by node.
class Story {
 public:
  Story& tell(const std::string& node,
              const std::string& type,
              std::uint64_t term,
              const std::string& d = "") {
    viz::StoredEvent event =
        stored({.node = node, .seq = ++seqs_[node], .type = type, .term = term, .details = d});
    event.arrived_us = now_us;
    view.apply(event);
    return *this;
  }

  // As a story tells it in which the nodes are so.
  boost::json::value state(std::vector<std::string> head, const viz::story::States& nodes) const {
    viz::story::Story told{.members = {"node0", "node1", "node2"},
                           .now = {.level = viz::story::Level::warn, .states = nodes}};
    for (std::string& sentence : head) {
      told.now.head.push_back({{.text = std::move(sentence)}});
    }
    return parse(viz::state_json(view, now_us, &told));
  }

  View view;
  std::int64_t now_us = start_us;

 private:
  std::map<std::string, std::uint64_t> seqs_;
};

Story three_nodes() {
  Story story;
  for (const char* node : {"node0", "node1", "node2"}) {
    story.tell(node, "node.start", 0, R"("config":{"voters":["node0","node1","node2"]})");
  }
  return story;
}

constexpr viz::story::MemberState follows{.is = viz::story::MemberState::Is::follows};
constexpr viz::story::MemberState down{.is = viz::story::MemberState::Is::down};

constexpr const char* leads = R"("from":"candidate","to":"leader","last":14,"commit":14)";

}  // namespace

TEST_CASE("the verdict has the words of the story, and the figures") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads)
      .tell("node1", "leader.seen", 3, R"("leader":"node0")");
  story.tell("node0", "commit", 3, R"("from":14,"to":15,"by":"quorum")");
  const auto state =
      story.state({"All is well.", "node0 leads."}, {{follows}, {follows}, {follows}});
  CHECK(state.at("verdict").at("text") == "All is well. node0 leads · 3 of 3 up · 15 committed");
  CHECK(state.at("verdict").at("level") == "warn");
  CHECK(story.view.nodes().at("node1").leader == "node0");
  CHECK(story.view.nodes().at("node0").leader == "node0");
  CHECK(story.view.nodes().at("node0").commit == 15);
}

TEST_CASE("who is gone by the story is not up, however lately it reported") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads);
  const auto state = story.state({"node0 is down."}, {{down}, {follows}, {follows}});
  CHECK(state.at("verdict").at("text") == "node0 is down · 2 of 3 up · 14 committed");
  CHECK(state.at("nodes").at("node0").at("alive") == "silent");
  CHECK(state.at("leader").is_null());
}

TEST_CASE("before anybody reports the story says so alone") {
  CHECK(Story().state({"Nothing has happened here yet."}, {}).at("verdict").at("text") ==
        "Nothing has happened here yet.");
}

TEST_CASE("a node that reports nothing is silent, one that said so has stopped") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads).tell("node1", "node.stop", 3);
  story.now_us += View::silent_us;
  story.tell("node2", "node.stat", 3);
  CHECK(viz::alive(story.view.nodes().at("node0"), story.now_us) == viz::Alive::silent);
  CHECK(viz::alive(story.view.nodes().at("node1"), story.now_us) == viz::Alive::stopped);
  CHECK(viz::alive(story.view.nodes().at("node2"), story.now_us) == viz::Alive::up);
}

TEST_CASE("of two that believe to lead the one with the higher term does") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 4, leads).tell("node1", "role.change", 3, leads);
  CHECK(parse(viz::state_json(story.view, story.now_us)).at("leader") == "node0");
  CHECK(story.view.violations().empty());
}

TEST_CASE("two leaders in one term are a violation") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads).tell("node1", "role.change", 3, leads);
  REQUIRE(story.view.violations().size() == 1);
  CHECK(story.view.violations()[0].text == "two leaders in term 3: node0 and node1");
  story.tell("node1", "role.change", 3, leads);
  CHECK(story.view.violations().size() == 1);
}

TEST_CASE("another life of the cluster begins its terms anew") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads);
  viz::StoredEvent event =
      stored({.node = "node1", .type = "role.change", .term = 3, .details = leads, .run = "02RUN"});
  event.arrived_us = start_us;
  story.view.apply(event);
  CHECK(story.view.violations().empty());
}

TEST_CASE("who has not come over from an earlier life is forgotten when it tells no more") {
  Story story = three_nodes();
  story.tell("node2", "role.change", 9, leads);
  const auto tell_anew = [&](const char* node) {
    viz::StoredEvent event = stored({.node = node, .inc = 2, .term = 2, .run = "02RUN"});
    event.arrived_us = story.now_us;
    story.view.apply(event);
  };
  tell_anew("node0");
  CHECK(highest(story.view, &viz::NodeState::term) == 9);
  story.now_us += View::silent_us;
  tell_anew("node0");
  CHECK(story.view.nodes().size() == 1);
  CHECK(highest(story.view, &viz::NodeState::term) == 2);
}

TEST_CASE("a vote holds for its term") {
  Story story = three_nodes();
  story.tell("node1", "vote", 5, R"("for":"node2","term":5,"granted":true)");
  CHECK(story.view.nodes().at("node1").vote == "node2");
  story.tell("node1", "vote", 5, R"("for":"node0","term":6,"granted":true,"pre":true)");
  CHECK(story.view.nodes().at("node1").vote == "node2");
  story.tell("node1", "term.change", 6, R"("from":5,"to":6)");
  CHECK(story.view.nodes().at("node1").vote.empty());
}

TEST_CASE("the log of a node grows and shrinks") {
  Story story = three_nodes();
  story.tell("node1", "log.append", 5, R"("first":7,"entries":[{},{}])");
  CHECK(story.view.nodes().at("node1").last == 8);
  story.tell("node1", "log.append", 5, R"("first":9,"entries":[{}],"entries_n":500)");
  CHECK(story.view.nodes().at("node1").last == 508);
  story.tell("node1", "log.truncate", 5, R"("from":8,"old_last":508)");
  CHECK(story.view.nodes().at("node1").last == 7);
  story.tell("node1", "apply", 5, R"("first":1,"last":6)");
  CHECK(story.view.nodes().at("node1").applied == 6);
}

TEST_CASE("who sends entries leads, and who takes them follows") {
  Story story;
  story.tell("node0", "msg.send", 4, R"("to":"node1","kind":"AppendEntries","hb":true)");
  story.tell("node1", "msg.recv", 4, R"("from":"node0","kind":"AppendEntries","verdict":"ok")");
  CHECK(story.view.nodes().at("node0").role == "leader");
  CHECK(story.view.nodes().at("node1").leader == "node0");
}

TEST_CASE("an old event does not change a newer state") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads);
  viz::StoredEvent old = stored({.node = "node0",
                                 .seq = 1,
                                 .type = "role.change",
                                 .term = 1,
                                 .details = R"("to":"follower")"});
  story.view.apply(old);
  CHECK(story.view.nodes().at("node0").role == "leader");
  CHECK(story.view.nodes().at("node0").term == 3);
}

TEST_CASE("faults are open from begin to end") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads);
  story.tell("chaos",
             "fault.begin",
             0,
             R"("id":"f1","kind":"partition","nodes":["node1"],"params":{"for":"30s"})");
  CHECK(story.view.faults().size() == 1);
  CHECK(story.state({"It is cut off."}, {})
            .at("verdict")
            .at("text")
            .as_string()
            .ends_with("partition active"));
  CHECK(story.view.nodes().size() == 3);
  const auto state = parse(viz::state_json(story.view, start_us)).as_object();
  CHECK(state.at("faults").as_array().at(0).at("text") == "node1 partitioned");
  story.tell("chaos", "fault.end", 0, R"("id":"f1","kind":"partition")");
  CHECK(story.view.faults().empty());
}

TEST_CASE("a fault that a node and its maker tell of is one, with names for addresses") {
  Story story;
  story.tell("node0", "node.start", 0, R"("http":"10.0.0.1:11000","raft":"10.0.0.1:12000")");
  story.tell("node1", "node.start", 0, R"("http":"10.0.0.2:11000","raft":"10.0.0.2:12000")");
  const std::string by_node =
      R"("id":"f1","kind":"partition","params":{"peer":"10.0.0.1:12000","drop":"1.000000"})";
  const std::string by_maker =
      R"("id":"f1","kind":"isolate","params":{"node":"10.0.0.2:11000","peer":"10.0.0.1:12000"})";
  const auto shown = [&] {
    std::string texts;
    for (const viz::FaultChange& fault : story.view.faults()) {
      texts += fault.text + ";";
    }
    return texts;
  };
  for (const bool maker_first : {false, true}) {
    CAPTURE(maker_first);
    story.tell(maker_first ? "chaos" : "node1", "fault.begin", 0, maker_first ? by_maker : by_node);
    story.tell(maker_first ? "node1" : "chaos", "fault.begin", 0, maker_first ? by_node : by_maker);
    CHECK(shown() == "node1 partitioned from node0;");
    // One of another node may have the same name.
    story.tell("node0", "fault.begin", 0, R"("id":"f1","kind":"delay","params":{"delay_us":"9"})");
    CHECK(story.view.faults().size() == 2);
    story.tell("node0", "fault.end", 0, R"("id":"f1","kind":"delay")");
    story.tell("node1", "fault.end", 0, R"("id":"f1","kind":"partition")");
    CHECK(shown().empty());
  }
}

TEST_CASE("a fault that its maker and its node tell of is one") {
  Story story = three_nodes();
  const auto make = [&](const std::string& type, const std::string& where) {
    story.tell(
        "chaos", type, 0, R"("id":"f1","kind":"isolate","params":{"node":")" + where + R"("})");
  };
  const auto carry_out = [&](const std::string& type, const std::string& node) {
    story.tell(node, type, 3, R"("id":"f1","kind":"partition","params":{"drop":"1.0"})");
  };
  const auto told = [&] {
    std::string text;
    for (const viz::FaultChange& fault : story.view.faults()) {
      text += fault.kind + " " + fault.nodes.at(0) + " " + fault.text + ";";
    }
    return text;
  };
  SUBCASE("whoever tells it first") {
    carry_out("fault.begin", "node1");
    make("fault.begin", "node1");
    CHECK(told() == "isolate node1 node1 partitioned;");
    carry_out("fault.end", "node1");
    CHECK(told().empty());
    make("fault.end", "node1");
    make("fault.begin", "node1");
    carry_out("fault.begin", "node1");
    CHECK(told() == "isolate node1 node1 partitioned;");
    make("fault.end", "node1");
    CHECK(told().empty());
  }
  SUBCASE("one of the same name on another node is another") {
    carry_out("fault.begin", "node1");
    make("fault.begin", "node1");
    carry_out("fault.begin", "node2");
    make("fault.begin", "node2");
    CHECK(told() == "isolate node1 node1 partitioned;isolate node2 node2 partitioned;");
    make("fault.end", "node1");
    CHECK(told() == "isolate node2 node2 partitioned;");
  }
  SUBCASE("it ends with the process that carries it out") {
    carry_out("fault.begin", "node1");
    story.tell("node1", "node.start", 3);
    CHECK(told().empty());
  }
}

TEST_CASE("a server that was removed is shown as long as it tells something") {
  Story story = three_nodes();
  const auto configure = [&](int index, const std::string& voters) {
    story.tell("node0",
               "config.change",
               3,
               R"("phase":"appended","old_voters":["node0","node1","node2"],"index":)" +
                   std::to_string(index) + R"(,"voters":[)" + voters + "]");
  };
  configure(9, R"("node0","node1")");
  CHECK(story.view.nodes().contains("node2"));
  story.tell("node2", "node.stop", 3);
  CHECK_FALSE(story.view.nodes().contains("node2"));
  SUBCASE("an old entry changes nothing") {
    configure(5, R"("node0","node2")");
    story.tell("node1", "node.stop", 3);
    CHECK(story.view.nodes().contains("node1"));
  }
  SUBCASE("a member that has stopped stays") {
    story.tell("node1", "node.stop", 3);
    CHECK(story.view.nodes().contains("node1"));
  }
}

TEST_CASE("the state has the fields the page reads") {
  Story story = three_nodes();
  story.tell("node0", "role.change", 3, leads);
  const auto state = parse(viz::state_json(story.view, start_us)).as_object();
  CHECK(state.at("verdict").at("text") == "");
  CHECK(state.at("leader") == "node0");
  CHECK(state.at("term") == 3);
  CHECK(state.at("commit") == 14);
  CHECK(state.at("counters").at("events") == 4);
  CHECK(state.at("violations").as_array().empty());
  const auto node = state.at("nodes").at("node0").as_object();
  for (const char* field : {"role",
                            "term",
                            "commit",
                            "applied",
                            "last",
                            "leader",
                            "vote",
                            "alive",
                            "inc",
                            "inferred",
                            "last_seen"}) {
    CHECK(node.contains(field));
  }
  CHECK(node.at("alive") == "up");
  CHECK(parse(viz::state_json(View(), 0)).at("leader").is_null());
}
