#include "cmd/cli/parsing/command_line.hpp"

#include "test/cmd/cli/fixture.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

// Tests the parsing of flags, operands and environment variables, on the sample command tree in
// fixture.hpp.

namespace graftd::cli {
namespace {

TEST_CASE("Go style and GNU style flags are equal, before and after operands") {
  struct Row {
    Args arguments;
    std::string id;
    Args operands;
  };

  const std::vector<Row> rows = {
      {{}, "unset", {}},
      {{"-id", "node0"}, "node0", {}},
      {{"-id=node0"}, "node0", {}},
      {{"--id", "node0"}, "node0", {}},
      {{"--id=node0"}, "node0", {}},
      {{"dir", "-id", "node0"}, "node0", {"dir"}},
      {{"-id", "node0", "dir", "-chaos", "more"}, "node0", {"dir", "more"}},
      {{"-id=a=b"}, "a=b", {}},
      {{"-id=", "dir"}, "", {"dir"}},
      {{"-id", ""}, "", {}},
      {{"-id", "--", "dir"}, "--", {"dir"}},
      {{"--", "-id", "--", "x"}, "unset", {"-id", "--", "x"}},
      {{"-", "-5", "-.5", "", "++", "[a,b]", "client"},
       "unset",
       {"-", "-5", "-.5", "", "++", "[a,b]", "client"}},
      {{"-id", "-5"}, "-5", {}},
      {{"-id", "-"}, "-", {}},
      {{"-id", "-unknown"}, "-unknown", {}},
      {{"-id=-chaos"}, "-chaos", {}},
      {{"-id", "a", "check"}, "a", {"check"}},
  };
  for (const Row& row : rows) {
    Args args = row.arguments;
    args.insert(args.begin(), "node");
    CAPTURE(fmt::to_string(fmt::join(args, " ")));
    const Sample sample = parse_sample(args);
    CHECK(sample.command == "graftd node");
    CHECK(sample.id == row.id);
    CHECK(sample.operands == row.operands);
  }
}

TEST_CASE("flags can be boolean, repeatable, or have an optional value") {
  CHECK(parse_sample({"node", "-chaos", "dir"}).chaos);
  CHECK(parse_sample({"node", "-chaos=true"}).chaos);
  CHECK_FALSE(parse_sample({"node", "-chaos=false"}).chaos);
  CHECK(parse_sample({"node", "-host", "[a,b]", "--host=c", "-host", "-7", "dir"}).hosts ==
        Args{"[a,b]", "c", "-7"});
  CHECK(parse_sample({"client", "-w", "get", "k"}).watch == "auto");
  CHECK(parse_sample({"client", "get", "-w=1s", "k"}).watch == "1s");
}

TEST_CASE("a flag may come before the subcommand that declares it") {
  CHECK(parse_sample({"client", "-local", "get", "k"}).local);
  CHECK(parse_sample({"client", "members", "remove", "-endpoints", "a"}).join == "a");
  CHECK(parse_sample({"client", "--", "set", "get", "put"}).command == "graftd client put");
  CHECK(usage_error({"client", "-local", "set", "k", "v"}) == "-local does not apply to put");
  CHECK(usage_error({"node", "-json"}) == "-json does not apply to node");
  CHECK(usage_error({"client", "-local"}) == "missing command; use one of: put, get or members");
}

TEST_CASE("an invalid flag is rejected with a message that says what to do") {
  CHECK(usage_error({"node", "-id"}) == "-id needs a value");
  CHECK(usage_error({"node", "-id", "-haddr", "x"}) ==
        "-id needs a value, but -haddr follows; if that is the value, write -id=-haddr");
  CHECK(usage_error({"node", "-id", "a", "--id=b"}) == "-id is given twice");
  CHECK(usage_error({"node", "-chaos", "-chaos"}) == "-chaos is given twice");
  CHECK(usage_error({"node", "-chaos=perhaps"}) ==
        "-chaos takes a boolean: \"perhaps\" is neither true nor false");
  CHECK(usage_error({"node", "-port=x"}) == "-port: \"x\" is not an integer");
  CHECK(usage_error({"node", "-count="}) == "-count: \"\" is not an integer");
  CHECK(usage_error({"node", "-count=-1"}) == "-count: -1 is not between 1 and 9");
}

TEST_CASE("-o json is a synonym in commands that have -json") {
  CHECK(parse_sample({"node", "check", "-o", "json"}).json);
  CHECK(parse_sample({"node", "check", "-o=json", "x"}).json);
  CHECK(parse_sample({"node", "check", "-o", "text", "x"}).operands == Args{"x"});
  CHECK(usage_error({"node", "check", "-o", "xml"}) != "");
  CHECK(usage_error({"node", "check", "-o"}) != "");
  CHECK(usage_error({"node", "-o", "json"}) != "");
}

TEST_CASE("a list that the shell has split is rejected") {
  CHECK(usage_error({"node", "-join", "a,", "b", "dir"}) ==
        "-join: \"a,\" ends with a comma, and \"b\" follows; write the list without spaces");
  CHECK(usage_error({"node", "-join=a,", "dir"}).find("ends with a comma") != std::string::npos);
  CHECK(usage_error({"node", "dir", "-join", "a,", "-id=x"}) == "");
  CHECK(usage_error({"node", "dir", "-join", "a,"}) == "");
  CHECK(usage_error({"node", "-id", "a,", "b"}) == "");
}

TEST_CASE("help is recognized in each of its spellings, also among flags") {
  Sample sample;
  const auto declare = [&](Command& graftd) { declare_sample(graftd, sample); };
  for (const char* argument : {"-h", "--help", "-help", "--h"}) {
    CHECK(
        command_output(declare, {"node", "-id", "a", argument}).starts_with("graftd node: run\n"));
  }
  CHECK(sample.command.empty());
  CHECK(parse_sample({"node", "--", "-h"}).operands == Args{"-h"});
}

TEST_CASE("the last argument of put is the expected value, unless it resembles a flag") {
  for (const std::string word : {"-h", "--help", "-local", "-endpoints", "--"}) {
    CHECK(usage_error({"client", "set", "k", word}).contains("could be a flag or the value"));
    CHECK(parse_sample({"client", "set", "--", "k", word}).operands == Args{"k", word});
  }
  for (const std::string value : {"-x", "-x=y", "- item", "-----BEGIN KEY-----", "-"}) {
    CHECK(parse_sample({"client", "set", "k", value}).operands == Args{"k", value});
    CHECK(
        parse_sample({"client", "-endpoints", "a", "put", "-w", "a", "-5", "b", value}).operands ==
        Args{"a", "-5", "b", value});
  }
  CHECK(usage_error({"client", "put", "k", "-endpoints=a"}).contains("a flag or the value"));
  CHECK(parse_sample({"client", "put", "k", "-endpoints", "-h"}).join == "-h");
  CHECK(parse_sample({"client", "put", "-h"}).command.empty());
  CHECK(parse_sample({"client", "get", "k", "-h"}).command.empty());
  CHECK(usage_error({"client", "put", "k", "v", "-h"}).starts_with("nothing was done"));
}

TEST_CASE("every flag has an environment variable, and the flag takes precedence") {
  CHECK(env_var_for_flag("election-timeout") == "GRAFTD_ELECTION_TIMEOUT");
  const Variables variables = {{"GRAFTD_ID", "env"}, {"GRAFTD_CHAOS", "1"}};
  CHECK(parse_sample({"node", "check"}, variables).id == "env");
  CHECK(parse_sample({"node"}, variables).chaos);
  CHECK(parse_sample({"node", "-id", "a"}, variables).id == "a");
  CHECK_FALSE(parse_sample({"node", "-chaos=off"}, variables).chaos);
  CHECK(usage_error({"node"}, {{"GRAFTD_CHAOS", "so"}}) ==
        "GRAFTD_CHAOS takes a boolean: \"so\" is neither true nor false");
  CHECK(usage_error({"client", "get"}, {{"GRAFTD_CHAOS", "so"}}) == "");
}

TEST_CASE("empty variables and service addresses are ignored") {
  CHECK(parse_sample({"node"}, {{"GRAFTD_ID", "tcp://10.0.0.1:80"}}).id == "unset");
  CHECK(parse_sample({"node"}, {{"GRAFTD_ID", ""}}).id == "unset");
}

TEST_CASE("an error about a value from the environment names the variable") {
  const Variables variables = {{"GRAFTD_HEARTBEAT", "2"}};
  CHECK(usage_error({"node"}, variables)
            .ends_with("seconds (set by GRAFTD_HEARTBEAT in the environment)"));
  CHECK(usage_error({"node", "-heartbeat=2"}, variables).ends_with("seconds"));
  CHECK(usage_error({"node"}, {{"GRAFTD_PORT", "x"}}).ends_with("GRAFTD_PORT in the environment)"));
  CHECK(usage_error({"node"}, {{"GRAFTD_HADDR", "bad"}})
            .ends_with("GRAFTD_HADDR in the environment)"));
  CHECK(usage_error({"node", "-haddr=bad"}, {{"GRAFTD_ID", "a"}}).ends_with("see -id"));
}

}  // namespace
}  // namespace graftd::cli
