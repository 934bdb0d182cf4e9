#include "viz/compare/comparison.hpp"

#include "test/viz/check/fixture.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <string_view>

// Tests the comparison of two recorded runs.

using namespace graftd::viz::compare;

namespace graftd::test {
namespace {

std::string trace_text(const EventTrace& trace) {
  std::string text;
  for (const std::string& line : trace.lines) {
    text += line + "\n";
  }
  return text;
}

// Returns a trace in which n1 leads term 1 and applies two entries. `second_hash` is the log hash
// of the second entry.
EventTrace make_trace(const std::string& second_hash) {
  EventTrace trace;
  trace.start_three_nodes();
  trace.elect_n1();
  trace.emit("n1", "commit", 1, R"("from":0,"to":2)");
  trace.emit(
      "n1", "apply", 1, R"("first":1,"last":2,"hs":["00000000000000aa",")" + second_hash + "\"]");
  trace.emit("n1", "client.resp", 1, R"("op":"a","status":"ok","us":1500)");
  trace.emit("n1", "client.resp", 1, R"("op":"b","status":"unknown","us":2500)");
  return trace;
}

Comparison compare(const EventTrace& left, const EventTrace& right) {
  return compare_runs(summarize_run(trace_text(left)), summarize_run(trace_text(right)));
}

const Row& find_row(const Comparison& comparison, std::string_view label) {
  const auto found = std::find_if(comparison.rows.begin(),
                                  comparison.rows.end(),
                                  [&](const Row& row) { return row.label == label; });
  REQUIRE_MESSAGE(found != comparison.rows.end(), "there is no row ", label);
  return *found;
}

}  // namespace

TEST_CASE("a run is the same as itself") {
  const EventTrace trace = make_trace("00000000000000bb");
  const Comparison comparison = compare(trace, trace);
  CHECK(comparison.same_histories);
  CHECK(std::all_of(
      comparison.rows.begin(), comparison.rows.end(), [](const auto& row) { return row.same; }));
  CHECK(find_row(comparison, "applied entries").left == "2 matching");
  CHECK(find_row(comparison, "leaders").left == "1 matching");
  CHECK(find_row(comparison, "nodes").left == "3");
  CHECK(find_row(comparison, "leaders elected").left == "1");
  CHECK(find_row(comparison, "commit index").left == "2");
  CHECK(find_row(comparison, "ok responses").left == "1");
  CHECK(find_row(comparison, "other responses").left == "1");
  CHECK(find_row(comparison, "p50 latency").left == "2.5 ms");
}

TEST_CASE("the first differing entry is reported with its events, and timestamps are ignored") {
  const EventTrace left = make_trace("00000000000000bb");
  // Skip 100 events of n3, so that this trace has later timestamps and other sequence numbers.
  EventTrace later;
  for (int i = 0; i < 100; ++i) {
    later.format_line("n3", "node.stat", 0, "");
  }
  later.start_three_nodes();
  later.elect_n1();
  later.emit("n1", "apply", 1, R"("first":1,"last":1,"hs":["00000000000000aa"])");
  later.emit("n1", "apply", 1, R"("first":2,"last":2,"hs":["00000000000000cc"])");
  const Comparison comparison = compare(left, later);
  CHECK_FALSE(comparison.same_histories);
  CHECK(find_row(comparison, "leaders").same);
  const Row& row = find_row(comparison, "applied entries: differ after the first 1");
  CHECK_FALSE(row.same);
  CHECK(row.left.starts_with("different entry 2, +0.0"));
  CHECK(row.left_id.starts_with("n1/1/"));
  CHECK(row.right_id.starts_with("n1/1/"));
}

TEST_CASE("a longer history differs from its prefix") {
  const EventTrace left = make_trace("00000000000000bb");
  EventTrace longer = make_trace("00000000000000bb");
  longer.emit("n1", "role.change", 2, R"("from":"leader","to":"follower")");
  longer.emit("n2", "role.change", 2, R"("from":"candidate","to":"leader","votes":["n2","n3"])");
  const Comparison comparison = compare(left, longer);
  CHECK_FALSE(comparison.same_histories);
  const Row& leaders = find_row(comparison, "leaders: differ after the first 1");
  CHECK(leaders.left == "nothing");
  CHECK(leaders.left_id == "");
  CHECK(leaders.right.starts_with("n2 in term 2, +"));
  CHECK(leaders.right_id.starts_with("n2/1/"));
  CHECK(find_row(comparison, "roles of n1: differ after the first 2")
            .right.starts_with("follower in term 2"));
  CHECK(find_row(comparison, "leader 2").left == "nothing");
  CHECK(find_row(comparison, "index 1 committed").same);
}

TEST_CASE("a comparison is rendered as a table and as JSON") {
  const EventTrace left = make_trace("00000000000000bb");
  const EventTrace right = make_trace("00000000000000cc");
  const Comparison comparison = compare(left, right);
  const std::string table = render_table(comparison, "a.ndjson", "b.ndjson");
  CHECK(table.find("*  applied entries: differ after the first 1") != std::string::npos);
  CHECK(table.find("First differences\n") != std::string::npos);
  CHECK(table.find("Statistics\n") != std::string::npos);
  const auto parsed = boost::json::parse(render_json(comparison, "a\"", "b")).as_object();
  CHECK(parsed.at("names").at(0) == "a\"");
  const auto& rows = parsed.at("rows").as_array();
  REQUIRE(rows.size() == comparison.rows.size());
  for (std::size_t i = 0; i < rows.size(); ++i) {
    CHECK(rows[i].at("what").as_string() == comparison.rows[i].label);
    CHECK(rows[i].at("one").as_string() == comparison.rows[i].left);
    CHECK(rows[i].at("id").as_string() == comparison.rows[i].left_id);
    CHECK(rows[i].at("same").as_bool() == comparison.rows[i].same);
  }
}

TEST_CASE("runs without a leader or without events can be compared") {
  EventTrace trace;
  trace.start_three_nodes();
  const Comparison comparison = compare(trace, EventTrace());
  CHECK(comparison.same_histories);
  CHECK_FALSE(find_row(comparison, "nodes").same);
  CHECK(find_row(comparison, "p50 latency").left == "none");
}

TEST_CASE("the largest commit index yields a bounded number of milestones") {
  EventTrace trace;
  trace.emit("n1", "commit", 1, R"("from":0,"to":18446744073709551615)");
  CHECK(summarize_run(trace_text(trace)).commits.size() <= 19);
}

}  // namespace graftd::test
