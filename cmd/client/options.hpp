#pragma once

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/parsing/command_spec.hpp"
#include "cmd/client/bench/options.hpp"
#include "core/base/types.hpp"
#include "core/text/host_port.hpp"
#include "store/archive/archive.hpp"
#include "viz/keys/revert/plan.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::client {

// The output format that -o selects: human-readable text, JSON, or raw values without keys or a
// trailing newline.
enum class OutputFormat : std::uint8_t { text, json, raw };

// The parsed and validated command line of `graftd client`. It holds the flags of all subcommands;
// a flag that was not given has its default value.
struct Options {
  std::vector<HostPort> endpoints;             // Client addresses of the nodes, tried in order.
  bool has_explicit_endpoints = false;         // False if `endpoints` is the default address.
  Duration timeout = std::chrono::seconds(5);  // Limit for one request, including retries.
  bool has_explicit_timeout = false;           // False if `timeout` is the default.
  OutputFormat output = OutputFormat::text;
  bool local = false;           // -local: read the node's own state, which may be stale.
  bool all_members = false;     // status -cluster: query all members, not only the endpoints.
  bool prefix = false;          // get, del, watch, history: the operand is a key prefix.
  bool keys_only = false;       // get -prefix: omit the values.
  bool decodes = false;         // get -decode: print values as viz::values::describe() does.
  When at;                      // The moment to read, to revert to, or at which the history ends.
  When since;                   // history, watch: where it begins; "latest" if not given.
  std::string from;             // Read the past from this archive or backup instead of the cluster.
  bool shows_diffs = false;     // history -diff
  std::uint64_t limit = 0;      // history, du, top: the most rows; 0 for the command's default.
  bool is_confirmed = false;    // revert, del -yes: do not ask.
  viz::revert::Scope scope;     // The flags of revert, without the operands.
  std::optional<Duration> ttl;  // -ttl of a key, lock or token; nullopt if not given.
  std::string lease;            // put: the ID of the lease to attach the key to, or empty.
  std::string if_revision;      // put, del: the mod revision that the key must have, or empty.
  bool if_absent = false;       // put: write only if the key does not exist.
  std::optional<Duration> repeat_interval;    // -w: the interval; nullopt to run once.
  std::string roles;                          // token new -role: comma-separated role names.
  std::string vizor_url;                      // The vizor to report operations to, or empty.
  bench::Options bench;                       // The flags of bench.
  std::vector<std::string> arguments;         // Subcommand names (not aliases), then operands.
  std::size_t operands_before_separator = 0;  // The remaining operands followed `--`.
  cli::CredentialFlags credentials{};
  bool is_password_redirected = false;  // The password of -user was the first line of the input.
};

// Adds `client`, with its flags and subcommands, to the root command `graftd`. Every subcommand
// runs `handler` with the validated Options.
void declare_command(cli::Command& graftd, cli::OptionsHandler<Options> handler);

// Returns false if the command only reads the archive or backup of -from.
bool uses_cluster(const Options& options);

// Sets the process-wide certificates and token that later requests to nodes use. The token comes
// from the flags, GRAFTD_TOKEN, or a saved login. Throws cli::UsageError for an invalid token, and
// std::runtime_error if the certificates cannot be loaded.
void configure_credentials(const Options& options, const cli::Environment& environment);

}  // namespace graftd::client
