#pragma once

#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"
#include "test/cmd/command_line.hpp"

namespace graftd {

using Words = std::vector<std::string>;

// What a command of the sample tree has received.
struct Sample {
  std::string command;
  Words operands;
  std::string id = "unset";
  std::string haddr;
  std::string join;
  std::string watch;
  Duration heartbeat{};
  Words hosts;
  int count = 0;
  int port = 0;
  bool chaos = false;
  bool json = false;
  bool local = false;
};

// Adds small versions of `node` and `client`, which store their arguments in `sample`.
inline void declare_sample(CliCommand& graftd, Sample& sample) {
  const auto keep = [&sample](const Invocation& call) {
    sample.command = call.command.full_name();
    sample.operands = call.operands;
    if (sample.haddr == "bad") {
      throw BadUsage("-haddr: not an address; see -id");
    }
    return 0;
  };
  CliCommand& node =
      graftd.add_command({.name = "node", .summary = "run", .has_own_operands = true}, keep);
  node.config_option("");
  node.option("id", sample.id, "");
  node.option("haddr", sample.haddr, "");
  node.option("join", sample.join, "")->type_name("HOST:PORT,...");
  node.option("heartbeat", sample.heartbeat, "", parse_duration);
  node.option("host", sample.hosts, "");
  node.option("count", sample.count, "", 1, 9);
  node.option("port", sample.port, "");
  node.flag("chaos", sample.chaos, "");
  node.add_command({.name = "check", .summary = "check"}).json_flag(sample.json, "");

  CliCommand& client = graftd.add_command({.name = "client", .summary = "ask"}, keep);
  client.require_subcommand(1);
  client.option("endpoints", sample.join, "");
  make_value_optional(client.option("w", sample.watch, ""));
  client.add_command({.name = "put",
                      .aliases = {"set"},
                      .summary = "write",
                      .operands_are_data = true,
                      .operands_are_pairs = true});
  client.add_command({.name = "get", .summary = "read"}).flag("local", sample.local, "");
  client.add_command({.name = "members",
                      .summary = "list",
                      .commands = {{.name = "remove", .summary = "remove"}}});
}

inline Sample parse_sample(const Words& words, const Variables& variables = {}) {
  Sample sample;
  std::ostringstream out;
  run_words([&](CliCommand& graftd) { declare_sample(graftd, sample); }, words, {}, out, variables);
  return sample;
}

// Returns the error for the command line, or an empty string.
inline std::string usage_error(const Words& words, const Variables& variables = {}) {
  try {
    parse_sample(words, variables);
  } catch (const BadUsage& error) {
    return error.what();
  }
  return "";
}

}  // namespace graftd
