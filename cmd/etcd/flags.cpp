#include "cmd/etcd/flags.hpp"

#include "core/base/ensure.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>

namespace graftd::etcdmain {
namespace {

constexpr std::string_view optional_prefix = "[experimental-]";

namespace table {

using enum FlagType;
using enum Handling;

constexpr std::string_view no_discovery =
    "graftd has no discovery; list the members in --initial-cluster instead";
constexpr std::string_view own_storage = "graftd has its own storage engine";
constexpr std::string_view own_checks =
    "graftd always verifies its data, and compares it with the other members";
constexpr std::string_view own_checkpoints = "graftd always checkpoints and persists leases";
constexpr std::string_view no_source_address =
    "graftd lacks SetMemberLocalAddr, so peers may reject its source address; set that address in "
    "the routing table instead";
constexpr std::string_view not_tunable = "this behavior is not configurable in graftd";
constexpr std::string_view own_connections = "graftd has its own connection limits and timeouts";
constexpr std::string_view internal_gateway = "graftd's JSON gateway needs no client certificate";
constexpr std::string_view stderr_only = "graftd logs to standard error, at --log-level";
constexpr std::string_view no_tracing = "graftd has neither pprof nor OpenTelemetry tracing";
constexpr std::string_view no_downgrade = "graftd has no Downgrade API";
constexpr std::string_view unused_feature = "graftd has neither discovery nor a proxy mode";
constexpr std::string_view ignored_by_etcd = "etcd ignores this flag too";

// The rows are grouped by their handling, in the order of the help. Each feature gate has a row.
constexpr Flag rows[] = {
    {"name", &FlagValues::name, "name of this member", "default"},
    {"data-dir", &FlagValues::data_dir, "data directory (default NAME.etcd)"},
    {"wal-dir", &FlagValues::wal_dir, "where etcd has its log; graftd's is in the data directory"},
    {"enable-v2", &FlagValues::enable_v2, "refuse etcd's data if it has keys of the v2 API"},
    {"config-file",
     &FlagValues::config_file,
     "YAML file that replaces all other flags and variables"},
    {"version", &FlagValues::version, "print the version and exit"},
    {"listen-client-urls",
     &FlagValues::listen_client_urls,
     "where to accept clients",
     "http://localhost:2379"},
    {"listen-client-http-urls",
     &FlagValues::listen_client_http_urls,
     "where to serve HTTP, which leaves only gRPC on --listen-client-urls"},
    {"listen-peer-urls",
     &FlagValues::listen_peer_urls,
     "where to accept peers",
     "http://localhost:2380"},
    {"listen-metrics-urls",
     &FlagValues::listen_metrics_urls,
     "where to serve only metrics and probes"},
    {"advertise-client-urls",
     &FlagValues::advertise_client_urls,
     "client URLs in the member list",
     "http://localhost:2379"},
    {"initial-advertise-peer-urls",
     &FlagValues::initial_advertise_peer_urls,
     "peer URLs in the member list",
     "http://localhost:2380"},
    {"initial-cluster",
     &FlagValues::initial_cluster,
     "NAME=PEER-URL of each member (default: only this one)"},
    {"initial-cluster-state",
     &FlagValues::initial_cluster_state,
     "new, or existing to join a cluster",
     "new"},
    {"initial-cluster-token",
     &FlagValues::initial_cluster_token,
     "keeps new clusters apart",
     "etcd-cluster"},
    {"force-new-cluster",
     &FlagValues::force_new_cluster,
     "make this member the only one, keeping its data"},
    {"strict-reconfig-check",
     &FlagValues::strict_reconfig_check,
     "reject membership changes that would lose the quorum",
     "true"},
    {"[experimental-]max-learners", &FlagValues::max_learners, "maximum number of learners", "1"},
    {"heartbeat-interval",
     &FlagValues::heartbeat_interval,
     "milliseconds between heartbeats",
     "100"},
    {"election-timeout",
     &FlagValues::election_timeout,
     "milliseconds without a leader before an election",
     "1000"},
    {"quota-backend-bytes",
     &FlagValues::quota_backend_bytes,
     "size that raises NOSPACE; 0 means 2 GiB",
     "0"},
    {"auto-compaction-mode", &FlagValues::auto_compaction_mode, "periodic or revision", "periodic"},
    {"auto-compaction-retention",
     &FlagValues::auto_compaction_retention,
     "hours, duration or revisions to keep; 0 keeps all",
     "0"},
    {"max-request-bytes", &FlagValues::max_request_bytes, "maximum size of a request", "1572864"},
    {"max-txn-ops", &FlagValues::max_txn_ops, "maximum operations in a transaction", "128"},
    {"[experimental-]watch-progress-notify-interval",
     &FlagValues::watch_progress_notify_interval,
     "time between progress notifications",
     "10m"},
    {"[experimental-]corrupt-check-time",
     &FlagValues::corrupt_check_time,
     "longest time between scrubs of memory and files; 0s means 1h to 24h, by size",
     "0s"},
    {"[experimental-]compact-hash-check-time",
     &FlagValues::compact_hash_check_time,
     "longest time between scrubs of memory and files; 0s means 1h to 24h, by size",
     "0s"},
    {"enable-grpc-gateway",
     &FlagValues::enable_grpc_gateway,
     "serve the JSON gateway and graftd's HTTP API",
     "true"},
    {"cert-file", &FlagValues::cert_file, "certificate for https client URLs"},
    {"key-file", &FlagValues::key_file, "key of --cert-file"},
    {"trusted-ca-file", &FlagValues::trusted_ca_file, "require client certificates from these CAs"},
    {"client-cert-auth",
     &FlagValues::client_cert_auth,
     "use a client certificate's common name as the user"},
    {"peer-cert-file", &FlagValues::peer_cert_file, "certificate for https peer URLs"},
    {"peer-key-file", &FlagValues::peer_key_file, "key of --peer-cert-file"},
    {"peer-trusted-ca-file",
     &FlagValues::peer_trusted_ca_file,
     "require peer certificates from these CAs"},
    {"peer-client-cert-auth",
     &FlagValues::peer_client_cert_auth,
     "require peer certificates, as a peer CA file does"},
    {"[experimental-]peer-skip-client-san-verification",
     &FlagValues::peer_skip_client_san_verification,
     "do not compare a peer's address with its certificate"},
    {"peer-client-cert-file",
     &FlagValues::peer_client_cert_file,
     "certificate for outgoing peer connections"},
    {"peer-client-key-file", &FlagValues::peer_client_key_file, "key of --peer-client-cert-file"},
    {"peer-cert-allowed-cn",
     &FlagValues::peer_cert_allowed_cn,
     "common names, one of which a peer's certificate needs"},
    {"peer-cert-allowed-hostname",
     &FlagValues::peer_cert_allowed_hostname,
     "hosts, one of which a peer's certificate needs"},
    {"client-cert-allowed-hostname",
     &FlagValues::client_cert_allowed_hostname,
     "hosts, one of which a client's certificate needs"},
    {"client-crl-file", &FlagValues::client_crl_file, "revocation list for client certificates"},
    {"peer-crl-file", &FlagValues::peer_crl_file, "revocation list for peer certificates"},
    {"auto-tls", &FlagValues::auto_tls, "generate a certificate, which clients cannot verify"},
    {"peer-auto-tls",
     &FlagValues::peer_auto_tls,
     "encrypt peer traffic without authenticating peers"},
    {"self-signed-cert-validity",
     &FlagValues::self_signed_cert_validity,
     "lifetime of generated certificates in years",
     "1"},
    {"cipher-suites", &FlagValues::cipher_suites, "cipher suites for TLS 1.2"},
    {"tls-min-version", &FlagValues::tls_min_version, "TLS1.2 or TLS1.3", "TLS1.2"},
    {"tls-max-version", &FlagValues::tls_max_version, "TLS1.2 or TLS1.3", "TLS1.3"},
    {"auth-token",
     &FlagValues::auth_token,
     "simple, or jwt with a priv-key; graftd issues its own tokens with that ttl",
     "simple"},
    {"bcrypt-cost", &FlagValues::bcrypt_cost, "cost of the hashes of new passwords, 4 to 14", "10"},
    {"auth-token-ttl",
     &FlagValues::auth_token_ttl,
     "seconds until an unused token expires; 0 means 12 hours",
     "0"},
    {"metrics", &FlagValues::metrics, "basic, or extensive to add gRPC histograms", "basic"},
    {"log-level", &FlagValues::log_level, "debug, info, warn, error, panic or fatal", "info"},
    {"log-format", &FlagValues::log_format, "json or console", "json"},
    {"[experimental-]warning-apply-duration",
     &FlagValues::warning_apply_duration,
     "log requests that wait this long for the state machine",
     "100ms"},
    {"[experimental-]warning-unary-request-duration",
     &FlagValues::warning_unary_request_duration,
     "log requests that take this long",
     "300ms"},
    {"feature-gates", &FlagValues::feature_gates, "NAME=true or NAME=false for the gates below"},

    {"proxy", text, refused, "graftd has no proxy mode; use a load balancer", "off"},
    {"host-whitelist",
     text,
     refused,
     "graftd does not filter requests by their Host header; use TLS or a proxy instead",
     "*"},

    {"discovery", text, refused_without_data, no_discovery},
    {"discovery-srv", text, refused_without_data, no_discovery},
    {"discovery-srv-name", text, refused_without_data, no_discovery},
    {"discovery-endpoints", text, refused_without_data, no_discovery},
    {"discovery-token", text, refused_without_data, no_discovery},

    {"cors",
     text,
     refused_at_first_start,
     "graftd rejects all requests from the pages of other sites; serve them through a proxy "
     "instead",
     "*"},
    {"experimental-enable-v2v3",
     text,
     refused_at_first_start,
     "graftd has no v2 API; use the v3 API instead"},
    {"feature-gates=SetMemberLocalAddr",
     boolean,
     refused_at_first_start,
     no_source_address,
     "false"},
    {"feature-gates=AllAlpha", boolean, refused_at_first_start, no_source_address, "false"},

    {"snapshot-count", integer, ignored, own_storage},
    {"max-snapshots", integer, ignored, own_storage},
    {"max-wals", integer, ignored, own_storage},
    {"[experimental-]snapshot-catchup-entries", integer, ignored, own_storage},
    {"[experimental-]backend-bbolt-freelist-type", text, ignored, own_storage},
    {"backend-batch-interval", duration, ignored, own_storage},
    {"backend-batch-limit", integer, ignored, own_storage},
    {"[experimental-]compaction-batch-limit", integer, ignored, own_storage},
    {"[experimental-]compaction-sleep-interval", duration, ignored, own_storage},
    {"[experimental-]bootstrap-defrag-threshold-megabytes", integer, ignored, own_storage},
    {"[experimental-]memory-mlock", boolean, ignored, "graftd locks no memory; disable swap"},
    {"experimental-txn-mode-write-with-shared-buffer", boolean, ignored, own_storage},
    {"experimental-stop-grpc-service-on-defrag", boolean, ignored, own_storage},
    {"experimental-initial-corrupt-check", boolean, ignored, own_checks},
    {"experimental-compact-hash-check-enabled", boolean, ignored, own_checks},
    {"feature-gates=InitialCorruptCheck", boolean, ignored, own_checks},
    {"feature-gates=CompactHashCheck", boolean, ignored, own_checks},
    {"feature-gates=StopGRPCServiceOnDefrag", boolean, ignored, own_storage},
    {"feature-gates=TxnModeWriteWithSharedBuffer", boolean, ignored, own_storage},
    {"feature-gates=LeaseCheckpoint", boolean, ignored, own_checkpoints},
    {"feature-gates=LeaseCheckpointPersist", boolean, ignored, own_checkpoints},
    {"feature-gates=FastLeaseKeepAlive", boolean, ignored, not_tunable},
    {"feature-gates=PriorityRequest", boolean, ignored, not_tunable},
    {"feature-gates=AllBeta", boolean, ignored, not_tunable},
    {"pre-vote", boolean, ignored, "graftd always uses pre-vote"},
    {"initial-election-tick-advance", boolean, ignored, not_tunable},
    {"experimental-enable-lease-checkpoint", boolean, ignored, own_checkpoints},
    {"experimental-enable-lease-checkpoint-persist", boolean, ignored, own_checkpoints},
    {"unsafe-no-fsync", boolean, ignored, "graftd always calls fsync"},
    {"socket-reuse-port", boolean, ignored, "graftd never shares a port with another process"},
    {"socket-reuse-address", boolean, ignored, "graftd always sets SO_REUSEADDR"},
    {"max-concurrent-streams", integer, ignored, own_connections},
    {"grpc-keepalive-min-time", duration, ignored, own_connections},
    {"grpc-keepalive-interval", duration, ignored, own_connections},
    {"grpc-keepalive-timeout", duration, ignored, own_connections},
    {"raft-read-timeout", duration, ignored, own_connections},
    {"raft-write-timeout", duration, ignored, own_connections},
    {"client-cert-file", text, ignored, internal_gateway},
    {"client-key-file", text, ignored, internal_gateway},
    {"logger", text, ignored, stderr_only},
    {"log-outputs", text, ignored, stderr_only},
    {"log-output", text, ignored, stderr_only},
    {"log-package-levels", text, ignored, stderr_only},
    {"debug", boolean, ignored, stderr_only},
    {"enable-log-rotation", boolean, ignored, stderr_only},
    {"log-rotation-config-json", text, ignored, stderr_only},
    {"enable-pprof", boolean, ignored, no_tracing},
    {"[experimental-]enable-distributed-tracing", boolean, ignored, no_tracing},
    {"[experimental-]distributed-tracing-address", text, ignored, no_tracing},
    {"[experimental-]distributed-tracing-service-name", text, ignored, no_tracing},
    {"[experimental-]distributed-tracing-instance-id", text, ignored, no_tracing},
    {"[experimental-]distributed-tracing-sampling-rate", integer, ignored, no_tracing},
    {"v2-deprecation", text, ignored, "graftd has no v2 store"},
    {"[experimental-]downgrade-check-time", duration, ignored, no_downgrade},
    {"next-cluster-version-compatible", boolean, ignored, no_downgrade},
    {"discovery-fallback", text, ignored, unused_feature},
    {"discovery-proxy", text, ignored, unused_feature},
    {"discovery-dial-timeout", duration, ignored, unused_feature},
    {"discovery-request-timeout", duration, ignored, unused_feature},
    {"discovery-keepalive-time", duration, ignored, unused_feature},
    {"discovery-keepalive-timeout", duration, ignored, unused_feature},
    {"discovery-insecure-transport", boolean, ignored, unused_feature},
    {"discovery-insecure-skip-tls-verify", boolean, ignored, unused_feature},
    {"discovery-cert", text, ignored, unused_feature},
    {"discovery-key", text, ignored, unused_feature},
    {"discovery-cacert", text, ignored, unused_feature},
    {"discovery-user", text, ignored, unused_feature},
    {"discovery-password", text, ignored, unused_feature},
    {"proxy-failure-wait", integer, ignored, unused_feature},
    {"proxy-refresh-interval", integer, ignored, unused_feature},
    {"proxy-dial-timeout", integer, ignored, unused_feature},
    {"proxy-write-timeout", integer, ignored, unused_feature},
    {"proxy-read-timeout", integer, ignored, unused_feature},
    {"cluster-active-size", obsolete, ignored, ignored_by_etcd},
    {"cluster-remove-delay", obsolete, ignored, ignored_by_etcd},
    {"cluster-sync-interval", obsolete, ignored, ignored_by_etcd},
    {"config", obsolete, ignored, ignored_by_etcd},
    {"force", obsolete, ignored, ignored_by_etcd},
    {"max-result-buffer", obsolete, ignored, ignored_by_etcd},
    {"max-retry-attempts", obsolete, ignored, ignored_by_etcd},
    {"peer-heartbeat-interval", obsolete, ignored, ignored_by_etcd},
    {"peer-election-timeout", obsolete, ignored, ignored_by_etcd},
    {"retry-interval", obsolete, ignored, ignored_by_etcd},
    {"snapshot", obsolete, ignored, ignored_by_etcd},
    {"v", obsolete, ignored, ignored_by_etcd},
    {"vv", obsolete, ignored, ignored_by_etcd},
    {"test.coverprofile", obsolete, ignored, ignored_by_etcd},
    {"test.outputdir", obsolete, ignored, ignored_by_etcd},
};

}  // namespace table
}  // namespace

std::string Flag::name() const {
  return std::string(
      pattern.substr(pattern.starts_with(optional_prefix) ? optional_prefix.size() : 0));
}

std::span<const Flag> all_flags() { return table::rows; }

const Flag& flag_of(Field field) {
  const Flag* flag = std::ranges::find(table::rows, field, &Flag::field);
  ensure(flag != std::end(table::rows), "every field has a flag");
  return *flag;
}

const Flag* find_flag(std::string_view name) {
  for (const Flag& flag : table::rows) {
    if (name == flag.name() ||
        (flag.pattern.starts_with(optional_prefix) && name == "experimental-" + flag.name())) {
      return &flag;
    }
  }
  return nullptr;
}

std::string flags_help() {
  constexpr std::array<std::string_view, 5> titles = {
      "Honored flags",
      "Refused flags",
      "Flags that are refused for an empty data directory",
      "Flags that are refused until the data directory is graftd's",
      "Ignored flags"};
  std::string help;
  std::optional<Handling> section;
  for (const Flag& flag : table::rows) {
    if (section != flag.handling) {
      section = flag.handling;
      help += fmt::format("\n{}:\n", titles.at(static_cast<std::size_t>(flag.handling)));
    }
    help += fmt::format("  --{}", flag.pattern);
    if (!flag.default_value.empty()) {
      help += fmt::format(" ({} {})",
                          flag.handling == Handling::honored ? "default" : "unless",
                          flag.default_value);
    }
    help += fmt::format("\n      {}\n", flag.help);
  }
  return help;
}

}  // namespace graftd::etcdmain
