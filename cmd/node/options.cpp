#include "cmd/node/options.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/node/addresses.hpp"
#include "cmd/node/certificates.hpp"
#include "cmd/node/limits.hpp"
#include "cmd/node/open_store.hpp"
#include "cmd/node/sizing.hpp"
#include "core/kv/quota.hpp"
#include "net/url_userinfo.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <thread>

namespace graftd::node {
namespace {

constexpr std::size_t id_bytes_max = 64;
constexpr std::size_t http_threads_max = 64;
constexpr std::uint64_t client_memory_bytes_min = 32 << 20;
constexpr std::uint64_t client_memory_bytes_max = std::uint64_t{1024} << 30;
constexpr std::int64_t heartbeats_per_election_min = 3;

// A flag that takes a value, which is stored as text in Flags::values.
struct TextFlag {
  const char* name;
  const char* placeholder;  // The name of the value in the help.
  const char* help;
};

// The flags with a value, except for the limits in limits.cpp.
constexpr TextFlag text_flags[] = {
    {"data-dir", "DIR", "the data directory; the DATA-DIR argument takes precedence"},
    {"id", "NAME", "name of this node, unique in its cluster and stored in the data directory"},
    {"haddr",
     "HOST:PORT",
     "client address, for HTTP and gRPC (default 127.0.0.1:11000; with -certs or -insecure, port "
     "11000 on all interfaces)"},
    {"http-threads",
     "N",
     "threads that serve HTTP in addition to the main thread, 0 to 64 (default: a quarter of the "
     "cores, at most 4)"},
    {"client-memory",
     "SIZE",
     "memory for all client connections, requests, watches and unsent responses; at the limit, the "
     "largest consumer is slowed or disconnected (default 512MiB, less on a small machine)"},
    {"quota-bytes",
     "SIZE",
     "limit keys, values and history to SIZE: compact old revisions first, then reject writes that "
     "add data; the smallest value among the members applies (default: what fits in memory, at "
     "most 4GiB)"},
    {"auto-compaction",
     "TIME|Nrev|off",
     "compact history that is older than TIME, or more than N revisions old (10000rev), or only "
     "when the quota requires it (default 15m)"},
    {"auto-compaction-interval",
     "TIME",
     "apply -auto-compaction only once per TIME (default: continuously)"},
    {"watch-progress-interval",
     "TIME",
     "time between progress notifications for idle etcd watches that request them (default 10s)"},
    {"etcd-txn-ops-max",
     "N",
     "maximum comparisons, or operations per branch, of a transaction in the etcd API (default "
     "128)"},
    {"raddr",
     "HOST:PORT",
     "peer address to advertise for Raft traffic (default 127.0.0.1:12000; with -certs or "
     "-insecure, port 12000 on the local IPv4 address used to reach -join, or else on the first "
     "local IPv4 address)"},
    {"listen-client",
     "ADDRESS,...",
     "accept clients on these addresses, and only advertise -haddr; each is HOST:PORT, or "
     "http://HOST:PORT or unix://PATH for no TLS"},
    {"listen-peer", "HOST:PORT,...", "accept peers on these addresses, and only advertise -raddr"},
    {"listen-metrics",
     "ADDRESS,...",
     "also serve /metrics, /health, /livez and /readyz on these addresses, over plain HTTP and "
     "without authentication"},
    {"join",
     "HOST:PORT,...",
     "join the cluster of the members at these client addresses (default: bootstrap a new "
     "cluster)"},
    {"peers",
     "HOST:PORT,...",
     "client addresses of all initial members, including this one, identical on every node; one "
     "bootstraps the cluster and the others join it"},
    {"certs",
     "DIR",
     "enable TLS on both ports, using this node's directory from `graftd cert new`; with "
     "-insecure, also allow plaintext connections in both directions"},
    {"cert-file", "FILE", "instead of -certs: the certificate of the client port, from any CA"},
    {"key-file", "FILE", "the private key of -cert-file"},
    {"trusted-ca-file", "FILE", "require every client to present a certificate from these CAs"},
    {"peer-cert-file",
     "FILE",
     "instead of -certs: the certificate for peer connections, from any CA"},
    {"peer-key-file", "FILE", "the private key of -peer-cert-file"},
    {"peer-trusted-ca-file",
     "FILE",
     "accept as a peer the holder of any certificate from these CAs that is valid for its address"},
    {"peer-client-cert-file",
     "FILE",
     "the certificate for outgoing peer connections (default: -peer-cert-file)"},
    {"peer-client-key-file", "FILE", "the private key of -peer-client-cert-file"},
    {"peer-cert-allowed-cn",
     "NAME,...",
     "accept only peers whose certificate has one of these common names"},
    {"peer-cert-allowed-hostname",
     "HOST,...",
     "accept only peers whose certificate is valid for one of these hosts"},
    {"client-cert-allowed-hostname",
     "HOST,...",
     "accept only client certificates that are valid for one of these hosts"},
    {"client-crl-file", "FILE", "reject the client certificates in this revocation list"},
    {"peer-crl-file", "FILE", "reject the peer certificates in this revocation list"},
    {"self-signed-cert-validity",
     "YEARS",
     "the lifetime of the certificates of -auto-tls and -peer-auto-tls (default 1)"},
    {"tls-min-version",
     "TLS1.2|TLS1.3",
     "the oldest TLS version to use; with -certs, peers always use TLS1.3 (default TLS1.2)"},
    {"tls-max-version", "TLS1.2|TLS1.3", "the newest TLS version to use (default TLS1.3)"},
    {"cipher-suites",
     "NAME,...",
     "the IANA names of the cipher suites for TLS 1.2 (default: ECDHE with AES-GCM or ChaCha20)"},
    {"login-ttl", "TIME", "expire a login token that is not used for TIME (default 12h)"},
    {"bcrypt-cost", "N", "the cost of the hashes of new passwords, from 4 to 14 (default 10)"},
    {"access-rules",
     "graftd|etcd",
     "graftd, or etcd: every client that can connect has full access until `etcdctl auth enable`, "
     "which works without TLS (default graftd)"},
    {"join-timeout", "TIME", "how long to keep trying to join a cluster (default 20s)"},
    {"vizor",
     "URL",
     "send events to vizor (the web UI) at http://host:8090 or https://NAME:TOKEN@host:8090"},
    {"events",
     "FILE",
     "write events to FILE, or to standard output if FILE is -; SIGHUP reopens the file (default: "
     "no events are written)"},
    {"trace",
     "off|core|full",
     "which events go to -events and -vizor: off, core, or full, which includes every Raft message "
     "(default core)"},
    {"preset",
     "normal|slow-motion",
     "normal, or slow-motion for teaching: elections after 5 to 10 s, and -trace full"},
    {"election-timeout",
     "TIME",
     "start an election after a random time between TIME and twice TIME without a leader (default "
     "500ms)"},
    {"heartbeat", "TIME", "interval between the leader's heartbeats (default 100ms)"},
    {"remove-unreachable-after",
     "TIME",
     "remove a voter that has been unreachable for TIME, if the other voters form a quorum without "
     "it (default: never)"},
    {"disk-stall-timeout",
     "TIME",
     "step down as leader if a disk write takes longer than TIME and a quorum of the other members "
     "is faster (default 1.5s)"},
    {"snapshot-interval",
     "TIME",
     "how often to check whether -snapshot-threshold has been reached (default 2m)"},
    {"log-level",
     "trace|debug|info|warn|error",
     "minimum level of the log on standard error: trace, debug, info, warn or error (default "
     "info)"},
    {"log-format",
     "text|json",
     "text, or json for one object per line with one key per field (default text)"},
};

constexpr const char* node_examples =
    "graftd node -id node0 ~/node0\n"
    "graftd node -id node1 -insecure -join node0:11000 ~/node1\n"
    "graftd node -id node2 -haddr 127.0.0.1:11002 -raddr 127.0.0.1:12002 \\\n"
    "    -join 127.0.0.1:11000 /tmp/node2";

// The flags as text. parse_options() converts them only after all are read, because they must be
// applied in a fixed order: the preset, then the legacy variables, then single flags.
struct Flags {
  std::map<std::string, std::string> values;
  std::vector<std::string> allowed_hosts;
  bool chaos = false;
  bool grpc_histograms = false;
  bool insecure = false;
  bool client_cert_auth = false;
  bool auto_tls = false;
  bool peer_auto_tls = false;
  bool skips_peer_address_check = false;
  bool learner = false;
  bool strict_quota = false;
  bool force_new_cluster = false;
  bool json = false;
  std::vector<std::string> positionals;

