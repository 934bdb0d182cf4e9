// Tests the ingestion of whole request bodies: JSON arrays, NDJSON, gzip, lines that a collector
// has split, and fuzzed input.

#include "core/base/random.hpp"
#include "test/viz/fixture.hpp"
#include "viz/gzip.hpp"
#include "viz/server/ingest/document.hpp"
#include "viz/server/ingest/duplicates.hpp"
#include "viz/server/ingest/ingest.hpp"
#include "viz/server/ingest/json_splitter.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <doctest/doctest.h>
#include <zlib.h>

#include <cstring>
#include <string>
#include <vector>

using namespace graftd::viz::ingest;
using namespace graftd;
using namespace graftd::test;

namespace {

std::string gzip(const std::string& text) {
  z_stream stream = {};
  REQUIRE(deflateInit2(&stream, 6, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  std::vector<Bytef> in(text.begin(), text.end());
  std::vector<Bytef> out(deflateBound(&stream, static_cast<uLong>(in.size())));
  stream.next_in = in.data();
  stream.avail_in = static_cast<uInt>(in.size());
  stream.next_out = out.data();
  stream.avail_out = static_cast<uInt>(out.size());
  REQUIRE(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  std::string compressed(out.begin(), out.end());
  compressed.erase(compressed.size() - stream.avail_out);
  deflateEnd(&stream);
  return compressed;
}

std::vector<std::string> split_body(const std::string& body) {
  JsonSplitter splitter(body, 1000);
  std::vector<std::string> all;
  while (const auto element = splitter.next()) {
    all.emplace_back(*element);
  }
  return all;
}

using Texts = std::vector<std::string>;

}  // namespace

TEST_CASE("a body is split into its JSON values") {
  CHECK(split_body("") == Texts{});
  CHECK(split_body(" \r\n") == Texts{});
  CHECK(split_body("[]") == Texts{});
  CHECK(split_body(" [ { } , {\"a\":[1]} ]\n") == Texts{"{ }", "{\"a\":[1]}"});
  CHECK(split_body("\xef\xbb\xbf{\"a\":\"}]\\\"\"}") == Texts{"{\"a\":\"}]\\\"\"}"});
  CHECK(split_body("{}\n{}\r\n\n{}") == Texts{"{}", "{}", "{}"});
  CHECK(split_body("{}{}") == Texts{"{}", "{}"});
  CHECK(split_body("{\n \"a\": 1\n}") == Texts{"{\n \"a\": 1\n}"});
}

TEST_CASE("a malformed line does not affect other lines") {
  CHECK(split_body("{}\n{\"a\":\n{}\n") == Texts{"{}", "{\"a\":", "{}"});
  CHECK(split_body("words\n{}") == Texts{"words", "{}"});
  const Texts oversized = split_body("{\"a\":\"" + std::string(2000, 'x') + "\"}\n{}");
  CHECK(oversized == Texts{"too long", "{}"});
}

TEST_CASE("an empty body is distinguished from an empty array") {
  Ingester ingester;
  CHECK(ingest_plain(ingester, "").empty);
  CHECK(ingest_plain(ingester, " \n ").empty);
  const IngestResult array = ingest_plain(ingester, "[]");
  CHECK_FALSE(array.empty);
  CHECK(array.accepted + array.duplicate + array.malformed == 0);
}

TEST_CASE("a value that is not an event is counted as malformed") {
  Ingester ingester;
  for (const char* body :
       {"hello", "{", "}", "[1,2]", "\"x\"", "{\"a\":1}", "null", "[[]]", "{\"message\":5}"}) {
    CAPTURE(body);
    const IngestResult result = ingest_plain(ingester, body);
    CHECK(result.accepted == 0);
    CHECK(result.malformed >= 1);
    CHECK_FALSE(ingester.last_malformed().empty());
  }
}

TEST_CASE("nesting is limited") {
  Ingester ingester;
  const std::string deep = "{\"message\":" + std::string(40, '[') + std::string(40, ']') + "}";
  CHECK(ingest_plain(ingester, deep).malformed == 1);
  const IngestResult inside = ingest_plain(
      ingester,
      "{\"message\":\"{\\\"a\\\":" + std::string(40, '[') + std::string(40, ']') + "}\"}");
  REQUIRE(inside.events.size() == 1);
  CHECK(inside.events[0].level == "unknown");
}

TEST_CASE("a gzip body is recognized by its Content-Encoding or its magic bytes") {
  const std::string body = log_document("node0", "hello", 1);
  Ingester ingester;
  CHECK(ingester.ingest_body(gzip(body), "gzip", "", start_us).accepted == 1);
  CHECK(ingest_plain(ingester, gzip(body)).duplicate == 1);
  CHECK(ingester
            .ingest_body(
                gzip(log_document("node0", "a", 2)) + gzip("\n" + log_document("node0", "b", 3)),
                "gzip",
                "",
                start_us)
            .accepted == 2);
  CHECK(ingester.ingest_body(gzip(""), "gzip", "", start_us).empty);
  CHECK(ingester.ingest_body("", "gzip", "", start_us).empty);
}

TEST_CASE("a gzip body that is corrupt or inflates beyond the limit is rejected") {
  Ingester ingester;
  std::string broken = gzip(log_document("node0", "hello", 1));
  CHECK(ingester.ingest_body(broken.substr(0, broken.size() - 9), "gzip", "", start_us).malformed ==
        1);
  broken[12] = static_cast<char>(broken[12] ^ 0x55);
  CHECK(ingester.ingest_body(broken, "gzip", "", start_us).malformed == 1);
  CHECK(ingester.ingest_body("plain", "gzip", "", start_us).malformed == 1);
  CHECK_FALSE(viz::decompress_gzip(gzip(std::string(100'000, 'x')), 99'999).has_value());
  CHECK(viz::decompress_gzip(gzip(std::string(100'000, 'x')), 100'000).value().size() == 100'000);
}

TEST_CASE("a gzip bomb is rejected without ingesting anything") {
  Ingester ingester;
  const std::string bomb = gzip(std::string(40 << 20, '{'));
  REQUIRE(bomb.size() < 50'000);
  const IngestResult rejected = ingester.ingest_body(bomb, "gzip", "", start_us);
  REQUIRE_FALSE(rejected.within_limits.has_value());
  CHECK(rejected.within_limits.error().find("nothing was ingested, so send smaller batches") !=
        std::string::npos);
  CHECK(rejected.events.empty());
  CHECK_FALSE(rejected.empty);
}

TEST_CASE("a body with too many lines is ingested in batches up to the limit") {
  Ingester ingester;
  std::string body;
  for (std::size_t i = 0; i <= body_lines_max; ++i) {
    body += "{}\n";
  }
  const auto opened = ingester.open(body, "", "");
  CHECK(ingester.ingest_batch(*opened, 100, start_us));
  CHECK(opened->result.malformed == 100);
  while (ingester.ingest_batch(*opened, 100'000, start_us)) {
  }
  CHECK(opened->result.malformed == body_lines_max);
  REQUIRE_FALSE(opened->result.within_limits.has_value());
  CHECK(opened->result.within_limits.error().find(
            "the rest was dropped, so send smaller batches") != std::string::npos);
  body.resize(body.size() - 3);
  CHECK(ingest_plain(ingester, body).within_limits.has_value());
}

TEST_CASE("a joined message is split into at most joined_lines_max events") {
  Ingester ingester;
  const auto count_events = [&](std::size_t lines) {
    std::string joined;
    for (std::size_t i = 0; i < lines; ++i) {
      joined += R"({\"a\":1}\n)";
    }
    return ingest_plain(ingester, "{\"message\":\"" + joined + "\"}").events.size();
  };
  CHECK(count_events(joined_lines_max) == joined_lines_max);
  CHECK(count_events(joined_lines_max + 1) == 1);
}

TEST_CASE("a long line that was split into three fragments is reassembled") {
  const std::string line =
      "{\"@message\":\"long\",\"@module\":\"store\",\"x\":\"" + std::string(40'000, 'v') + "\"}";
  Ingester ingester;
  CHECK(ingest_plain(ingester, log_document("n", line.substr(0, 16384), 1)).events.empty());
  CHECK(ingest_plain(ingester, log_document("n", line.substr(16384, 16384), 2)).events.empty());
  const IngestResult last = ingest_plain(ingester, log_document("n", line.substr(32768), 3));
  REQUIRE(last.events.size() == 1);
  CHECK(last.events[0].message == "long");
}

TEST_CASE("an incomplete line is emitted as text after one second") {
  const std::string line = "{\"@message\":\"" + std::string(16384, 'v');
  Ingester ingester;
  ingest_plain(ingester, log_document("n", line.substr(0, 16384), 1), start_us);
  CHECK(ingester.flush(start_us + LineReassembler::timeout_us - 1).empty());
  const auto events = ingester.flush(start_us + LineReassembler::timeout_us);
  REQUIRE(events.size() == 1);
  CHECK(events[0].level == "unknown");
  CHECK(parse(events[0].json).at("d").at("truncated_json") == true);
}

TEST_CASE("a complete JSON object is not appended to a pending fragment") {
  Ingester ingester;
  ingest_plain(ingester, log_document("n", "{\"@message\":\"" + std::string(16371, 'v'), 1));
  const IngestResult next =
      ingest_plain(ingester, log_document("n", "{\"@message\":\"whole\"}", 2));
  REQUIRE(next.events.size() == 2);
  CHECK(next.events[1].message == "whole");
}

TEST_CASE("the number of incomplete lines is limited") {
  LineReassembler reassembler;
  std::vector<LogDocument> out;
  for (std::size_t i = 0; i <= LineReassembler::lines_max; ++i) {
    LogDocument document{.timestamp = std::to_string(i)};
    document.message = "{" + std::string(16383, 'x');
    reassembler.add(std::move(document), start_us, out);
  }
  CHECK(out.size() == LineReassembler::lines_max);
  CHECK(reassembler.pending_count() == 1);
}

TEST_CASE("duplicate detection uses bounded memory and evicts the oldest entries") {
  SeenHashes seen(100);
  for (std::uint64_t i = 0; i < 1000; ++i) {
    CHECK(seen.insert(i));
    CHECK_FALSE(seen.insert(i));
    CHECK(seen.size() <= 200);
  }
  CHECK_FALSE(seen.insert(950));
  CHECK(seen.insert(1));

  SeqWindow window;
  CHECK(window.insert(5));
  CHECK(window.insert(3));
  CHECK_FALSE(window.insert(5));
  CHECK(window.insert(4 + SeqWindow::window_size));
  CHECK_FALSE(window.insert(5));
  CHECK(window.insert(4));
  CHECK(window.insert(~std::uint64_t{0}));
  CHECK_FALSE(window.insert(~std::uint64_t{0}));
  CHECK(window.insert(6));
}

TEST_CASE("a 40 MiB batch is ingested completely") {
  std::string body = "[";
  std::uint64_t count = 0;
  while (body.size() < (std::size_t{40} << 20)) {
    body += count > 0 ? "," : "";
    body += log_document("node0", std::string(60'000, 'x'), count);
    ++count;
  }
  Ingester ingester;
  CHECK(ingest_plain(ingester, body + "]").accepted == count);
}

TEST_CASE("10,000 mutated documents neither crash nor stall the ingester") {
  std::vector<std::string> seeds = {log_document("node0", event_line({}), 1),
                                    event_line({.type = "log.append", .details = "\"first\":1"}),
                                    gzip(log_document("node0", "x", 2)),
                                    "[" + log_document("a", "{\"@message\":\"m\"}", 3) + "]"};
  for (const std::string& line : split_lines(read_fixture("pipeline/vectors.jsonl"))) {
    const std::string body = boost::json::serialize(parse(line).at("body"));
    if (body.size() < 4000) {
      seeds.push_back(body);
    }
  }
  Random random(7);
  Ingester ingester;
  viz::eventlog::EventLog event_log({.events_max = 500, .bytes_max = 1 << 20});
  constexpr char special_bytes[] = "\"\\{}[],:^\x1b\n\r\x00\xff\xc3\xed 09eE+-.";
  for (int round = 0; round < 10'000; ++round) {
    std::string body = seeds[random.below(seeds.size())];
    for (std::uint64_t edits = 1 + random.below(6); edits > 0; --edits) {
      const std::size_t at = random.below(body.size() + 1);
      switch (random.below(4)) {
        case 0:
          body.insert(at, 1, special_bytes[random.below(sizeof(special_bytes) - 1)]);
          break;
        case 1:
          body.erase(at, 1 + random.below(20));
          break;
        case 2:
          body.insert(at, body.substr(random.below(body.size() + 1), random.below(40)));
          break;
        default:
          if (at < body.size()) {
            body[at] = static_cast<char>(random.below(256));
          }
      }
      body = body.empty() ? "{" : body;
    }
    IngestResult result = ingest_plain(ingester, body, start_us + round * 1000);
    for (const StoredEvent& event : result.events) {
      boost::system::error_code error;
      boost::json::parse(viz::eventlog::to_journal_json(event, 1), error);
      REQUIRE_MESSAGE(!error, event.json);
    }
    event_log.add(std::move(result.events), start_us + round * 1000);
    event_log.flush_ordered(start_us + round * 1000);
  }
  CHECK(event_log.journal().next() > 1000);
}
