#pragma once

#include "cmd/bench/options.hpp"
#include "cmd/cli/command_spec.hpp"
#include "cmd/cli/credentials.hpp"
#include "core/host_port.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::client {

enum class OutputFormat : std::uint8_t { text, json, raw };

// What `graftd client` was told, before it asks anybody.
struct Options {
  std::vector<HostPort> endpoints;
  bool has_explicit_endpoints = false;  // else that is the default
  Duration timeout = std::chrono::seconds(5);
  Duration status_timeout =
      std::chrono::seconds(1);  // for a node to say how it is; -timeout if told
  OutputFormat output = OutputFormat::text;
  bool local = false;           // read what the asked node has, however old
  bool all_members = false;     // of status: all members, not only the endpoints
  bool prefix = false;          // of get and del: all keys that begin so
  bool keys_only = false;       // without their values
  std::string revision;         // read what was there then; empty: what is there
  std::string start_revision;   // of watch: the first revision that is told; empty: the next
  std::optional<Duration> ttl;  // of a lease; nothing: that of the verb, or none
  std::string lease;            // to which a key is tied
  std::string if_revision;      // write only if the key has it
  bool if_absent = false;       // or if there is none
  std::optional<Duration> repeat_interval;  // between two looks; nothing: one look
  std::vector<HostPort> etcd_endpoints;     // of migrate: the members of an etcd
  bool overwrite = false;                   // of migrate: what the store has already
  bool compact = false;                     // of check etcd: the workload may compact the store
  std::string roles;                        // of token new, with commas between them
  std::string vizor_url;                    // told what is asked and answered; empty: none
  bench::Options bench;                     // of the verb bench
  std::vector<std::string> arguments;       // subcommand names (not aliases), then operands
  cli::CredentialFlags credentials{};
};

// Adds `client` and its subcommands, which all run `handler`, to the command tree.
void declare_command(cli::Command& graftd, cli::OptionsHandler<Options> handler);

// From here on nodes are shown the certificate and the token that were named. Throws.
void configure_credentials(const Options& options, const cli::Environment& environment);

}  // namespace graftd::client
