#include "cmd/etcd/flags.hpp"

#include <fmt/core.h>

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
    "graftd has no discovery; list the members in --initial-cluster";
constexpr std::string_view own_storage = "graftd has its own storage engine";
constexpr std::string_view own_checks = "graftd has its own corruption checks, which are always on";
constexpr std::string_view not_tunable = "this behavior is not configurable in graftd";
constexpr std::string_view own_connections = "graftd has its own connection limits and timeouts";
constexpr std::string_view internal_gateway = "graftd's JSON gateway needs no client certificate";
constexpr std::string_view stderr_only = "graftd logs to standard error, at --log-level";
constexpr std::string_view no_tracing = "graftd has neither pprof nor OpenTelemetry tracing";
constexpr std::string_view only_v3 = "graftd implements only the v3 API of etcd 3.6";
constexpr std::string_view unused_feature = "the flag tunes discovery or the proxy, which are off";
constexpr std::string_view ignored_by_etcd = "etcd ignores this flag too";

// The rows are grouped by their handling, in the order of the help.
constexpr Flag rows[] = {
    {"name", text, honored, "name of this member", "default"},
    {"data-dir", text, honored, "data directory (default NAME.etcd)"},
    {"config-file", text, honored, "YAML file that replaces all other flags and variables"},
    {"version", boolean, honored, "print the version and exit"},
    {"listen-client-urls", urls, honored, "where to accept clients", "http://localhost:2379"},
    {"listen-client-http-urls", urls, honored, "further client URLs, which serve no gRPC"},
    {"listen-peer-urls", urls, honored, "where to accept peers", "http://localhost:2380"},
    {"listen-metrics-urls", urls, honored, "where to serve only metrics and probes"},
    {"advertise-client-urls",
     urls,
     honored,
     "client URLs in the member list",
     "http://localhost:2379"},
    {"initial-advertise-peer-urls",
     urls,
     honored,
     "peer URLs in the member list",
     "http://localhost:2380"},
    {"initial-cluster", text, honored, "NAME=PEER-URL of each member (default: only this one)"},
    {"initial-cluster-state", text, honored, "new, or existing to join a cluster", "new"},
    {"initial-cluster-token", text, honored, "keeps new clusters apart", "etcd-cluster"},
    {"force-new-cluster", boolean, honored, "make this member the only one, keeping its data"},
    {"strict-reconfig-check",
     boolean,
     honored,
     "reject membership changes that would lose the quorum",
     "true"},
    {"[experimental-]max-learners", integer, honored, "maximum number of learners", "1"},
    {"heartbeat-interval", integer, honored, "milliseconds between heartbeats", "100"},
    {"election-timeout",
     integer,
     honored,
     "milliseconds without a leader before an election",
     "1000"},
    {"quota-backend-bytes", integer, honored, "size that raises NOSPACE; 0 means 2 GiB", "0"},
    {"auto-compaction-mode", text, honored, "periodic or revision", "periodic"},
    {"auto-compaction-retention",
     text,
     honored,
     "hours, duration or revisions to keep; 0 keeps all",
     "0"},
    {"max-request-bytes", integer, honored, "maximum size of a request", "1572864"},
    {"max-txn-ops", integer, honored, "maximum operations in a transaction", "128"},
    {"[experimental-]watch-progress-notify-interval",
     duration,
     honored,
     "time between progress notifications",
     "10m"},
    {"enable-grpc-gateway",
     boolean,
     honored,
     "serve the JSON gateway and graftd's HTTP API",
     "true"},
    {"cert-file", text, honored, "certificate for https client URLs"},
    {"key-file", text, honored, "key of --cert-file"},
    {"trusted-ca-file", text, honored, "require client certificates from these CAs"},
    {"client-cert-auth", boolean, honored, "use a client certificate's common name as the user"},
    {"peer-cert-file", text, honored, "certificate for https peer URLs"},
    {"peer-key-file", text, honored, "key of --peer-cert-file"},
    {"peer-trusted-ca-file", text, honored, "require peer certificates from these CAs"},
    {"peer-client-cert-auth",
     boolean,
     honored,
     "require peer certificates, as a peer CA file does"},
    {"[experimental-]peer-skip-client-san-verification",
     boolean,
     honored,
     "do not compare a peer's address with its certificate"},
    {"peer-client-cert-file", text, honored, "certificate for outgoing peer connections"},
    {"peer-client-key-file", text, honored, "key of --peer-client-cert-file"},
    {"peer-cert-allowed-cn",
     text,
     honored,
     "common names, one of which a peer's certificate needs"},
    {"peer-cert-allowed-hostname", text, honored, "hosts, one of which a peer's certificate needs"},
    {"client-cert-allowed-hostname",
     text,
     honored,
     "hosts, one of which a client's certificate needs"},
    {"client-crl-file", text, honored, "revocation list for client certificates"},
    {"peer-crl-file", text, honored, "revocation list for peer certificates"},
    {"auto-tls", boolean, honored, "generate a certificate, which clients cannot verify"},
    {"peer-auto-tls", boolean, honored, "encrypt peer traffic without authenticating peers"},
    {"self-signed-cert-validity",
     integer,
     honored,
     "lifetime of generated certificates in years",
     "1"},
    {"cipher-suites", text, honored, "cipher suites for TLS 1.2"},
    {"tls-min-version", text, honored, "TLS1.2 or TLS1.3", "TLS1.2"},
    {"tls-max-version", text, honored, "TLS1.2 or TLS1.3", "TLS1.3"},
    {"auth-token",
     text,
     honored,
     "simple or jwt; only the option ttl of jwt has an effect",
     "simple"},
    {"bcrypt-cost", integer, honored, "cost of the hashes of new passwords, 4 to 14", "10"},
    {"auth-token-ttl",
     integer,
     honored,
     "seconds until an unused token expires; 0 means 12 hours",
     "0"},
    {"metrics", text, honored, "basic, or extensive to add gRPC histograms", "basic"},
    {"log-level", text, honored, "debug, info, warn, error, panic or fatal", "info"},
    {"log-format", text, honored, "json or console", "json"},

    {"discovery", text, refused, no_discovery},
    {"discovery-srv", text, refused, no_discovery},
    {"discovery-srv-name", text, refused, no_discovery},
    {"discovery-endpoints", text, refused, no_discovery},
    {"discovery-token", text, refused, no_discovery},
    {"proxy", text, refused, "graftd has no proxy mode; use a load balancer", "off"},
    {"wal-dir", text, refused, "the log is in the data directory; put --data-dir on that disk"},
    {"host-whitelist",
     text,
     refused,
     "graftd does not filter requests by their Host header; use TLS or a proxy",
     "*"},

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
    {"[experimental-]memory-mlock", boolean, ignored, own_storage},
    {"experimental-txn-mode-write-with-shared-buffer", boolean, ignored, own_storage},
    {"experimental-stop-grpc-service-on-defrag", boolean, ignored, own_storage},
    {"experimental-initial-corrupt-check", boolean, ignored, own_checks},
    {"[experimental-]corrupt-check-time", duration, ignored, own_checks},
    {"experimental-compact-hash-check-enabled", boolean, ignored, own_checks},
    {"[experimental-]compact-hash-check-time", duration, ignored, own_checks},
    {"feature-gates", text, ignored, not_tunable},
    {"pre-vote", boolean, ignored, not_tunable},
    {"initial-election-tick-advance", boolean, ignored, not_tunable},
    {"experimental-enable-lease-checkpoint", boolean, ignored, not_tunable},
    {"experimental-enable-lease-checkpoint-persist", boolean, ignored, not_tunable},
    {"unsafe-no-fsync", boolean, ignored, not_tunable},
    {"socket-reuse-port", boolean, ignored, not_tunable},
    {"socket-reuse-address", boolean, ignored, not_tunable},
    {"[experimental-]warning-apply-duration", duration, ignored, not_tunable},
    {"[experimental-]warning-unary-request-duration", duration, ignored, not_tunable},
    {"max-concurrent-streams", integer, ignored, own_connections},
    {"grpc-keepalive-min-time", duration, ignored, own_connections},
    {"grpc-keepalive-interval", duration, ignored, own_connections},
    {"grpc-keepalive-timeout", duration, ignored, own_connections},
    {"raft-read-timeout", duration, ignored, own_connections},
    {"raft-write-timeout", duration, ignored, own_connections},
    {"cors", text, ignored, "graftd rejects all requests from the pages of other sites"},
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
    {"enable-v2", boolean, ignored, only_v3},
    {"experimental-enable-v2v3", text, ignored, only_v3},
    {"v2-deprecation", text, ignored, only_v3},
    {"[experimental-]downgrade-check-time", duration, ignored, only_v3},
    {"next-cluster-version-compatible", boolean, ignored, only_v3},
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
  constexpr std::array<std::string_view, 3> titles = {"Honored", "Refused", "Ignored"};
  std::string help;
  std::optional<Handling> section;
  for (const Flag& flag : table::rows) {
    if (section != flag.handling) {
      section = flag.handling;
      help += fmt::format("\n{} flags:\n", titles.at(static_cast<std::size_t>(flag.handling)));
    }
    help += fmt::format("  --{}", flag.pattern);
    if (!flag.default_value.empty()) {
      help += fmt::format(" ({} {})",
                          flag.handling == Handling::refused ? "unless" : "default",
                          flag.default_value);
    }
    help += fmt::format("\n      {}\n", flag.help);
  }
  return help;
}

}  // namespace graftd::etcdmain
