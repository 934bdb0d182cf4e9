#include "viz/raft/check/checker.hpp"

#include "net/encoding/json_text.hpp"
#include "test/viz/raft/check/fixture.hpp"
#include "viz/raft/check/check_files.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

// Tests that the checker detects violations of each Raft safety property in scripted event traces.

using namespace graftd::viz;
using namespace graftd::viz::check;

namespace graftd::test {
namespace {

const std::string append_one =
    R"("first":1,"prev":"0","entries":[{"i":1,"t":1,"h":"000000000000000b"}],"src":"leader")";
const std::string persist_one = R"("last":1,"last_term":1,"tip":"000000000000000b")";

// The leader n1 appends and persists entry 1 and replicates it to n2.
void replicate_one(EventTrace& trace) {
  trace.emit("n1", "log.append", 1, append_one);
  trace.emit("n1", "log.persist", 1, persist_one);
  trace.deliver("n1", "n2", 1, "AppendEntries", R"("prev_index":0,"n":1)");
  trace.emit("n2", "log.append", 1, append_one);
  trace.emit("n2", "log.persist", 1, persist_one);
  trace.deliver("n2", "n1", 1, "AppendEntriesReply", R"("ok":true,"match":1)");
}

// The leader n1 commits and applies entry 1.
void commit_one(EventTrace& trace) {
  trace.emit("n1", "commit", 1, R"("from":0,"to":1,"h":"b","t":1,"by":"quorum")");
  trace.emit("n1", "apply", 1, R"("first":1,"last":1,"hs":["b"],"sm":"c")");
}

// Returns a valid trace in which n1 is elected and commits one entry.
EventTrace write_one() {
  EventTrace trace;
  trace.start_three_nodes();
  trace.elect_n1();
  replicate_one(trace);
  commit_one(trace);
  return trace;
}

}  // namespace

TEST_CASE("a property that was never evaluated is reported as not checked, with the reason") {
  CHECK(Checker().verdict() == Verdict::not_checked);
  EventTrace trace = write_one();
  CHECK(trace.verdict("snapshots") == Verdict::not_checked);
  CHECK(render_table(trace.checker()).find("reason: no snapshot was seen") != std::string::npos);
  CHECK(net::to_json_text(render_json(trace.checker(), 0))
            .find(R"("missing":"no snapshot was seen")") != std::string::npos);
}

TEST_CASE("a correct run has no violations and no unknown verdicts") {
  EventTrace trace = write_one();
  CHECK(trace.checker().verdict() == Verdict::holds);
  CHECK(trace.report("election-safety").checked() > 0);
  CHECK(trace.report("election-quorum").checked() == 1);
  CHECK(trace.report("commit-quorum").checked() == 1);
  CHECK(trace.report("state-machine-safety").checked() > 0);
}

TEST_CASE("two leaders in one term violate election safety, with both events as evidence") {
  EventTrace trace = write_one();
  trace.emit("n3", "role.change", 1, R"("to":"leader","tip":"0","votes":["n3","n2"])");
  CHECK(trace.verdict("election-safety") == Verdict::violated);
  const auto& finding = trace.report("election-safety").findings().front();
  CHECK(finding.message == "n1 and n3 both lead in term 1");
  CHECK(finding.evidence == std::vector<std::string>{"n1/1/6", "n3/1/2"});
}

TEST_CASE("a second vote in one term is detected across a restart") {
  EventTrace trace = write_one();
  trace.restart("n2");
  trace.start("n2", 1, R"(,"voted_for":"n3","last":1,"last_term":1,"tip":"b")");
  CHECK(trace.verdict("one-vote") == Verdict::violated);
  CHECK(trace.verdict("durability") == Verdict::violated);
}

TEST_CASE("a client is not modeled as a node, even if it has the name of one") {
  EventTrace trace = write_one();
  trace.restart("n2");
  trace.emit("n2", "op.invoke", 0, R"("op":"1","key":"k","kind":"get")");
  trace.restart("n2");
  trace.start("n2", 1, R"(,"voted_for":"n1","last":0,"last_term":0,"tip":"0")");
  CHECK(trace.verdict("durability") == Verdict::violated);
}

TEST_CASE("a leader that did not receive the votes that it claims is detected") {
  EventTrace trace;
  trace.start_three_nodes();
  trace.emit("n1", "role.change", 1, R"("from":"follower","to":"candidate","tip":"0")");
  const char* became_leader = R"("to":"leader","tip":"0","votes":["n1","n2"])";
  SUBCASE("when it received none") {
    trace.emit("n1", "role.change", 1, became_leader);
    CHECK(trace.verdict("election-quorum") == Verdict::violated);
  }
  SUBCASE("when it received a vote from an earlier term") {
    trace.deliver("n2", "n1", 0, "RequestVoteReply", R"("granted":true)");
    trace.emit("n1", "role.change", 1, became_leader);
    CHECK(trace.verdict("election-quorum") == Verdict::violated);
  }
  SUBCASE("the verdict is unknown if one of its events was lost") {
    trace.drop_next_event("n1");
    trace.emit("n1", "role.change", 1, became_leader);
    CHECK(trace.verdict("election-quorum") == Verdict::unknown);
  }
}

TEST_CASE("a leader that truncates its log or leaves a gap in it is detected") {
  EventTrace trace = write_one();
  SUBCASE("truncation") {
    trace.emit("n1", "log.truncate", 1, R"("from":1,"old_last":1,"new_tip":"0")");
    CHECK(trace.verdict("leader-append-only") == Verdict::violated);
    CHECK(trace.verdict("monotonic") == Verdict::violated);
  }
  SUBCASE("gap") {
    trace.emit("n1", "log.append", 1, R"("first":3,"prev":"b","entries":[{"i":3,"t":1,"h":"d"}])");
    CHECK(trace.verdict("leader-append-only") == Verdict::violated);
  }
}

TEST_CASE("two different entries with the same index and term violate log matching") {
  EventTrace trace = write_one();
  trace.emit("n3", "log.append", 1, R"("first":1,"prev":"0","entries":[{"i":1,"t":1,"h":"e"}])");
  CHECK(trace.verdict("log-matching") == Verdict::violated);
  CHECK(trace.verdict("state-machine-safety") == Verdict::holds);
}

TEST_CASE("a leader that lacks a committed entry is detected in either event order") {
  EventTrace trace;
  trace.start_three_nodes();
  const std::string elected = R"("to":"leader","last":0,"tip":"0","votes":["n3","n2"])";
  SUBCASE("the commit comes first") {
    trace = write_one();
    trace.emit("n3", "role.change", 2, elected);
  }
  SUBCASE("the election comes first") {
    trace.emit("n3", "role.change", 2, elected);
    trace.elect_n1();
    replicate_one(trace);
    commit_one(trace);
  }
  CHECK(trace.verdict("leader-completeness") == Verdict::violated);
}

TEST_CASE("committing an entry of an older term by counting replicas is a violation") {
  EventTrace trace = write_one();
  trace.emit("n1", "commit", 2, R"("from":1,"to":2,"h":"d","t":1,"by":"quorum")");
  CHECK(trace.verdict("commit-rule") == Verdict::violated);
}

TEST_CASE("a committed entry must be persisted on a majority") {
  EventTrace trace;
  trace.start_three_nodes();
  trace.elect_n1();
  trace.emit("n1", "log.append", 1, append_one);
  trace.emit("n1", "log.persist", 1, persist_one);
  const auto acknowledge = [&] {
    trace.deliver("n2", "n1", 1, "AppendEntriesReply", R"("ok":true,"match":1)");
  };
  SUBCASE("an entry on only one of three disks is a violation") {
    commit_one(trace);
    CHECK(trace.verdict("commit-quorum") == Verdict::violated);
  }
  SUBCASE("an acknowledgment after the commit does not count") {
    commit_one(trace);
    acknowledge();
    CHECK(trace.verdict("commit-quorum") == Verdict::violated);
  }
  SUBCASE("an acknowledgment suffices without the follower's log.persist event") {
    acknowledge();
    commit_one(trace);
    CHECK(trace.verdict("commit-quorum") == Verdict::holds);
  }
  SUBCASE("the verdict is unknown if the acknowledgment's event may have been lost") {
    trace.drop_next_event("n1");
    trace.emit("n1", "node.stat", 1, R"("commit":0)");
    commit_one(trace);
    CHECK(trace.verdict("commit-quorum") == Verdict::unknown);
  }
}

TEST_CASE("a follower may commit only entries that are known to match the leader's log") {
  EventTrace trace = write_one();
  const std::string heartbeat =
      R"("id":"n1.1.7","from":"n1","kind":"AppendEntries","mterm":1,"prev_index":0,"n":0,)"
      R"("verdict":"ok")";
  trace.emit("n1", "msg.send", 1, R"("id":"n1.1.7","to":"n3","kind":"AppendEntries")");
  trace.emit("n3", "msg.recv", 1, heartbeat);
  trace.emit("n3", "commit", 1, R"("from":0,"to":1,"h":"b","t":1,"by":"leader")");
  CHECK(trace.verdict("commit-verified") == Verdict::violated);
}

TEST_CASE("a follower that acknowledges entries from another leader is detected") {
  EventTrace trace;
  trace.start_three_nodes();
  trace.elect_n1();
  trace.emit("n2", "log.append", 0, append_one);
  trace.emit("n2", "log.persist", 0, persist_one);
  trace.emit("n2",
             "msg.recv",
             1,
             R"("id":"n1.1.7","from":"n1","kind":"AppendEntries","mterm":1,"prev_index":0,"n":0,)"
             R"("verdict":"ok")");
  const auto acknowledge = [&](const std::string& match) {
    trace.emit("n2",
               "msg.send",
               1,
               R"("id":"n2.1.9","to":"n1","kind":"AppendEntriesReply","ok":true,"match":)" + match);
  };
  SUBCASE("acknowledging the matched prefix is valid") {
    acknowledge("0");
    CHECK(trace.verdict("commit-verified") == Verdict::holds);
    CHECK(trace.report("commit-verified").checked() == 1);
  }
  SUBCASE("acknowledging an entry beyond the matched prefix is a violation") {
    acknowledge("1");
    CHECK(trace.verdict("persist-before-reply") == Verdict::holds);
    CHECK(trace.verdict("commit-verified") == Verdict::violated);
  }
}

TEST_CASE("a follower must persist entries before it acknowledges them") {
  EventTrace trace = write_one();
  SUBCASE("the acknowledged entry is not persisted yet") {
    trace.emit("n2",
               "msg.send",
               1,
               R"("id":"n2.1.11","to":"n1","kind":"AppendEntriesReply","ok":true,"match":2)");
  }
  SUBCASE("the acknowledged entry is missing after a restart") {
    trace.emit("n2",
               "msg.send",
               1,
               R"("id":"n2.1.11","to":"n1","kind":"AppendEntriesReply","ok":true,"match":1)");
    trace.emit("n1",
               "msg.recv",
               1,
               R"("id":"n2.1.11","from":"n2","kind":"AppendEntriesReply","mterm":1,"ok":true,)"
               R"("match":1,"verdict":"ok")");
    trace.restart("n2");
    trace.start("n2", 1, R"(,"voted_for":"n1","last":0,"last_term":0,"tip":"0")");
  }
  CHECK(trace.verdict("persist-before-reply") == Verdict::violated);
}

TEST_CASE("a restarted member must still have its persisted state") {
  EventTrace trace = write_one();
  trace.restart("n2");
  SUBCASE("losing entries is a violation") {
    trace.start("n2", 1, R"(,"voted_for":"n1","last":0,"last_term":0,"tip":"0")");
    CHECK(trace.verdict("durability") == Verdict::violated);
  }
  SUBCASE("losing the term is a violation") {
    trace.start("n2", 0, R"(,"last":1,"last_term":1,"tip":"b")");
    CHECK(trace.verdict("durability") == Verdict::violated);
  }
  SUBCASE("a member with a new storage ID may start empty") {
    trace.emit("n2",
               "node.start",
               0,
               R"("trace":"full","dir":"ff","restored":{"term":0,"last":0,"tip":"0"})");
    CHECK(trace.verdict("durability") == Verdict::not_checked);
    CHECK(trace.verdict("monotonic") == Verdict::holds);
  }
}

TEST_CASE("different state hashes after the same entries are detected") {
  EventTrace trace = write_one();
  trace.emit("n2", "commit", 1, R"("from":0,"to":1,"h":"b","t":1,"by":"leader")");
  trace.emit("n2", "apply", 1, R"("first":1,"last":1,"hs":["b"],"sm":"d")");
  CHECK(trace.verdict("state-machine-safety") == Verdict::violated);
}

TEST_CASE("an installed snapshot must match the other members' log and state") {
  EventTrace trace = write_one();
  const char* snapshot = R"("index":1,"term":1,"tip":"b","sm":"c","from":"n1")";
  SUBCASE("a matching snapshot") {
    trace.emit("n3", "snap.install", 1, snapshot);
    CHECK(trace.verdict("snapshots") == Verdict::holds);
    CHECK(trace.report("snapshots").checked() == 1);
  }
  SUBCASE("a different state hash") {
    trace.emit("n3", "snap.install", 1, R"("index":1,"term":1,"tip":"b","sm":"d","from":"n1")");
    CHECK(trace.verdict("snapshots") == Verdict::violated);
  }
  SUBCASE("a different log hash") {
    trace.emit("n3", "snap.install", 1, R"("index":1,"term":1,"tip":"e","sm":"c","from":"n1")");
    CHECK(trace.verdict("snapshots") == Verdict::violated);
  }
}

TEST_CASE("membership changes one voter at a time, after a commit in the leader's term") {
  EventTrace trace;
  trace.start_three_nodes();
  trace.elect_n1();
  replicate_one(trace);
  const auto change_voters = [&](const std::string& voters) {
    trace.emit("n1",
               "config.change",
               1,
               R"("index":2,"kind":"add","phase":"appended","voters":[)" + voters +
                   R"(],"old_voters":["n1","n2","n3"])");
  };
  SUBCASE("one voter, after a commit") {
    commit_one(trace);
    change_voters(R"("n1","n2","n3","n4")");
    CHECK(trace.verdict("membership") == Verdict::holds);
  }
  SUBCASE("two voters at once") {
    commit_one(trace);
    change_voters(R"("n1","n2","n3","n4","n5")");
    CHECK(trace.verdict("membership") == Verdict::violated);
  }
  SUBCASE("a second change before the first is committed") {
    commit_one(trace);
    change_voters(R"("n1","n2","n3","n4")");
    change_voters(R"("n1","n2","n3")");
    CHECK(trace.verdict("membership") == Verdict::violated);
  }
  SUBCASE("a change before the leader has committed an entry in its term") {
    trace.emit("n1", "commit", 1, R"("from":0,"to":1,"h":"b","t":1,"by":"leader")");
    change_voters(R"("n1","n2","n3","n4")");
    CHECK(trace.verdict("membership") == Verdict::violated);
  }
}

TEST_CASE("a message that is received but never sent, or sent later, is detected") {
  EventTrace trace = write_one();
  const auto receive = [&](const std::string& number) {
    trace.emit("n2",
               "msg.recv",
               1,
               R"("id":"n1.1.)" + number + R"(","from":"n1","kind":"TimeoutNow","mterm":1)");
  };
  trace.emit("n1", "msg.send", 1, R"("id":"n1.1.5","to":"n2","kind":"TimeoutNow")");
  SUBCASE("sent") {
    receive("5");
    CHECK(trace.verdict("causality") == Verdict::holds);
  }
  SUBCASE("never sent") {
    receive("3");
    CHECK(trace.verdict("causality") == Verdict::violated);
  }
  SUBCASE("a repeated heartbeat from before the sender lowered its automatic trace") {
    trace.emit("n1", "log", 1, R"("msg":"stopped the full trace")");
    trace.lines.back().insert(1, R"("mod":"trace",)");
    trace.emit("n2", "msg.recv", 1, R"("id":"n1.1.3","from":"n1","kind":"AppendEntries","n":0)");
    CHECK(trace.verdict("causality") != Verdict::violated);
  }
  SUBCASE("sent later") {
    receive("6");
    trace.emit("n1", "msg.send", 1, R"("id":"n1.1.6","to":"n2","kind":"TimeoutNow")");
    CHECK(trace.verdict("causality") == Verdict::violated);
  }
  SUBCASE("the send event may have been lost") {
    trace.drop_next_event("n1");
    trace.emit("n1", "msg.send", 1, R"("id":"n1.1.9","to":"n2","kind":"TimeoutNow")");
    receive("7");
    CHECK(trace.verdict("causality") == Verdict::holds);
  }
}

TEST_CASE("the order of lines in a file does not matter") {
  EventTrace trace = write_one();
  std::mt19937 random(7);
  for (int round = 0; round < 20; ++round) {
    std::shuffle(trace.lines.begin(), trace.lines.end(), random);
    std::string text;
    for (const std::string& line : trace.lines) {
      text += line + "\n";
    }
    Checker checker(true);
    Recording recording;
    FileStats stats;
    recording.add_lines(text + "no event\n", stats);
    check_recording(recording, checker);
    CHECK(stats.events == trace.lines.size());
    CHECK(stats.unparsed == 1);
    CHECK(stats.first_unparsed_line == trace.lines.size() + 1);
    CHECK(checker.verdict() == Verdict::holds);
  }
}

TEST_CASE("verdicts are rendered as JSON and as a table") {
  EventTrace trace = write_one();
  trace.emit("n3", "role.change", 1, R"("to":"leader","tip":"0","votes":["n3","n2"])");
  const std::string json = net::to_json_text(render_json(trace.checker(), 42));
  CHECK(json.find(R"({"name":"election-safety","title":"Election safety","verdict":"violated")") !=
        std::string::npos);
  CHECK(json.find(R"("upto":42,"missing":"","evidence":["n1/1/6","n3/1/2"])") != std::string::npos);
  CHECK(render_table(trace.checker()).find("Election safety         violated") !=
        std::string::npos);
}

TEST_CASE("late events of the previous cluster are ignored after many cluster changes") {
  Checker checker;
  const auto add = [&](int cluster, std::uint64_t seq) {
    checker.add(
        Event{.cluster_id = std::to_string(cluster), .node = "n1", .incarnation = 1, .seq = seq},
        0);
    checker.finish();
  };
  for (int cluster = 999; cluster >= 900; --cluster) {
    add(cluster, 1);
  }
  const std::uint64_t events = checker.events();
  add(901, 2);
  CHECK(checker.events() == events);
}

}  // namespace graftd::test
