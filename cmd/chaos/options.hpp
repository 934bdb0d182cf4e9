#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/cli/credentials.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::chaos {

// The command line of `graftd chaos`, flags told apart but not yet understood.
struct ChaosOptions {
  std::string verb;                // delay, ..., clear, status, doctor, gc
  std::vector<std::string> words;  // after the verb
  std::string on = "local";
  std::string device;
  std::vector<std::string> to;
  std::vector<std::string> from;
  std::optional<std::uint16_t> port;
  bool raft = false;
  std::string lasts;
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
  std::string vizor;
  std::string records = "/run/graftd-chaos";
  CredentialWords credentials{};
};

// Adds `chaos` and its subcommands, which all run `handler`, to the command tree. Their variables
// are GRAFTD_CHAOS_<FLAG>, because GRAFTD_ID and the like belong to the node in the same container.
CliCommand& declare_chaos(CliCommand& graftd, OptionsHandler<ChaosOptions> handler);

}  // namespace graftd::chaos
