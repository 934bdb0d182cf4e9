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

namespace graftd {

enum class Output : std::uint8_t { text, json, raw };

// What `graftd client` was told, before it asks anybody.
struct ClientOptions {
  std::vector<HostPort> endpoints;
  bool endpoints_told = false;  // else that is the default
  Duration timeout = std::chrono::seconds(5);
  Duration glance = std::chrono::seconds(1);  // for a node to say how it is; -timeout if told
  Output output = Output::text;
  bool local = false;              // read what the asked node has, however old
  bool cluster = false;            // of status: all members, not only the endpoints
  bool prefix = false;             // of get and del: all keys that begin so
  bool keys_only = false;          // without their values
  std::string revision;            // read what was there then; empty: what is there
  std::string since;               // of watch: the first revision that is told; empty: the next
  std::optional<Duration> ttl;     // of a lease; nothing: that of the verb, or none
  std::string lease;               // to which a key is tied
  std::string if_revision;         // write only if the key has it
  bool if_absent = false;          // or if there is none
  std::optional<Duration> watch;   // between two looks; nothing: one look
  std::vector<HostPort> from;      // of migrate: the members of an etcd
  bool overwrite = false;          // of migrate: what the store has already
  bool compact = false;            // of check etcd: the workload may compact the store
  std::string roles;               // of token new, with commas between them
  std::string vizor_url;           // told what is asked and answered; empty: none
  BenchOptions bench;              // of the verb bench
  std::vector<std::string> words;  // subcommand names (not aliases), then operands
  CredentialWords credentials{};
};

// Adds `client` and its subcommands, which all run `handler`, to the command tree.
void declare_client(CliCommand& graftd, OptionsHandler<ClientOptions> handler);

// From here on nodes are shown the certificate and the token that were named. Throws.
void use_credentials_of(const ClientOptions& options, const Environment& environment);

}  // namespace graftd