  // Returns the value of the flag `name`, or null if it is absent or empty.
  const std::string* find(const std::string& name) const {
    const auto found = values.find(name);
    return found == values.end() || found->second.empty() ? nullptr : &found->second;
  }
};

void declare_flags(cli::Command& command, Flags& flags) {
  command.config_option(
      "read flags from FILE, one name = value per line, without dashes; the command line and the "
      "environment take precedence");
  for (const TextFlag& flag : text_flags) {
    command.option(flag.name, flags.values[flag.name], flag.help)->type_name(flag.placeholder);
  }
  command
      .option("host",
              flags.allowed_hosts,
              "allow browsers to reach this node by this DNS name; IP addresses and names "
              "without a dot are always allowed (repeatable)")
      ->type_name("NAME");
  command.flag(
      "chaos", flags.chaos, "accept fault injection over HTTP from `graftd chaos -on node:...`");
  command.flag(
      "grpc-histograms", flags.grpc_histograms, "add the latency of each gRPC method to /metrics");
  command.flag("insecure",
               flags.insecure,
               "accept remote connections without TLS; for trusted networks only");
  command.flag(
      "client-cert-auth",
      flags.client_cert_auth,
      "reject TLS handshakes without a client certificate, including those "
      "of health probes and clients that use a token, and take the user from its common name");
  command.flag("auto-tls",
               flags.auto_tls,
               "without -cert-file: encrypt client traffic with a generated certificate, which "
               "clients cannot verify");
  command.flag("peer-auto-tls",
               flags.peer_auto_tls,
               "without -peer-cert-file: encrypt peer traffic with a generated certificate, and do "
               "not authenticate peers");
  command.flag("peer-skip-client-san-verification",
               flags.skips_peer_address_check,
               "with -peer-cert-file: accept peers from addresses that their certificates do not "
               "name, as behind NAT");
  command.flag("strict-quota",
               flags.strict_quota,
               "use etcd's quota rules in the whole cluster: never compact to make room, and keep "
               "the NOSPACE alarm until it is disarmed");
  command.flag("learner",
               flags.learner,
               "with -join: join as a learner and remain one until promoted manually");
  command.flag("force-new-cluster",
               flags.force_new_cluster,
               "after a permanent loss of quorum, start a new single-node cluster from DATA-DIR; "
               "writes that only the other nodes had are lost");
  command
      .option("bump-revision",
              flags.values["bump-revision"],
              "with -force-new-cluster: advance the revision by N (default: derived from the "
              "clock)")
      ->type_name("N");
  for (const LimitFlag& limit : limit_flags()) {
    command.option(limit.flag, flags.values[limit.flag], format_limit_help(limit))->type_name("N");
  }
}

NodeId parse_id(const Flags& flags) {
  const std::string* id = flags.find("id");
  if (id == nullptr && flags.force_new_cluster) {
    return {};
  }
  if (id == nullptr) {
    throw cli::UsageError("-id is missing: every node needs a unique name, such as -id node0");
  }
  validate_node_id(*id);
  return {*id};
}

std::string expand_home(const std::string& path, const cli::Environment& environment) {
  if (path != "~" && !path.starts_with("~/")) {
    return path;
  }
  const std::optional<std::string> home = environment("HOME");
  if (!home || home->empty()) {
    throw cli::UsageError(fmt::format(
        "DATA-DIR: \"{}\" needs HOME in the environment; write the full path instead", path));
  }
  return *home + path.substr(1);
}

std::string parse_data_directory(const Flags& flags, const cli::Environment& environment) {
  if (const std::string* text = flags.find("data-dir");
      text != nullptr && flags.positionals.empty()) {
    return expand_home(*text, environment);
  }
  if (flags.positionals.empty() || flags.positionals.front().empty()) {
    throw cli::UsageError(
        "DATA-DIR is missing: give the node's data directory as the last argument");
  }
  if (flags.positionals.size() > 1) {
    throw cli::UsageError(fmt::format("expected one DATA-DIR, but \"{}\" follows \"{}\"",
                                      flags.positionals[1],
                                      flags.positionals[0]));
  }
  return expand_home(flags.positionals.front(), environment);
}

void set_http_threads(const Flags& flags, Options& options) {
  const std::string* text = flags.find("http-threads");
  if (text == nullptr) {
    options.http_threads = http_threads_default();
  } else {
    options.http_threads = parse_count("-http-threads", *text, http_threads_max, 0);
  }
}

void set_client_memory(const Flags& flags, Options& options) {
  if (const std::string* text = flags.find("client-memory")) {
    options.client_memory_bytes =
        parse_size("-client-memory", *text, client_memory_bytes_max, client_memory_bytes_min);
  }
}

void set_join(const Flags& flags, Options& options) {
  if (const std::string* text = flags.find("join")) {
    options.join = cli::parse_endpoints("-join", *text, http_port_default);
  }
  if (const std::string* text = flags.find("peers")) {
    options.peers = cli::parse_endpoints("-peers", *text, http_port_default);
  }
  if (!options.peers.empty() && !options.join.empty()) {
    throw cli::UsageError(
        "-peers and -join cannot be combined: use -peers for the initial members, and -join to add "
        "a node later");
  }
  if (flags.force_new_cluster && !options.join.empty()) {
    throw cli::UsageError(
        "-force-new-cluster and -join cannot be combined: start one node with -force-new-cluster, "
        "then wipe the others and start them with -join");
  }
  if (flags.learner && options.join.empty()) {
    throw cli::UsageError("-learner requires -join: the first node of a cluster must be a voter");
  }
  options.learner = flags.learner;
  options.force_new_cluster = flags.force_new_cluster;
  if (const std::string* text = flags.find("bump-revision")) {
    if (!flags.force_new_cluster) {
      throw cli::UsageError("-bump-revision has no effect without -force-new-cluster; remove it");
    }
    options.bump_revision = parse_revision_bump(*text);
  }
  if (const std::string* text = flags.find("join-timeout")) {
    options.join_timeout = parse_timeout("-join-timeout", *text);
  }
}

void set_preset(const Flags& flags, replica::Options& replica) {
  const std::string* text = flags.find("preset");
  if (text == nullptr || *text == "normal") {
    return;
  }
  if (*text != "slow-motion") {
    throw cli::UsageError(fmt::format("-preset: \"{}\" is not one of normal, slow-motion", *text));
  }
  // Slow enough to follow by eye: elections start after 5 to 10 s, and a broken peer connection
  // delays one by up to 5 s.
  replica.election_timeout = std::chrono::seconds(5);
  replica.heartbeat_interval = std::chrono::milliseconds(1500);
  replica.broken_link_delay_max = std::chrono::seconds(5);
  replica.disk_stall_timeout = std::chrono::seconds(15);
  replica.trace = event::TraceLevel::full;
}

// Reads a duration from an environment variable of the original Go demo. A bare number is in
// `unit`. Returns nullopt if the variable is unset or empty.
std::optional<Duration> legacy_duration(const cli::Environment& environment,
                                        const std::string& name,
                                        const char* unit) {
  std::optional<std::string> text = environment(name);
  if (!text || text->empty()) {
    return std::nullopt;
  }
  if (text->find_first_not_of("0123456789") == std::string::npos) {
    *text += unit;
  }
  return parse_timeout(name, *text);
}

std::optional<std::uint64_t> legacy_count(const cli::Environment& environment,
                                          const std::string& name) {
  const std::optional<std::string> text = environment(name);
  if (!text || text->empty()) {
    return std::nullopt;
  }
  return parse_count(name, *text, UINT64_MAX);
}

void set_timeouts(const Flags& flags, const cli::Environment& environment, Options& options) {
  replica::Options& replica = options.replica;
  replica.election_timeout =
      legacy_duration(environment, "ELECTION_TIMEOUT", "ms").value_or(replica.election_timeout);
  replica.heartbeat_interval =
      legacy_duration(environment, "HEARTBEAT_TIMEOUT", "ms").value_or(replica.heartbeat_interval);
  options.legacy = {.commit_timeout = legacy_duration(environment, "COMMIT_TIMEOUT", "ms")};
  replica.snapshot_interval =
      legacy_duration(environment, "SNAPSHOT_INTERVAL", "s").value_or(replica.snapshot_interval);
  replica.snapshot_threshold =
      legacy_count(environment, "SNAPSHOT_THRESHOLD").value_or(replica.snapshot_threshold);
  replica.trailing_logs =
      legacy_count(environment, "TRAILING_LOGS").value_or(replica.trailing_logs);
  if (const std::string* text = flags.find("snapshot-interval")) {
    replica.snapshot_interval = parse_timeout("-snapshot-interval", *text);
  }
  if (const std::string* text = flags.find("election-timeout")) {
    replica.election_timeout = parse_timeout("-election-timeout", *text);
  }
  if (const std::string* text = flags.find("heartbeat")) {
    replica.heartbeat_interval = parse_timeout("-heartbeat", *text);
  }
  if (const std::string* text = flags.find("remove-unreachable-after")) {
    replica.remove_unreachable_after = parse_timeout("-remove-unreachable-after", *text);
  }
  if (const std::string* text = flags.find("disk-stall-timeout")) {
    replica.disk_stall_timeout = parse_timeout("-disk-stall-timeout", *text);
  }
  if (replica.election_timeout < heartbeats_per_election_min * replica.heartbeat_interval) {
    throw cli::UsageError(fmt::format(
        "-election-timeout {} is less than three times -heartbeat {}: a single lost heartbeat "
        "could start an election; raise -election-timeout or lower -heartbeat",
        cli::format_duration(replica.election_timeout),
        cli::format_duration(replica.heartbeat_interval)));
  }
  replica.broken_link_delay_max = std::min(replica.broken_link_delay_max, replica.election_timeout);
}

void set_limits(const Flags& flags, replica::Options& replica) {
  for (const LimitFlag& limit : limit_flags()) {
    if (const std::string* text = flags.find(limit.flag)) {
      replica.*limit.member = parse_limit(limit, *text);
    }
  }
}

void set_quota(const Flags& flags, Options& options) {
  const std::string* text = flags.find("quota-bytes");
  options.quota_bytes = text != nullptr
                            ? parse_size("-quota-bytes", *text, kv::quota_bytes_max, 1 << 10)
                            : default_quota_bytes(options);
  if (flags.strict_quota) {
    set_strict_quota(options, options.quota_bytes);
  }
}

void set_etcd_api(const Flags& flags, Options& options) {
  if (const std::string* text = flags.find("watch-progress-interval")) {
    options.watch_progress_interval = parse_timeout("-watch-progress-interval", *text);
  }
  if (const std::string* text = flags.find("etcd-txn-ops-max")) {
    set_etcd_txn_ops_max(options, parse_count("-etcd-txn-ops-max", *text, etcd_txn_ops_ceiling));
  }
}

void set_auto_compaction(const Flags& flags, replica::Options& replica) {
  constexpr std::string_view revisions_suffix = "rev";
  if (const std::string* interval = flags.find("auto-compaction-interval")) {
    replica.compaction_interval = parse_timeout("-auto-compaction-interval", *interval);
  }
  const std::string* text = flags.find("auto-compaction");
  if (text == nullptr) {
    return;
  }
  replica.history_retention = {};
  if (text->ends_with(revisions_suffix)) {
    const std::string count = text->substr(0, text->size() - revisions_suffix.size());
    replica.history_revisions = parse_count("-auto-compaction", count, json_safe_limit);
  } else if (*text != "off") {
    if (text->find_first_not_of("0123456789") != std::string::npos) {
      replica.history_retention = cli::parse_duration_flag("-auto-compaction", *text);
    }
    if (replica.history_retention < std::chrono::seconds(1)) {
      throw cli::UsageError(fmt::format(
          "-auto-compaction: \"{}\" is not valid; use a time of at least 1s such as 15m, a number "
          "of revisions such as 10000rev, or off",
          *text));
    }
  }
}

void set_observability(const Flags& flags, Options& options) {
  if (const std::string* text = flags.find("trace")) {
    options.replica.trace =
        cli::parse_choice<event::TraceLevel>("-trace",
                                             *text,
                                             {{"off", event::TraceLevel::operator_log},
                                              {"core", event::TraceLevel::core},
                                              {"full", event::TraceLevel::full}});
  }
  if (const std::string* text = flags.find("log-level")) {
    options.log_level = cli::parse_choice<logging::Level>("-log-level",
                                                          *text,
                                                          {{"trace", logging::Level::trace},
                                                           {"debug", logging::Level::debug},
                                                           {"info", logging::Level::info},
                                                           {"warn", logging::Level::warn},
                                                           {"error", logging::Level::error}});
  }
  if (const std::string* text = flags.find("log-format")) {
    options.log_format = cli::parse_choice<logging::Format>(
        "-log-format", *text, {{"text", logging::Format::text}, {"json", logging::Format::json}});
  }
  if (const std::string* text = flags.find("vizor")) {
    const std::string url = net::strip_userinfo(*text);
    if (!(url.starts_with("http://") || url.starts_with("https://")) || url.ends_with("://")) {
      throw cli::UsageError(fmt::format(
          "-vizor: \"{}\" is not a valid URL; use a URL such as http://127.0.0.1:8090", url));
    }
    cli::parse_address_flag("-vizor", url, 0);
    options.vizor_url = *text;
  }
  if (const std::string* text = flags.find("events")) {
    options.events_file = *text;
  }
  options.chaos = flags.chaos;
  options.grpc_histograms = flags.grpc_histograms;
  if (options.vizor_url.empty() && options.events_file.empty()) {
    if (flags.find("trace") != nullptr && options.replica.trace > event::TraceLevel::operator_log) {
      options.warnings.emplace_back(
          "-trace has no effect without a destination for events: add -vizor http://host:8090, "
          "-events FILE or -events -");
    }
    options.replica.trace = event::TraceLevel::operator_log;
  }
}

// Returns true if the node may accept remote connections: both ports use TLS with certificates that
// can be verified, or the operator has accepted plaintext.
bool may_listen_remotely(const Flags& flags) {
  return flags.insecure || flags.find("certs") != nullptr ||
         (flags.find("cert-file") != nullptr && flags.find("peer-trusted-ca-file") != nullptr);
}

// Checks the schemes of the listen addresses against the TLS settings.
void check_listener_schemes(const Flags& flags, Options& options) {
  for (const char* flag : {"listen-client", "listen-metrics"}) {
    if (!options.client_uses_tls() && flags.values.at(flag).find("s://") != std::string::npos) {
      throw cli::UsageError(fmt::format(
          "-{}: https:// and unixs:// need a certificate; give -certs or -cert-file", flag));
    }
  }
  const bool has_plaintext =
      std::ranges::any_of(options.http_listen, &net::ListenAddress::plaintext);
  if (has_plaintext && options.client_cert_auth) {
    throw cli::UsageError(
        "-client-cert-auth requires TLS on every connection; remove http:// and unix:// from "
        "-listen-client");
  }
  if (has_plaintext && !options.client_tls.allowed_hosts.empty()) {
    throw cli::UsageError(
        "-client-cert-allowed-hostname requires TLS on every connection; remove http:// and "
        "unix:// from -listen-client");
  }
  // Under graftd's rules, such an address must not lift the need for credentials.
  options.has_plain_client_listener = has_plaintext && options.policy.access.open_until_auth_enable;
}

void set_certs(const Flags& flags, const cli::Environment& environment, Options& options) {
  options.certs_directory = expand_home(flags.values.at("certs"), environment);
  const auto value_of = [&](const std::string& name) {
    const std::string& value = flags.values.at(name);
    return name.ends_with("-file") ? expand_home(value, environment) : value;
  };
  parse_tls_flags(
      {.value_of = value_of, .auto_tls = flags.auto_tls, .peer_auto_tls = flags.peer_auto_tls},
      options);
  options.checks_peer_address = !flags.skips_peer_address_check;
  if (const std::string* text = flags.find("login-ttl")) {
    options.login_ttl = cli::parse_duration_flag("-login-ttl", *text);
    if (options.login_ttl < auth::login_ttl_min || options.login_ttl > auth::login_ttl_max) {
      throw cli::UsageError(fmt::format("-login-ttl: {} is not between 5s and 8760h", *text));
    }
  }
  if (const std::string* text = flags.find("bcrypt-cost")) {
    options.bcrypt_cost = static_cast<int>(
        parse_count("-bcrypt-cost", *text, net::bcrypt_cost_max, net::bcrypt_cost_min));
  }
  if (const std::string* text = flags.find("access-rules")) {
    options.policy.access = cli::parse_choice<auth::AccessRules>(
        "-access-rules", *text, {{"graftd", {}}, {"etcd", auth::etcd_access_rules}});
  }
  for (const char* flag : {"haddr", "raddr", "join", "peers", "vizor"}) {
    if ((flag == std::string_view("raddr") ? options.peer_tls : options.client_tls).empty()) {
      cli::require_certs_for(
          std::string("-") + flag, flags.values.at(flag), options.certs_directory);
    }
  }
  options.client_cert_auth = flags.client_cert_auth;
  validate_tls_files(options);
  if (options.client_cert_auth && !options.certs_directory.empty() && options.insecure) {
    throw cli::UsageError(
        "-client-cert-auth requires TLS on every connection; give -certs and leave out -insecure");
  }
  if (!options.certs_directory.empty() && options.insecure) {
    options.warnings.emplace_back(
        "-insecure accepts plaintext connections, even from peers; remove it once all nodes and "
        "clients use -certs");
  }
}

Options parse_options(const Flags& flags, const cli::Environment& environment) {
  Options options;
  options.id = parse_id(flags);
  options.data_directory = parse_data_directory(flags, environment);
  set_join(flags, options);
  options.insecure = flags.insecure;
  options.loopback_only = !may_listen_remotely(flags);
  set_addresses({.haddr = flags.values.at("haddr"),
                 .raddr = flags.values.at("raddr"),
                 .listen_client = flags.values.at("listen-client"),
                 .listen_peer = flags.values.at("listen-peer"),
                 .listen_metrics = flags.values.at("listen-metrics")},
                options);
  options.allowed_hosts = flags.allowed_hosts;
  set_http_threads(flags, options);
  options.memory_limit = find_memory_limit(options.http_threads);
  scale_defaults_to_memory(options);
  set_client_memory(flags, options);
  set_preset(flags, options.replica);
  set_timeouts(flags, environment, options);
  set_limits(flags, options.replica);
  set_quota(flags, options);
  set_etcd_api(flags, options);
  set_auto_compaction(flags, options.replica);
  set_observability(flags, options);
  set_certs(flags, environment, options);
  check_listener_schemes(flags, options);
  options.json = flags.json;
  return options;
}

}  // namespace

void validate_node_id(const std::string& id) {
  if (id.size() > id_bytes_max) {
    throw cli::UsageError(
        fmt::format("-id: the name has {} characters; the maximum is 64", id.size()));
  }
  const bool has_valid_chars =
      id.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") ==
      std::string::npos;
  if (!has_valid_chars || id.starts_with('-')) {
    throw cli::UsageError(fmt::format(
        "-id: \"{}\" is not a valid name; use letters, digits, dots, dashes and underscores", id));
  }
}

// The replica counts the comparisons and both branches, and prev_kv makes two operations of one.
void set_etcd_txn_ops_max(Options& options, std::uint64_t count) {
  options.etcd_txn_ops_max = static_cast<int>(count);
  options.replica.txn_ops_max = std::max(options.replica.txn_ops_max, 5 * count);
}

void validate_etcd_name(const std::string& flag, const std::string& name) {
  constexpr std::size_t etcd_name_bytes_max = 253;
  if (name.size() > etcd_name_bytes_max ||
      std::ranges::any_of(name, [](unsigned char c) { return c < 0x20 || c == 0x7f; })) {
    throw cli::UsageError(fmt::format(
        "{}: \"{}\" is not a valid name; use at most 253 bytes and no control characters",
        flag,
        name));
  }
}

void declare_command(cli::Command& graftd,
                     cli::OptionsHandler<Options> run,
                     cli::OptionsHandler<Options> check) {
  cli::Command& node = graftd.add_command(
      {.name = "node",
       .operands = "-id ID [flags] DATA-DIR",
       .summary = "run a member of the Raft-replicated key-value store",
       .sections =
           {{"Settings",
             "every flag can also be set in the environment (GRAFTD_HADDR for -haddr) or in "
             "the -config file (haddr = 0.0.0.0:11000). The command line takes precedence, "
             "then the environment. Sizes are in bytes, or have the suffix KiB, MiB or GiB."}},
       .examples = node_examples,
       .has_own_operands = true});
  Flags& flags = node.make_state<Flags>();
  declare_flags(node, flags);
  const auto action_for = [&flags](cli::OptionsHandler<Options> handler) {
    return [&flags, handler = std::move(handler)](const cli::Invocation& invocation) {
      flags.positionals = invocation.operands;
      return handler(parse_options(flags, invocation.environment), invocation);
    };
  };
  node.set_action(action_for(std::move(run)));
  node.add_command({.name = "check",
                    .operands = "-id ID [flags] DATA-DIR",
                    .summary = "run preflight checks without starting the node",
                    .examples = "graftd node check -id node0 ~/node0"},
                   action_for(std::move(check)))
      .json_flag(flags.json, "print the results as JSON, one object per line");
}

}  // namespace graftd::node
