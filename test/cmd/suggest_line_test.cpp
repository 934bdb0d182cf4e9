#include "cmd/suggest_line.hpp"

#include "cmd/spelling.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

using Words = std::vector<std::string>;

Manual client() {
  const Manual remove{.name = "remove", .operands = "ID", .summary = "", .changes = true};
  return {
      .name = "client",
      .operands = "COMMAND ...",
      .summary = "",
      .flags = {{.name = "endpoints", .value = "HOST:PORT,..."},
                {.name = "timeout", .value = "TIME"},
                {.name = "o", .value = "text|json"}},
      .commands =
          {{.name = "put",
            .aliases = {"set"},
            .operands = "KEY VALUE [KEY VALUE ...]",
            .summary = "",
            .changes = true},
           {.name = "get", .operands = "KEY...", .summary = "", .flags = {{.name = "local"}}},
           {.name = "members", .operands = "[COMMAND ...]", .summary = "", .commands = {remove}}},
      .habits = {{"kv put", "put"}, {"kv", "members"}, {"watch", "get"}},
      .lacks = {{"lock", "no locks"},
                {"lock all", "no locks at all"},
                {"-prefix", "no prefix"},
                {"watch", "no changes"}}};
}

Manual graftd() {
  return {.name = "graftd",
          .operands = "COMMAND ...",
          .summary = "",
          .commands = {{.name = "node",
                        .operands = "-id ID [flags] DATA-DIR",
                        .summary = "",
                        .flags = {{.name = "id", .value = "..."},
                                  {.name = "raddr", .value = "HOST:PORT"},
                                  {.name = "haddr", .value = "HOST:PORT"},
                                  {.name = "force"},
                                  {.name = "config", .value = "FILE"},
                                  {.name = "data-dir", .value = "..."}}},
                       client()},
          .habits = {{"server", "node"}}};
}

// What is to be typed; empty when nothing is wrong, or nobody can tell what was meant.
std::string meant(const Words& words) { return corrected_line(graftd(), words).value_or(""); }

TEST_CASE("a wrong line is answered with the one that was meant") {
  CHECK(meant({"ndoe", "-id", "a", "dir"}) == "graftd node -id a dir");
  CHECK(meant({"server", "-id", "a", "dir"}) == "graftd node -id a dir");
  CHECK(meant({"SET", "a", "b c"}) == "graftd client put a 'b c'");
  CHECK(meant({"kv", "put", "a", "it's"}) == "graftd client put a 'it'\\''s'");
  CHECK(meant({"kv"}) == "graftd client members");
  CHECK(meant({"gte", "a"}) == "graftd client get a");
  CHECK(meant({"-id=a", "dir"}) == "graftd node -id=a dir");
}

TEST_CASE("all that is wrong in a line is corrected at once") {
  CHECK(meant({"server", "--name", "x", "--dir", "d"}) == "graftd node -id x -data-dir d");
  CHECK(meant({"node", "--name=x", "--dir=d"}) == "graftd node -id=x -data-dir=d");
  CHECK(meant({"client", "-endpoint", "put", "kv", "put", "a", "b", "-timout", "2s"}) ==
        "graftd client -endpoints put put a b -timeout 2s");
  CHECK(meant({"client", "-h", "a", "-p", "1", "SET", "a", "b"}) ==
        "graftd client -endpoints a:1 put a b");
  CHECK(meant({"client", "-h", "10.0.0.1", "get", "a"}) ==
        "graftd client -endpoints 10.0.0.1 get a");
}

TEST_CASE("what changes something is never offered for a word that is only similar") {
  CHECK(meant({"client", "pt", "a", "b"}).empty());
  CHECK(meant({"client", "putt", "a", "b"}).empty());
  CHECK(line_for_help(graftd(), {"client", "putt", "a", "b"}) == "graftd client put --help");
  CHECK(meant({"client", "members", "remvoe", "a"}).empty());
  CHECK(meant({"node", "-forse", "-id", "a", "dir"}).empty());
  // Nor for one that may mean something else: whoever removes a key is no enemy of a member.
  CHECK(meant({"client", "remove", "a"}).empty());
  CHECK(meant({"remove", "a"}).empty());
  CHECK(line_for_help(graftd(), {"remove", "a"}) == "graftd client members remove --help");
  CHECK(meant({"members", "remove", "a"}) == "graftd client members remove a");
}

