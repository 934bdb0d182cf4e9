#include "core/event/json_line.hpp"
#include "test/viz/fixture.hpp"
#include "viz/server/ingest/native.hpp"

#include <boost/json/parse.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

// Tests the JSON encoding of graftd events, and that vizor parses the encoded lines.

using namespace graftd::viz::ingest;
using namespace graftd;
using namespace graftd::test;

namespace {

constexpr HashKey hash_key{1, 2};

event::Event event_with(event::Body body) {
  return {.node = {"node0"},
          .incarnation = {2},
          .seq = 42,
          .hlc = {start_us, 7},
          .time = {Instant(Duration(123456)), WallInstant(Duration(start_us + 5))},
          .term = {3},
          .cause = 41,
          .file = "election.cpp",
          .line = 130,
          .body = std::move(body),
          .hash_key = hash_key};
}

std::string encode_line(const event::Event& event) {
  std::string out;
  event::append_json_line(event, "01RUN", out);
  return out;
}

// Returns a default-constructed body of every event type.
template <std::size_t... Indexes>
std::vector<event::Body> all_bodies(std::index_sequence<Indexes...>) {
  return {event::Body(std::in_place_index<Indexes>)...};
}

// Returns `bytes` bytes of deterministic binary data.
std::string noise(std::size_t bytes) {
  std::string text;
  for (std::size_t i = 0; i < bytes; ++i) {
    text += static_cast<char>(i * 37 % 256);
  }
  return text;
}

bool is_printable(const std::string& line) {
  return std::all_of(line.begin(), line.end() - 1, [](char c) { return c >= ' ' && c <= '~'; });
}

}  // namespace

TEST_CASE("a line has the envelope fields of docs/reference/events.md") {
  const std::string line =
      encode_line(event_with(event::RoleChange{.from = RaftRole::candidate,
                                               .to = RaftRole::leader,
                                               .reason = event::RoleChangeReason::election_won,
                                               .last = {{9}, {2}, {0xabc}},
                                               .commit = {8},
                                               .votes = {{"node0"}, {"node2"}}}));
  CHECK(line.back() == '\n');
  const auto value = parse(line).as_object();
  CHECK(value.at("v") == 1);
  CHECK(value.at("run") == "01RUN");
  CHECK(value.at("node") == "node0");
  CHECK(value.at("inc") == 2);
  CHECK(value.at("seq") == 42);
  CHECK(value.at("hlc") == boost::json::array{start_us, 7});
  CHECK(value.at("wall") == start_us + 5);
  CHECK(value.at("mono") == 123456);
  CHECK(value.at("type") == "role.change");
  CHECK(value.at("term") == 3);
  CHECK(value.at("cause") == "node0/2/41");
  CHECK(value.at("mod") == "raft");
  CHECK(value.at("loc") == "election.cpp:130");
  CHECK(value.at("lvl") == "info");
  const auto d = value.at("d").as_object();
  CHECK(d.at("to") == "leader");
  CHECK(std::stoull(std::string(d.at("tip").as_string()), nullptr, 16) ==
        export_log_hash(hash_key, {9}, {0xabc}).value);
  CHECK(d.at("votes") == boost::json::array{"node0", "node2"});
}

TEST_CASE("a message has the same ID in its send, receive and drop events") {
  const auto id_in = [](event::Body body) {
    return parse(encode_line(event_with(std::move(body)))).as_object().at("d").at("id");
  };
  const MessageId id{{3}, 1234567};
  CHECK(id_in(event::MessageSend{.from = {"node0"}, .id = id}) == "node0.3.1234567");
  CHECK(id_in(event::MessageReceive{.from = {"node0"}, .id = id}) == "node0.3.1234567");
  CHECK(id_in(event::MessageDrop{.from = {"node0"}, .id = id}) == "node0.3.1234567");
  CHECK(id_in(event::MessageSend{.from = {"a\"b"}, .id = id}) == "a\"b.3.1234567");
}

TEST_CASE("every event type survives encoding and parsing") {
  const auto bodies =
      all_bodies(std::make_index_sequence<std::variant_size_v<event::Body::Variant>>());
  for (const event::Body& body : bodies) {
    const event::Event event = event_with(body);
    const std::string line = encode_line(event);
    CAPTURE(line);
    CHECK(line.size() < event::line_bytes_max);
    const auto parsed = parse_event_line(line);
    REQUIRE(parsed);
    CHECK(parsed->type == event::describe(body).type);
    CHECK(event_id(*parsed) == "node0/2/42");
    CHECK(parsed->term == 3);
    CHECK(parsed->time_ns == start_us * 1000);
    CHECK(parsed->hlc_counter == 7);
    CHECK(parsed->wall_us == start_us + 5);
    CHECK(parsed->cluster_id == "01RUN");
    CHECK(parsed->caller == "election.cpp:130");
    CHECK(parsed->description.starts_with("node0"));
    CHECK(parsed->json + "\n" == line);
  }
}

