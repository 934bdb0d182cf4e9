#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/cli/credentials.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::chaos {

// The command line of `graftd chaos`, flags told apart but not yet understood.
struct Options {
  std::string subcommand;             // delay, ..., clear, status, doctor, gc
  std::vector<std::string> operands;  // after the verb
  std::string target = "local";
  std::string device;
  std::vector<std::string> to;
  std::vector<std::string> from;
  std::optional<std::uint16_t> port;
  bool raft = false;
  std::string duration;
  bool detach = false;
  bool dry_run = false;
  std::string id;
  bool json = false;
  bool force = false;
  bool all_frames = false;
  bool seed_compatible = false;
  bool ipv6 = false;
  std::uint64_t limit = 100'000;
  std::string distribution;
  std::string state;
  std::string gemodel;
  bool ecn = false;
  std::string delay;
  std::optional<std::uint32_t> gap;
  std::optional<std::uint64_t> seed;
  std::string rpc = "any";
  std::string mode = "drop";
  std::string direction = "both";
  std::string backend = "nft";
  bool all = false;
  std::string vizor_url;
  std::string records_directory = "/run/graftd-chaos";
  cli::CredentialFlags credentials{};
};

// Adds `chaos` and its subcommands, which all run `handler`, to the command tree. Their variables
// are GRAFTD_CHAOS_<FLAG>, because GRAFTD_ID and the like belong to the node in the same container.
cli::Command& declare_chaos(cli::Command& graftd, cli::OptionsHandler<Options> handler);

}  // namespace graftd::chaos
