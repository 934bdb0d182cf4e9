#include "viz/ingest/hashicorp_format.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the parsing of hashicorp/raft log messages, servers and configurations.

namespace graftd::viz::ingest {

TEST_CASE("every hashicorp/raft message is identified by its own text") {
  for (int i = 1; i <= static_cast<int>(HashicorpMessage::adding_server); ++i) {
    const auto message = static_cast<HashicorpMessage>(i);
    CHECK(parse_hashicorp_message(hashicorp_message_text(message)) == message);
  }
  CHECK(parse_hashicorp_message("caught signal") == HashicorpMessage::caught_signal);
  CHECK(parse_hashicorp_message("entering") == HashicorpMessage::unknown);
}

TEST_CASE("a hashicorp/raft server is parsed in every notation") {
  const auto parsed = [](std::string_view text) {
    const HashicorpServer server = parse_hashicorp_server(text);
    return std::string(server.id) + "|" + std::string(server.address);
  };
  CHECK(parsed("{Suffrage:Voter ID:a Address:h:1}") == "a|h:1");
  CHECK(parsed("{Voter a h:1}") == "a|h:1");
  CHECK(parsed(R"({"Suffrage":0,"ID": "a","Address":"h:1"})") == "a|h:1");
  CHECK(parsed("a") == "a|");
  CHECK(parsed("h:1") == "|h:1");
}

TEST_CASE("a hashicorp/raft configuration distinguishes voters from nonvoters") {
  const auto servers = parse_hashicorp_servers(
      "[{Suffrage:Voter ID:a Address:h:1} {Suffrage:Nonvoter ID:b Address:h:2}]");
  REQUIRE(servers.size() == 2);
  CHECK(servers[0].voter);
  CHECK_FALSE(servers[1].voter);
  CHECK(std::string(servers[1].address) == "h:2");
}

}  // namespace graftd::viz::ingest