TEST_CASE("a cause of 0 and empty strings are omitted") {
  event::Event event = event_with(event::LeaderSeen{});
  event.cause = 0;
  const auto value = parse(encode_line(event)).as_object();
  CHECK_FALSE(value.contains("cause"));
  CHECK(value.at("d").as_object().empty());
}

TEST_CASE("a line contains only printable ASCII and decodes to the original text") {
  const std::string text = "q\" b\\ t\t n\n \x01 caf\xc3\xa9 \xe6\x9d\xb1 \xf0\x9f\x97\xbc <>&";
  const std::string line = encode_line(event_with(event::LogLine{
      .level = "info", .module = "raft", .message = text, .fields = {{"k\xc3\xa9", text}}}));
  CHECK(is_printable(line));
  const auto d = parse(line).at("d").as_object();
  CHECK(std::string_view(d.at("msg").as_string()) == text);
  CHECK(std::string_view(d.at("kv").as_object().at("k\xc3\xa9").as_string()) == text);
}

TEST_CASE("an invalid UTF-8 byte becomes U+FFFD") {
  const std::string line = encode_line(event_with(
      event::LogLine{.level = "info", .module = "node", .message = "a\xff\xc3 b\xed\xa0\x80"}));
  CHECK(is_printable(line));
  const auto d = parse(line).at("d").as_object();
  CHECK(std::string_view(d.at("msg").as_string()) == "a\ufffd\ufffd b\ufffd\ufffd\ufffd");
}

TEST_CASE("a value is truncated to 128 bytes at a character boundary and keeps its full length") {
  std::string value;
  while (value.size() < 300) {
    value += "\xe6\x9d\xb1";
  }
  event::ClientRequest request{
      .op = "1", .kind = "put", .key = "k", .value = value, .value_bytes = 9000};
  const auto d = parse(encode_line(event_with(request))).at("d").as_object();
  CHECK(d.at("val").as_string().size() == 126);
  CHECK(d.at("vlen") == 9000);
}

TEST_CASE("every line is shorter than 16,384 bytes, and a truncated line is flagged") {
  event::LogAppend append{.first = {1}};
  for (std::uint64_t i = 0; i < 2000; ++i) {
    append.entries.push_back({.index = {i + 1},
                              .term = {1},
                              .op = "put",
                              .key = noise(1024),
                              .value = noise(128),
                              .value_bytes = 1 << 20,
                              .op_id = noise(64)});
  }
  event::Apply apply{.first = {1}, .last = {5000}};
  apply.log_hashes.resize(5000);
  event::LogLine log{.level = "error", .module = "node", .message = noise(100'000)};
  log.fields.assign(500, {noise(2000), noise(2000)});
  for (const event::Body& body : {event::Body(append), event::Body(apply), event::Body(log)}) {
    event::Event event = event_with(body);
    event.node.text = noise(500);
    event.file = "a_very_long_name_of_a_file.cpp";
    const std::string line = encode_line(event);
    CHECK(line.size() < event::line_bytes_max);
    CHECK(line.size() > 2000);
    CHECK(parse(line).at("cut") == true);
  }
  const auto d = parse(encode_line(event_with(append))).at("d").as_object();
  CHECK(d.at("entries_n") == 2000);
  const auto apply_details = parse(encode_line(event_with(apply))).at("d").as_object();
  CHECK(apply_details.at("hs_n") == 5000);
  CHECK(apply_details.at("hs").as_array().size() >= 500);
}

TEST_CASE("the hashes of 500 applied entries fit in one line without truncation") {
  event::Apply apply{.first = {1}, .last = {500}};
  apply.log_hashes.resize(500);
  const auto value = parse(encode_line(event_with(apply))).as_object();
  CHECK_FALSE(value.contains("cut"));
  CHECK(value.at("d").at("hs").as_array().size() == 500);
}

TEST_CASE("node.stat updates the node's leader") {
  event::NodeStat stat;
  stat.leader = NodeId{"node1"};
  const auto parsed = parse_event_line(encode_line(event_with(stat)));
  REQUIRE(parsed);
  CHECK(parsed->change.leader == "node1");
}