TEST_CASE("no line is offered that would not work either") {
  for (const Words& words :
       std::vector<Words>{{"server"},
                          {"server", "-dev"},
                          {"server", "-id", "a", "dir", "other"},
                          {"server", "--listen-peer-urls", "a b", "-id=a", "d"},
                          {"client", "SET", "a"},
                          {"client", "SET", "a", "b", "c"},
                          {"client", "kv", "get", "a"},
                          {"client", "gte", "a", "-timeout", "2"},
                          {"client", "gte", "a", "-o=xml"}}) {
    CAPTURE(words.back());
    CHECK(meant(words).empty());
  }
  CHECK(line_for_help(graftd(), {"server"}) == "graftd node --help");
  CHECK(meant({"server", "-config", "file"}) == "graftd node -config file");
}

TEST_CASE("flags before the program come behind it") {
  CHECK(meant({"-endpoints", "a:1", "client", "get", "k"}) == "graftd client -endpoints a:1 get k");
  CHECK(meant({"-endpoints", "client", "get", "k"}) == "graftd client -endpoints client get k");
  CHECK(meant({"-local", "get", "k"}) == "graftd client -local get k");
}

TEST_CASE("a flag of others may be an operand, or have its value in another form") {
  CHECK(meant({"client", "members", "remove", "-id=a"}) == "graftd client members remove a");
  CHECK(meant({"client", "members", "remove", "--id", "a"}) == "graftd client members remove a");
  CHECK(meant({"client", "put", "-id=a", "b"}).empty());
  CHECK(meant({"node", "-id=a", "-port", "80", "d"}) == "graftd node -id=a -haddr :80 d");
  CHECK(meant({"node", "-id=a", "-port=80", "d"}) == "graftd node -id=a -haddr=:80 d");
  CHECK(meant({"client", "get", "a", "--json"}) == "graftd client get a -o json");
}

TEST_CASE("a list that the shell has cut is put together") {
  CHECK(meant({"client", "-endpoints", "a:1,", "b:2", "get", "k"}) ==
        "graftd client -endpoints a:1,b:2 get k");
  CHECK(meant({"client", "-endpoints=a:1,", "get", "k"}) == "graftd client -endpoints=a:1 get k");
}

TEST_CASE("what others have and graftd has not is said, and what comes near to it") {
  CHECK(lack_in(graftd(), {"client", "lock", "a"}) == "no locks");
  CHECK(lack_in(graftd(), {"lock", "all"}) == "no locks at all");
  CHECK(lack_in(graftd(), {"client", "get", "--prefix", "a"}) == "no prefix");
  CHECK(lack_in(graftd(), {"client", "put", "lock", "-prefix"}) == "no prefix");
  CHECK(lack_in(graftd(), {"client", "put", "a", "lock"}).empty());
  CHECK(lack_in(graftd(), {"client", "watch", "a"}) == "no changes");
  CHECK(meant({"client", "watch", "a"}) == "graftd client get a");
  CHECK(meant({"client", "lock", "a"}).empty());
}

TEST_CASE("what is right stays, and so does what nobody understands") {
  for (const Words& words : std::vector<Words>{{},
                                               {""},
                                               {"wholly", "other"},
                                               {"client", "set", "SET", "-5"},
                                               {"client", "-endpoints", "kv", "put", "a", "kv"},
                                               {"client", "put", "--", "-endpoint", "b"},
                                               {"client", "members", "remove", "put"},
                                               {"client", "put", "--help"},
                                               {"node", "-id", "-name", "server"}}) {
    CAPTURE(words.size());
    CHECK(meant(words).empty());
  }
}

TEST_CASE("help is that of the command that was reached") {
  CHECK(line_for_help(graftd(), {"client", "-o=json", "put", "k"}) == "graftd client put --help");
  CHECK(line_for_help(graftd(), {"node", "-id", "x"}) == "graftd node --help");
  CHECK(line_for_help(graftd(), {}) == "graftd --help");
}

TEST_CASE("a typing error is a letter, or two of a long word") {
  CHECK(nearest("stauts", {"put", "status"}) == "status");
  CHECK(nearest("gte", {"put", "get"}) == "get");
  CHECK(nearest("enpoint", {"endpoints"}) == "endpoints");
  for (const char* word : {"xyz", "x", "2s", "user", "lease", "leave", "port"}) {
    CAPTURE(word);
    CHECK(nearest(word, {"put", "get", "set", "o", "ls", "leader", "host"}).empty());
  }
}

}  // namespace
}  // namespace graftd
