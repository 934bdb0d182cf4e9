#include "cmd/help/completion.hpp"

#include "cmd/cli/command.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

using Words = std::vector<std::string>;

// Returns the candidates in a small version of graftd's command tree.
std::vector<Candidate> sample_candidates(const Words& words) {
  const auto members = [](const Words& typed) {
    return Words{"node0", "node1", "asked-with-" + std::to_string(typed.size())};
  };
  std::string text;
  bool local = false;
  CliCommand graftd({.name = "graftd"});
  CliCommand& client = graftd.add_command({.name = "client", .summary = "ask"});
  client.option("o", text, "how")->type_name("text|json");
  client.option("endpoints", text, "");
  client.flag("local", local, "");
  CliCommand& manage = client.add_command({.name = "members", .summary = "manage"});
  manage.add_command({.name = "list", .summary = "list them"});
  manage.add_command({.name = "remove", .summary = "remove one", .complete = members});
  client.add_command({.name = "bench", .summary = "load"}).option("keys", text, "");
  client.add_command({.name = "put", .aliases = {"set"}, .summary = "write"});
  graftd.add_command({.name = "help", .summary = "show help"});
  return candidates(graftd, words);
}

Words offered(const Words& words) {
  Words offers;
  for (const Candidate& one : sample_candidates(words)) {
    offers.push_back(one.word);
  }
  return offers;
}

TEST_CASE("commands are offered where one stands, each with what it does") {
  CHECK(offered({""}) == Words{"client", "help"});
  CHECK(offered({"help", "client", "p"}) == Words{"put"});
  CHECK(offered({"client", ""}) == Words{"members", "bench", "put"});
  CHECK(offered({"client", "members", ""}) == Words{"list", "remove"});
  CHECK(offered({"client", "m"}) == Words{"members"});
  CHECK(candidate_lines(sample_candidates({"client", "b"})) == "bench\tload\n");
  CHECK(offered({"client", "put", "key", ""}).empty());
  CHECK(offered({"server", ""}).empty());
}

TEST_CASE("flags are offered with as many dashes as were typed") {
  CHECK(offered({"client", "-e"}) == Words{"-endpoints"});
  CHECK(offered({"client", "--l"}) == Words{"--local"});
  CHECK(offered({"client", "bench", "-"}) == Words{"-o", "-endpoints", "-local", "-keys", "-help"});
  CHECK(offered({"client", "put", "--", "-"}).empty());
}

TEST_CASE("choices are offered behind their flag") {
  CHECK(offered({"client", "-o", ""}) == Words{"text", "json"});
  CHECK(offered({"client", "-o=j"}) == Words{"-o=json"});
  CHECK(offered({"client", "-endpoints", ""}).empty());
  CHECK(offered({"client", "-endpoints", "members", "p"}) == Words{"put"});
  CHECK(offered({"client", "-local", "p"}) == Words{"put"});
  CHECK(offered({"client", "-keys", "5", "b"}) == Words{"bench"});
}

TEST_CASE("the cluster is asked with what was typed behind the program") {
  CHECK(offered({"client", "-endpoints", "a:1", "members", "remove", ""}) ==
        Words{"node0", "node1", "asked-with-4"});
  CHECK(offered({"client", "members", "remove", "node1"}) == Words{"node1"});
}

TEST_CASE("there is a script for each of three shells") {
  for (const char* shell : {"bash", "zsh", "fish"}) {
    CHECK(completion_script(shell).find("__complete") != std::string::npos);
  }
  CHECK_THROWS_AS(completion_script("tcsh"), BadUsage);
}

}  // namespace
}  // namespace graftd
