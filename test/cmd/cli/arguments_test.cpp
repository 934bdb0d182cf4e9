#include "cmd/cli/arguments.hpp"

#include "cmd/subcommands.hpp"

#include <CLI/CLI.hpp>
#include <doctest/doctest.h>

#include <map>

namespace graftd {
namespace {

using Words = std::vector<std::string>;

const std::vector<Flag> flags = {{.name = "id"},
                                 {.name = "haddr"},
                                 {.name = "heartbeat"},
                                 {.name = "to", .repeatable = true},
                                 {.name = "join", .list = true},
                                 {.name = "chaos", .takes_value = false}};

Environment environment_of(std::map<std::string, std::string> variables) {
  return [variables = std::move(variables)](const std::string& name) {
    const auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional<std::string>(found->second);
  };
}

const Environment empty = environment_of({});

std::string refusal(const Words& arguments, const Environment& environment = empty) {
  try {
    normalise(flags, arguments, environment);
  } catch (const BadUsage& error) {
    return error.what();
  }
  return "";
}

TEST_CASE("Go style and GNU style flags are equal, before and after positionals") {
  struct Row {
    Words arguments;
    Words flags;
    Words positionals;
  };

  const std::vector<Row> rows = {
      {{}, {}, {}},
      {{"-id", "node0"}, {"--id", "node0"}, {}},
      {{"-id=node0"}, {"--id", "node0"}, {}},
      {{"--id", "node0"}, {"--id", "node0"}, {}},
      {{"--id=node0"}, {"--id", "node0"}, {}},
      {{"dir", "-id", "node0"}, {"--id", "node0"}, {"dir"}},
      {{"-id", "node0", "dir", "-chaos", "more"}, {"--id", "node0", "--chaos"}, {"dir", "more"}},
      {{"-id=a=b"}, {"--id", "a=b"}, {}},
      {{"-id="}, {"--id", ""}, {}},
      {{"-id", ""}, {"--id", ""}, {}},
      {{"-to", "a", "--to=b"}, {"--to", "a", "--to", "b"}, {}},
      {{"-chaos", "dir"}, {"--chaos"}, {"dir"}},
      {{"-chaos=true"}, {"--chaos"}, {}},
      {{"-chaos=false"}, {}, {}},
      {{"--", "-id", "--", "x"}, {}, {"-id", "--", "x"}},
      {{"put", "k", "-"}, {}, {"put", "k", "-"}},
      {{"put", "k", "-5"}, {}, {"put", "k", "-5"}},
      {{"put", "k", "-.5"}, {}, {"put", "k", "-.5"}},
      {{"-id", "-5"}, {"--id", "-5"}, {}},
      {{"-id", "-"}, {"--id", "-"}, {}},
      {{"-id", "-unknown"}, {"--id", "-unknown"}, {}},
      {{"-id=-chaos"}, {"--id", "-chaos"}, {}},
      {{""}, {}, {""}},
  };
  for (const Row& row : rows) {
    const Normalised result = normalise(flags, row.arguments, empty);
    CAPTURE(row.arguments.size());
    CHECK(result.flags == row.flags);
    CHECK(result.positionals == row.positionals);
    CHECK_FALSE(result.help);
  }
}

TEST_CASE("a wrong flag is refused with a sentence that helps") {
  CHECK(refusal({"-idd", "x"}) == "unknown flag -idd; did you mean -id?");
  CHECK(refusal({"--heartbeet=1s"}) == "unknown flag --heartbeet; did you mean -heartbeat?");
  CHECK(refusal({"-wholly-other"}) ==
        "unknown flag -wholly-other; if it is not a flag, write -- before it");
  CHECK(refusal({"-id"}) == "-id needs a value");
  CHECK(refusal({"-id", "-haddr", "x"}) ==
        "-id needs a value, but -haddr follows; if that is the value, write -id=-haddr");
  CHECK(refusal({"-id", "a", "--id=b"}) == "-id is given twice");
  CHECK(refusal({"-chaos=perhaps"}) ==
        "-chaos takes a boolean: \"perhaps\" is neither true nor false");
  CHECK(refusal({"---id", "x"}) == "unknown flag ---id; did you mean -id?");
  CHECK(refusal({"-chao"}) == "unknown flag -chao; if it is not a flag, write -- before it");
}

TEST_CASE("-o json is -json where that is the flag") {
  const std::vector<Flag> with_json = {{.name = "json", .takes_value = false}};
  CHECK(normalise(with_json, {"-o", "json"}, empty).flags == Words{"--json"});
  CHECK(normalise(with_json, {"-o=json", "x"}, empty).flags == Words{"--json"});
  CHECK(normalise(with_json, {"-o", "text", "x"}, empty).positionals == Words{"x"});
  CHECK_THROWS_AS(normalise(with_json, {"-o", "xml"}, empty), BadUsage);
  CHECK_THROWS_AS(normalise(with_json, {"-o"}, empty), BadUsage);
  CHECK_THROWS_AS(normalise(flags, {"-o", "json"}, empty), BadUsage);
}

TEST_CASE("a list that the shell has cut in two is refused") {
  CHECK(refusal({"-join", "a,", "b", "dir"}) ==
        "-join: \"a,\" ends with a comma, and \"b\" follows; write the list without spaces");
  CHECK(refusal({"-join=a,", "dir"}).find("ends with a comma") != std::string::npos);
  CHECK(refusal({"dir", "-join", "a,", "-id=x"}) == "");
  CHECK(refusal({"dir", "-join", "a,"}) == "");
  CHECK(refusal({"-id", "a,", "b"}) == "");
}

TEST_CASE("help is seen in each of its spellings, also among flags") {
  for (const char* word : {"-h", "--help", "-help", "--h"}) {
    CHECK(normalise(flags, {"-id", "a", word}, empty).help);
  }
  CHECK_FALSE(normalise(flags, {"--", "-h"}, empty).help);
}

TEST_CASE("every flag has a twin in the environment, and the flag wins") {
  CHECK(environment_twin("election-timeout") == "GRAFTD_ELECTION_TIMEOUT");
  const Environment environment =
      environment_of({{"GRAFTD_ID", "env"}, {"GRAFTD_CHAOS", "1"}, {"GRAFTD_HADDR", ""}});
  CHECK(normalise(flags, {}, environment).flags == Words{"--id", "env", "--chaos"});
  CHECK(normalise(flags, {"-id", "a"}, environment).flags == Words{"--id", "a", "--chaos"});
  CHECK(normalise(flags, {"-chaos=off"}, environment).flags == Words{"--id", "env"});
  CHECK(refusal({}, environment_of({{"GRAFTD_CHAOS", "so"}})) ==
        "GRAFTD_CHAOS takes a boolean: \"so\" is neither true nor false");
}

TEST_CASE("the address of a service is no flag's value") {
  const Environment environment =
      environment_of({{"GRAFTD_HADDR", "tcp://10.0.0.1:80"}, {"GRAFTD_ID", "a"}});
  CHECK(normalise(flags, {}, environment).flags == Words{"--id", "a"});
}

TEST_CASE("a complaint about a flag that nobody gave names the variable") {
  const Environment environment =
      environment_of({{"GRAFTD_HEARTBEAT", "2"}, {"GRAFTD_CHAOS_PORT", "x"}});
  CHECK(origin_of("-heartbeat: \"2\" has no unit", {}, environment) ==
        " (set by GRAFTD_HEARTBEAT in the environment)");
  CHECK(origin_of("Could not convert: --port = x", {"delay"}, environment) ==
        " (set by GRAFTD_CHAOS_PORT in the environment)");
  CHECK(origin_of("-heartbeat: \"2\" has no unit", {"-heartbeat=2"}, environment).empty());
  CHECK(origin_of("-id is missing", {}, environment).empty());
  CHECK(origin_of("which fault?", {}, environment).empty());
  CHECK(origin_of("status takes no operands; -heartbeat says it", {}, environment).empty());
  CHECK(origin_of("", {}, environment).empty());
}

TEST_CASE("CLI11 reads what was normalised, whatever the values look like") {
  CLI::App app;
  app.set_help_flag();
  std::string id;
  std::string haddr = "unset";
  bool chaos = false;
  std::vector<std::string> to;
  app.add_option("--id", id);
  app.add_option("--haddr", haddr);
  app.add_option("--to", to);
  app.add_flag("--chaos", chaos);
  const Parsed parsed = parse(
      app, {"[a,b]", "-id", "--", "-to=x", "-haddr=", "-to", "-7", "-chaos", "--", "-id"}, empty);
  CHECK(parsed.positionals == Words{"[a,b]", "-id"});
  CHECK(id == "--");
  CHECK(haddr.empty());
  CHECK(to == Words{"x", "-7"});
  CHECK(chaos);
}

}  // namespace
}  // namespace graftd
