// Fuzzes vizor's inputs: bodies of POST /log and Docker log streams. The first byte of the input
// selects the parser.

#include "core/base/ensure.hpp"
#include "test/stress/fuzz/fuzz.hpp"
#include "viz/server/ingest/ingest.hpp"
#include "viz/server/ingest/native.hpp"
#include "viz/server/sources/docker_lines.hpp"

#include <boost/json.hpp>

#include <string>
#include <vector>

namespace graftd::fuzz {
namespace {

constexpr std::int64_t now_us = 1'790'000'000'000'000;

void fuzz_body(std::string_view body) {
  viz::ingest::Ingester ingester;
  const char* encoding = body.starts_with('\x1f') ? "gzip" : "";
  const viz::ingest::IngestResult result = ingester.ingest_body(body, encoding, "node0", now_us);
  for (const viz::ingest::StoredEvent& event : result.events) {
    ensure(event.node.size() <= viz::ingest::node_name_bytes_max,
           "a node name does not exceed the length limit");
  }
  (void)ingester.flush(now_us + 60'000'000);
}

// Checks that a valid stream yields the same lines whether it is fed at once or in small chunks.
void fuzz_docker_log(std::string_view bytes, bool is_tty) {
  viz::sources::DockerLogParser whole_parser(is_tty);
  viz::sources::DockerLogParser chunked_parser(is_tty);
  std::vector<viz::sources::DockerLine> whole_lines;
  std::vector<viz::sources::DockerLine> chunked_lines;
  if (!whole_parser.feed(bytes, whole_lines)) {
    return;
  }
  for (std::size_t offset = 0; offset < bytes.size(); offset += 7) {
    ensure(chunked_parser.feed(bytes.substr(offset, 7), chunked_lines).has_value(),
           "a stream that parses at once also parses in chunks");
  }
  whole_parser.finish(whole_lines);
  chunked_parser.finish(chunked_lines);
  ensure(whole_lines == chunked_lines, "the parsed lines do not depend on the chunk boundaries");
}

}  // namespace
}  // namespace graftd::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace graftd;
  if (size == 0) {
    return 0;
  }
  const std::string_view bytes = fuzz::as_string_view(data + 1, size - 1);
  switch (data[0] % 4) {
    case 1:
      fuzz::fuzz_docker_log(bytes, false);
      break;
    case 2:
      fuzz::fuzz_docker_log(bytes, true);
      break;
    default:
      fuzz::fuzz_body(bytes);
  }
  return 0;
}
