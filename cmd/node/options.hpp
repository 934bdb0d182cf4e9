#pragma once

#include "cmd/cli/command_spec.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/memory_limit.hpp"
#include "core/host_port.hpp"
#include "core/replica/options.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace graftd::tls {
class Certificates;
}

namespace graftd::node {

// Environment variables of the original Go demo that are accepted, so that its scripts keep
// working, but have no effect.
struct LegacySettings {
  // COMMIT_TIMEOUT. Unused, because followers learn of a commit with the next message, which graftd
  // does not delay.
  std::optional<Duration> commit_timeout;
};

// The validated settings of `graftd node`. The command line takes precedence over the environment,
// and the environment over the -config file. See docs/reference/configuration.md.
struct Options {
  bool json = false;  // `node check` prints one JSON object per line.
  // The node's name. Empty only with force_new_cluster, which then reads it from the data
  // directory.
  NodeId id;
  HostPort http_listen = {"127.0.0.1", 11000};  // Where the client port listens.
  // The client address that this node advertises to the cluster.
  HostPort http_advertised;
  // The peer address that this node advertises to the cluster.
  HostPort raft_advertised;
  // Where the peer port listens: at raft_advertised if that is an address of this machine,
  // otherwise on the same port of all interfaces (or of loopback, with loopback_only).
  HostPort raft_listen;
  bool insecure = false;          // -insecure: accept remote connections without TLS.
  bool client_cert_auth = false;  // Every TLS handshake on the client port needs a certificate.
  bool loopback_only = true;  // Neither -insecure nor -certs is set, so only loopback is allowed.
  // DNS names that browsers may use to reach this node (-host). IP addresses and names without a
  // dot are always allowed; see net/http/origin_check.hpp.
  std::vector<std::string> allowed_hosts;
  // The process's limit on open files. Client connections are limited so that descriptors remain
  // for peers and storage.
  std::size_t open_files_max = 65536;
  // The number of threads that serve client connections. With 0, the replica's event loop serves
  // them.
  std::size_t http_threads = 0;
  // The memory budget for everything that clients make the node hold, except stored data.
  std::size_t client_memory_bytes = 512 << 20;
  MemoryLimit memory_limit;  // What this process may use; it determines the defaults of the sizes.
  // The most data that this node can store. The cluster uses the smallest value of its members.
  std::uint64_t quota_bytes = 0;

  std::string certs_directory;                      // The directory from -certs; empty without TLS.
  std::shared_ptr<tls::Certificates> certificates;  // Loaded from certs_directory at startup.

  // Client addresses of members to join through. If empty, the node resumes its stored cluster,
  // uses `peers`, or bootstraps a new cluster.
  std::vector<HostPort> join;
  // Client addresses of all initial members, including this one (-peers). Identical on every node.
  std::vector<HostPort> peers;
  Duration join_timeout = std::chrono::seconds(20);

  bool learner = false;            // Join as a learner that is not promoted automatically.
  bool force_new_cluster = false;  // Start a new single-member cluster from the stored data.
  // The number of revisions that force_new_cluster skips. 0 advances to the current time in
  // microseconds.
  std::uint64_t bump_revision = 0;
  std::string vizor_url;    // Where to send events for the web UI; empty for none.
  std::string events_file;  // Where to write events: "-" is standard output, empty is none.
  bool chaos = false;       // Accept fault injection requests over HTTP.
  logging::Level log_level = logging::Level::info;
  logging::Format log_format = logging::Format::text;
  std::string data_directory;

  // The replica's timeouts, trace level and limits. RunningNode sets the random `seed`.
  replica::Options replica;
  LegacySettings legacy;

  // Warnings for the operator that arose during parsing, such as an address that was chosen
  // automatically. Reported at startup.
  std::vector<std::string> warnings;
};

// Throws cli::UsageError if `id`, the value of -id, is longer than 64 bytes, begins with '-', or
// has a character other than ASCII letters, digits, '.', '_' and '-'.
void validate_node_id(const std::string& id);

// Adds `node` and `node check` to the root command `graftd`. Both parse and validate the same
// flags; `node` then calls `run` with the resulting Options, and `node check` calls `check`.
void declare_command(cli::Command& graftd,
                     cli::OptionsHandler<Options> run,
                     cli::OptionsHandler<Options> check);

}  // namespace graftd::node
