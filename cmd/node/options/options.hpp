#pragma once

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/command_spec.hpp"
#include "cmd/node/options/memory_limit.hpp"
#include "cmd/node/options/policy.hpp"
#include "core/base/types.hpp"
#include "core/hash/bcrypt.hpp"
#include "core/replica/base/options.hpp"
#include "core/text/host_port.hpp"
#include "net/auth/access_rules.hpp"
#include "net/clients/activity.hpp"
#include "net/sockets/listener.hpp"
#include "net/tls/files.hpp"
#include "net/tls/protocol.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace graftd::tls {
class Certificates;
}

namespace graftd::node {

// The settings that messages and other code refer to, by their flags in `graftd node`. Each has a
// row in flags.cpp.
enum class Setting : std::uint8_t {
  data_dir,
  id,
  haddr,
  http_threads,
  client_memory,
  quota_bytes,
  raddr,
  join,
  peers,
  certs,
  cert_file,
  key_file,
  trusted_ca_file,
  peer_cert_file,
  peer_key_file,
  peer_trusted_ca_file,
  peer_client_cert_file,
  peer_client_key_file,
  peer_cert_allowed_cn,
  peer_cert_allowed_hostname,
  client_cert_allowed_hostname,
  client_crl_file,
  peer_crl_file,
  self_signed_cert_validity,
  tls_min_version,
  tls_max_version,
  cipher_suites,
  join_timeout,
  vizor,
  events,
  trace,
  election_timeout,
  heartbeat,
  snapshot_interval,
  host,
  chaos,
  client_cert_auth,
  auto_tls,
  peer_auto_tls,
  force_new_cluster,
  confirm_force,
  abandon_members,
  moved_from,
  bump_revision,
  request_bytes_max,
  nested_ops_max,
  txn_ops_max,
  disk_reserve,
  snapshot_threshold,
  trailing_logs,
  count,  // The number of settings above.
};

// The validated settings of a node, from `graftd node` or `graftd etcd`. See
// docs/reference/configuration.md.
struct Options {
  Policy policy;
  bool json = false;  // `node check` prints one JSON object per line.
  // The node's name. Empty only with force_new_cluster, which then reads it from the data
  // directory.
  NodeId id;
  // Where the client port listens.
  std::vector<net::ListenAddress> http_listen = {
      net::ListenAddress{.address = {"127.0.0.1", 11000}}};
  // Further addresses that serve only metrics and probes, without authentication.
  std::vector<net::ListenAddress> metrics_listen;
  // If false, the client port serves only gRPC, metrics and probes.
  bool serves_json_apis = true;
  // The client address that this node advertises to the cluster.
  HostPort http_advertised;
  // The peer address that this node advertises to the cluster.
  HostPort raft_advertised;
  // Which of these two have the node's name from -peers because no flag gives them a host.
  enum class ListedName : std::uint8_t { unused, for_peers, for_peers_and_clients };
  ListedName listed_name = ListedName::unused;
  // All advertised URLs, beginning with those of the two addresses above. They may be empty unless
  // initial_cluster is set.
  std::vector<std::string> client_urls;
  std::vector<std::string> peer_urls;
  // Where the peer port listens. By default at raft_advertised if that is an address of this
  // machine, otherwise on the same port of all interfaces (or of loopback, with loopback_only).
  std::vector<net::ListenAddress> raft_listen;
  bool insecure = false;  // -insecure: accept remote connections without TLS.
  // Every TLS handshake on the client port needs a certificate, whose common name is the user.
  bool client_cert_auth = false;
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
  std::size_t hash_threads = 1;  // The most threads that hash passwords at a time.
  // The upper bound on everything that clients make the node hold, except stored data.
  std::size_t client_memory_bytes = 512 << 20;
  MemoryLimit memory_limit;  // What this process may use; it determines the defaults of the sizes.
  // The memory that this node has for data. The cluster uses the smallest value of its members.
  std::uint64_t quota_bytes = 0;
  // If not 0, selects etcd's quota rules for the whole cluster, with this limit on the encoded
  // size.
  std::uint64_t strict_quota_bytes = 0;
  std::uint64_t disk_quota_bytes = 0;  // As in Member.
  // The time without events after which an etcd watch with progress_notify gets a notification.
  Duration watch_progress_interval = std::chrono::seconds(10);
  // The time between the starts of two passes of the Scrubber, if a flag shortens it.
  Duration scrub_interval = Duration::max();
  int etcd_txn_ops_max = 128;  // Set it with set_etcd_txn_ops_max().

