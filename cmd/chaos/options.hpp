#pragma once

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/parsing/command_spec.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::chaos {

// The values of -on that select this machine's kernel, and all nodes.
inline constexpr std::string_view target_local = "local";
inline constexpr std::string_view target_cluster = "cluster";

// The raw command line of `graftd chaos`. Most fields hold the flag of the same name, whose help
// text is in options.cpp, and are not validated yet; an empty string means that the flag is absent.
// The functions in request.hpp turn these values into a fault.
struct Options {
  std::string subcommand;             // For example "delay", "clear" or "status".
  std::vector<std::string> operands;  // The positional arguments after the subcommand.
  // -on, or the operand NODE: a node's name or address, target_local or target_cluster.
  std::string target;
  std::string endpoints;
  // The arguments with which another command reaches the same cluster, except for secrets.
  std::vector<std::string> connection_arguments;
  std::string device;  // -dev.
  std::vector<std::string> to;
  std::vector<std::string> from;
  std::optional<std::uint16_t> port;
  bool raft = false;     // Shorthand for -port 12000.
  std::string duration;  // -for, for example "30s".
  bool detach = false;
  bool dry_run = false;
  std::string id;
  bool json = false;
  bool force = false;
  bool all_frames = false;
  bool seed_compatible = false;  // Attach netem as the root qdisc, without tc filters.
  bool ipv6 = false;
  std::uint64_t limit = 100'000;      // netem's queue limit in packets.
  std::string distribution;           // The distribution of the jitter.
  std::string state;                  // Percentages of the 4-state Markov loss model.
  std::string gemodel;                // Percentages of the Gilbert-Elliott loss model.
  bool ecn = false;                   // Mark packets with ECN instead of dropping them.
  std::string delay;                  // For `reorder`: the delay of the other packets.
  std::optional<std::uint32_t> gap;   // For `reorder`: reorder every Nth packet.
  std::optional<std::uint64_t> seed;  // Random seed.
  // The Raft messages to affect: "any", "append" or "vote".
  std::string rpc = "any";
  // How a partition blocks packets: "drop", "reject" or "reset".
  std::string mode = "drop";
  // The direction that a partition blocks: "in", "out" or "both".
  std::string direction = "both";
  // The tool that implements a partition: "nft" or "tc".
  std::string backend = "nft";
  bool all = false;    // For `clear`: remove all faults.
  bool stale = false;  // For `clear`: remove only expired and orphaned faults.
  std::string vizor_url;
  std::string records_directory = "/run/graftd-chaos";
  cli::CredentialFlags credentials{};
};

// Adds the `chaos` command and its subcommands to `graftd`. Every
// subcommand calls `handler` with the parsed flags. Flags can also be set as GRAFTD_CHAOS_<FLAG>;
// the prefix differs from the usual one because variables such as GRAFTD_ID configure the node that
// runs in the same container.
void declare_chaos(cli::Command& graftd, const cli::OptionsHandler<Options>& handler);

}  // namespace graftd::chaos