  // TLS is configured either by certs_directory (-certs), for both ports, or by separate files from
  // any CA. A port that has neither is plaintext.
  std::string certs_directory;
  tls::Files client_tls;
  tls::Files peer_tls;
  tls::Protocol tls_protocol;
  // With peer_tls: a connecting peer's address must match the alternative names of its certificate.
  bool checks_peer_address = true;
  bool has_plain_client_listener = false;  // A client address is plaintext despite client_tls.
  // The certificates of the client port and the peer port, from load_certificates(). Null without
  // TLS.
  std::shared_ptr<tls::Certificates> certificates;
  std::shared_ptr<tls::Certificates> peer_certificates;
  Duration login_ttl = auth::login_ttl_default;  // How long an unused login token stays valid.
  int bcrypt_cost = bcrypt_cost_default;

  // Client addresses of members to join through. If empty, the node resumes its stored cluster,
  // uses `peers`, or bootstraps a new cluster.
  std::vector<HostPort> join;
  // Client addresses of all initial members, including this one (-peers). Identical on every node.
  std::vector<HostPort> peers;
  Duration join_timeout = std::chrono::seconds(20);
  // The peer URLs of all initial members, including this one. This is an alternative to `peers`.
  std::map<NodeId, std::vector<std::string>> initial_cluster;
  std::string cluster_token;       // Initial members with different tokens do not form a cluster.
  bool may_create_cluster = true;  // If false, a node without data can only join.

  bool learner = false;            // Join as a learner that is not promoted automatically.
  bool force_new_cluster = false;  // Start a new single-member cluster from the stored data.
  ClusterId confirm_force;         // Force in any case, if the stored data belongs to this cluster.
  // See formation::Settings.
  std::vector<std::string> abandoned_members;
  std::string moved_from;
  // The number of revisions that force_new_cluster skips. 0 derives it from the clock.
  std::uint64_t bump_revision = 0;
  std::string vizor_url;         // Where to send events for the web UI; empty for none.
  std::string events_file;       // Where to write events: "-" is standard output, empty is none.
  bool chaos = false;            // Accept fault injection requests over HTTP.
  bool grpc_histograms = false;  // Export grpc_server_handling_seconds.
  logging::Level log_level = logging::Level::info;
  logging::Format log_format = logging::Format::text;
  net::ActivityOptions activity;  // Without its callbacks.
  bool access_log = false;        // Log every request.
  std::string data_directory;
  // The flags --wal-dir, --enable-v2 and --auth-token of the etcd whose data is converted.
  std::string etcd_wal_directory;
  bool etcd_serves_v2 = false;
  bool etcd_accepts_jwts = false;

  // The replica's timeouts, trace level and limits. RunningNode sets the random `seed`.
  replica::Options replica;

  // Warnings for the operator that arose during parsing, such as an address that was chosen
  // automatically. Reported at startup.
  std::vector<std::string> warnings;

  // Returns the subdirectory of `data_directory` that has the node's files.
  std::string member_directory() const;

  // Returns the quota that the operator has set, or its default.
  std::uint64_t configured_quota_bytes() const {
    return strict_quota_bytes != 0 ? strict_quota_bytes : std::max(quota_bytes, disk_quota_bytes);
  }

  bool client_uses_tls() const { return !certs_directory.empty() || !client_tls.empty(); }

  bool peers_use_tls() const { return !certs_directory.empty() || !peer_tls.empty(); }

  bool authenticates_peers() const {
    return certs_directory.empty() ? !peer_tls.ca.empty() : !insecure;
  }

  // Returns the name under which the operator can change `setting`, for messages: a flag of `graftd
  // node` ("-id"), or else a flag of etcd ("--name") or a variable ("GRAFTD_CHAOS"). The string is
  // static. Thread-safe.
  const std::string& name_of(Setting setting) const;
  // Returns false if the operator has no such name, as for -certs under `graftd etcd`.
  bool can_set(Setting setting) const;

  bool requires_client_certificate() const { return client_cert_auth || !client_tls.ca.empty(); }
};

// Throws cli::UsageError if `id`, the value of -id, is longer than 64 bytes, begins with '-', or
// has a character other than ASCII letters, digits, '.', '_' and '-'.
void validate_node_id(const std::string& id);

// The smallest value of Options::client_memory_bytes.
constexpr std::uint64_t client_memory_min = 32 << 20;

// The largest value of Options::etcd_txn_ops_max.
constexpr std::uint64_t etcd_txn_ops_ceiling = 20'000;

// Limits the comparisons, and the operations of each branch, of a transaction in the etcd API to
// `count`, and raises the replica's limit to match. Requires: `count` <= etcd_txn_ops_ceiling.
void set_etcd_txn_ops_max(Options& options, std::uint64_t count);

// Validates the name of an etcd member, which may have up to 253 bytes other than control
// characters. The error message begins with `flag`.
void validate_etcd_name(const std::string& flag, const std::string& name);

// Adds `node` and `node check` to the root command `graftd`. Both parse and validate the same
// flags; `node` then calls `run` with the resulting Options, and `node check` calls `check`.
void declare_command(cli::Command& graftd,
                     cli::OptionsHandler<Options> run,
                     cli::OptionsHandler<Options> check,
                     const Policy& policy = {});

}  // namespace graftd::node
