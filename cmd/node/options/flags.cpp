#include "cmd/node/options/flags.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/node/options/limits.hpp"
#include "cmd/node/options/sizing.hpp"
#include "core/base/ensure.hpp"
#include "core/kv/quota/quota.hpp"
#include "core/text/ascii.hpp"
#include "net/encoding/url_userinfo.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

namespace graftd::node {
namespace {
namespace flag_table {

constexpr std::uint64_t gibibyte = std::uint64_t{1} << 30;

// ---- Fields ----

// A value that the operator has given for a setting.
struct Value {
  std::string name;  // The flag or variable, with which an error message begins.
  std::string text;  // Not empty.
  const cli::Environment& environment;
};

// The destination of a setting. The functions below bind one to a variable of the right type.
struct Field {
  std::string placeholder;                  // The value's name in the help; empty for a boolean.
  std::function<void(const Value&)> store;  // Throws cli::UsageError if the value is invalid.
  std::string default_text{};               // If not empty, the help adds it as the default.
  bool is_repeatable = false;
};

// `parse` takes the Value's name and text.
template <class Target, class Parse>
Field parsed(Target& target, const std::string& placeholder, Parse parse) {
  return {placeholder,
          [&target, parse](const Value& value) { target = parse(value.name, value.text); }};
}

Field boolean(bool& target) { return parsed(target, "", cli::parse_boolean_flag); }

Field timeout(Duration& target) { return parsed(target, "TIME", parse_timeout); }

Field text(std::string& target, const std::string& placeholder) {
  return {placeholder, [&target](const Value& value) { target = value.text; }};
}

Field path(std::string& target, const std::string& placeholder) {
  return {placeholder,
          [&target](const Value& value) { target = expand_home(value.text, value.environment); }};
}

Field repeatable(std::vector<std::string>& target, const std::string& placeholder) {
  return {.placeholder = placeholder,
          .store = [&target](const Value& value) { target.push_back(value.text); },
          .is_repeatable = true};
}

template <class Integer>
Field count(Integer& target,
            std::uint64_t min,
            std::uint64_t max,
            const std::string& placeholder = "N") {
  return {placeholder, [&target, min, max](const Value& value) {
            target = static_cast<Integer>(cli::parse_count(value.name, value.text, max, min));
          }};
}

template <class Integer>
Field size(Integer& target, std::uint64_t min, std::uint64_t max) {
  return {"SIZE", [&target, min, max](const Value& value) {
            target = cli::parse_size(value.name, value.text, max, min);
          }};
}

// A count whose help shows the current value of `target` as the default.
Field limit(std::uint64_t& target, std::uint64_t max) {
  return {"N", count(target, 1, max).store, std::to_string(target)};
}

// Like limit(), for a size whose default is a multiple of 1 KiB.
Field byte_limit(std::uint64_t& target, std::uint64_t max) {
  return {"SIZE",
          size(target, 1, max).store,
          target % (1U << 20) == 0 ? fmt::format("{}, {} MiB", target, target >> 20)
                                   : fmt::format("{}, {} KiB", target, target >> 10)};
}

// Space is freed only after the unsaved entries have been saved, so they must fit in the reserve.
Field disk_reserve(replica::Options& replica) {
  Field field = byte_limit(replica.disk_reserve, 1024 * gibibyte);
  field.store = [&replica, store = field.store](const Value& value) {
    store(value);
    if (replica.disk_reserve < replica::Options().disk_reserve) {
      const std::uint64_t backlog = std::max<std::uint64_t>(replica.disk_reserve / 4, 1 << 20);
      replica.unsaved_bytes_max = std::min(replica.unsaved_bytes_max, backlog);
      replica.snapshot_bytes_max = std::min(replica.snapshot_bytes_max, backlog / 8);
    }
  };
  return field;
}

// ---- Parsers of single settings ----

Duration parse_login_ttl(const std::string& name, const std::string& text) {
  const Duration ttl = cli::parse_duration_flag(name, to_lower(text));
  if (ttl < auth::login_ttl_min || ttl > auth::login_ttl_max) {
    throw cli::UsageError(fmt::format("{}: {} is not between 5s and 8760h", name, text));
  }
  return ttl;
}

auth::AccessRules parse_access_rules(const std::string& name, const std::string& text) {
  return cli::parse_choice<auth::AccessRules>(
      name, text, {{"graftd", {}}, {"etcd", auth::etcd_access_rules}});
}

std::string parse_vizor_url(const std::string& name, const std::string& text) {
  const std::string url = net::strip_userinfo(text);
  if (!(url.starts_with("http://") || url.starts_with("https://")) || url.ends_with("://")) {
    throw cli::UsageError(fmt::format(
        "{}: \"{}\" is not a valid URL; use a URL such as http://127.0.0.1:8090", name, url));
  }
  cli::parse_address_flag(name, url, 0);
  return text;
}

constexpr TraceChoice auto_trace{.level = event::TraceLevel::full, .is_automatic = true};

TraceChoice parse_trace(const std::string& name, const std::string& text) {
  using enum event::TraceLevel;
  return cli::parse_choice<TraceChoice>(
      name, text, {{"off", {summary}}, {"core", {core}}, {"full", {full}}, {"auto", auto_trace}});
}

logging::Level parse_log_level(const std::string& name, const std::string& text) {
  using enum logging::Level;
  return cli::parse_choice<logging::Level>(
      name,
      text,
      {{"trace", trace}, {"debug", debug}, {"info", info}, {"warn", warn}, {"error", error}});
}

logging::Format parse_log_format(const std::string& name, const std::string& text) {
  return cli::parse_choice<logging::Format>(
      name, text, {{"text", logging::Format::text}, {"json", logging::Format::json}});
}

void set_preset(const Value& value, replica::Options& replica) {
  if (!cli::parse_choice<bool>(
          value.name, value.text, {{"normal", false}, {"slow-motion", true}})) {
    return;
  }
  // Slow enough to follow by eye: elections start after 5 to 10 s, and a broken peer connection
  // delays one by up to 5 s.
  replica.election_timeout = std::chrono::seconds(5);
  replica.heartbeat_interval = std::chrono::milliseconds(1500);
  replica.broken_link_delay_max = std::chrono::seconds(5);
  replica.disk_stall_timeout = std::chrono::seconds(15);
  replica.trace = event::TraceLevel::full;
}

void set_auto_compaction(const Value& value, replica::Options& replica) {
  constexpr std::string_view revisions_suffix = "rev";
  const std::string text = to_lower(value.text);
  replica.history_retention = {};
  if (text.ends_with(revisions_suffix)) {
    const std::string count = text.substr(0, text.size() - revisions_suffix.size());
    replica.history_revisions = cli::parse_count(value.name, count, json_safe_limit);
  } else if (text != "off") {
    if (text.find_first_not_of("0123456789") != std::string::npos) {
      replica.history_retention = cli::parse_duration_flag(value.name, value.text);
    }
    if (replica.history_retention < std::chrono::seconds(1)) {
      throw cli::UsageError(
          fmt::format("{}: \"{}\" is not valid; use a time of at least 1s such as 15m, a number "
                      "of revisions such as 10000rev, or off",
                      value.name,
                      text));
    }
  }
}

// ---- The table ----

// The values of Row::etcd_name for a setting that etcd has no flag for.
constexpr const char* by_variable = "variable";  // `graftd etcd` reads GRAFTD_<FLAG>.
constexpr const char* node_only = "none";        // etcd's rules or URLs decide the matter.

// The Row::help of a tuning flag, which any release may change or remove. The help, the man page
// and completion omit it.
constexpr std::string_view unstable;

struct Row {
  std::string flag;  // The flag of `graftd node`, without its dash.
  Field field;
  std::string_view help;
  std::string etcd_name = by_variable;  // The flag that cmd/etcd translates to this setting.
  std::optional<Setting> id{};          // Present if other code refers to the setting.
  std::string node_name = "-" + flag;
  std::string variable = cli::env_var_for_flag(flag);
  std::string group{};  // The heading in --help-all.
};

std::vector<Row> general_rows(Flags& flags, Options& options) {
  replica::Options& replica = options.replica;
  return {
      {"data-dir",
       text(flags.data_dir, "DIR"),
       "the data directory; the DATA-DIR argument takes precedence",
       "--data-dir",
       Setting::data_dir},
      {"id",
       text(options.id.text, "NAME"),
       "name of this node, unique in its cluster and stored in the data directory",
       "--name",
       Setting::id},
      {"http-threads",
       count(options.http_threads, 0, 64),
       "threads that serve clients in addition to the main thread, 0 to 64; unless it is 0, one "
       "more serves the peers (default: a quarter of the cores, at most 4)",
       by_variable,
       Setting::http_threads},
      {"client-memory",
       size(options.client_memory_bytes, client_memory_min, 1024 * gibibyte),
       "memory for all client connections, requests, watches and unsent responses, which the "
       "store cannot use (default: a third of the usable memory, at most 1792MiB)",
       by_variable,
       Setting::client_memory},
      {"quota-bytes",
       size(flags.quota_bytes, 1 << 10, kv::quota_bytes_max),
       "limit keys, values and history to SIZE: compact old revisions first, then reject writes "
       "that add data; the smallest value among the members applies (default: 2GiB to 4GiB by "
       "memory, less on a small disk)",
       "--quota-backend-bytes",
       Setting::quota_bytes},
      {"strict-quota",
       boolean(options.policy.strict_quota),
       "use etcd's quota rules in the whole cluster: never compact to make room, and keep the "
       "NOSPACE alarm until it is disarmed",
       node_only},
      {"auto-compaction",
       {"TIME|Nrev|off", [&](const Value& value) { set_auto_compaction(value, replica); }},
       "compact history that is older than TIME, or more than N revisions old (10000rev), or only "
       "when the quota requires it (default 15m)",
       "--auto-compaction-retention"},
      {"auto-compaction-interval",
       timeout(replica.compaction_interval),
       "apply -auto-compaction only once per TIME (default: continuously)"},
      {"watch-progress-interval",
       timeout(options.watch_progress_interval),
       "time between progress notifications for idle etcd watches that request them (default 10s)",
       "--watch-progress-notify-interval"},
      {"etcd-txn-ops-max",
       count(flags.etcd_txn_ops_max, 1, etcd_txn_ops_ceiling),
       "maximum comparisons, or operations per branch, of a transaction in the etcd API (default "
       "128)",
       "--max-txn-ops"},
  };
}

std::vector<Row> address_rows(Flags& flags, Options& options) {
  return {
      {"haddr",
       text(flags.addresses.haddr, "HOST:PORT"),
       "client address, for HTTP and gRPC (default 127.0.0.1:11000; with -certs or -insecure, port "
       "11000 on all interfaces)",
       "--advertise-client-urls",
       Setting::haddr},
      {"raddr",
       text(flags.addresses.raddr, "HOST:PORT"),
       "peer address to advertise for Raft traffic (default 127.0.0.1:12000; with -certs or "
       "-insecure, port 12000 on a new node's name in -peers, on the local IPv4 address used to "
       "reach -join, or else on the first "
       "local IPv4 address)",
       "--initial-advertise-peer-urls",
       Setting::raddr},
      {"listen-client",
       text(flags.addresses.listen_client, "ADDRESS,..."),
       "accept clients on these addresses, and only advertise -haddr; each is HOST:PORT, or "
       "http://HOST:PORT or unix://PATH for no TLS",
       "--listen-client-urls"},
      {"listen-peer",
       text(flags.addresses.listen_peer, "HOST:PORT,..."),
       "accept peers on these addresses, and only advertise -raddr",
       "--listen-peer-urls"},
      {"listen-metrics",
       text(flags.addresses.listen_metrics, "ADDRESS,..."),
       "also serve /metrics, /health, /livez and /readyz on these addresses, without "
       "authentication; only an https:// address uses TLS",
       "--listen-metrics-urls"},
      {"join",
       text(flags.join, "HOST:PORT,..."),
       "join the cluster of the members at these client addresses (default: bootstrap a new "
       "cluster)",
       "--initial-cluster",
       Setting::join},
      {"peers",
       text(flags.peers, "HOST:PORT,..."),
       "client addresses of all initial members, including this one, identical on every node; a "
       "new cluster needs all of them",
       "--initial-cluster",
       Setting::peers},
      {"join-timeout",
       timeout(options.join_timeout),
       "how long to keep trying to join a cluster (default 20s)",
       by_variable,
       Setting::join_timeout},
      {"learner",
       boolean(options.learner),
       "with -join: join as a learner and remain one until promoted manually",
       node_only},
  };
}

std::vector<Row> certificate_rows(Flags& flags, Options& options) {
  return {
      {"certs",
       path(options.certs_directory, "DIR"),
       "enable TLS on both ports, using this node's directory from `graftd cert new`; with "
       "-insecure, also allow plaintext connections in both directions",
       node_only,
       Setting::certs},
      {"cert-file",
       path(flags.tls.cert_file, "FILE"),
       "instead of -certs: the certificate of the client port, from any CA",
       "--cert-file",
       Setting::cert_file},
      {"key-file",
       path(flags.tls.key_file, "FILE"),
       "the private key of -cert-file",
       "--key-file",
       Setting::key_file},
      {"trusted-ca-file",
       path(flags.tls.trusted_ca_file, "FILE"),
       "require every client to present a certificate from these CAs",
       "--trusted-ca-file",
       Setting::trusted_ca_file},
      {"peer-cert-file",
       path(flags.tls.peer_cert_file, "FILE"),
       "instead of -certs: the certificate for peer connections, from any CA",
       "--peer-cert-file",
       Setting::peer_cert_file},
      {"peer-key-file",
       path(flags.tls.peer_key_file, "FILE"),
       "the private key of -peer-cert-file",
       "--peer-key-file",
       Setting::peer_key_file},
      {"peer-trusted-ca-file",
       path(flags.tls.peer_trusted_ca_file, "FILE"),
       "accept as a peer the holder of any certificate from these CAs that is valid for its "
       "address",
       "--peer-trusted-ca-file",
       Setting::peer_trusted_ca_file},
      {"peer-client-cert-file",
       path(flags.tls.peer_client_cert_file, "FILE"),
       "the certificate for outgoing peer connections (default: -peer-cert-file)",
       "--peer-client-cert-file",
       Setting::peer_client_cert_file},
      {"peer-client-key-file",
       path(flags.tls.peer_client_key_file, "FILE"),
       "the private key of -peer-client-cert-file",
       "--peer-client-key-file",
       Setting::peer_client_key_file},
      {"peer-cert-allowed-cn",
       text(flags.tls.peer_cert_allowed_cn, "NAME,..."),
       "accept only peers whose certificate has one of these common names",
       "--peer-cert-allowed-cn",
       Setting::peer_cert_allowed_cn},
      {"peer-cert-allowed-hostname",
       text(flags.tls.peer_cert_allowed_hostname, "HOST,..."),
       "accept only peers whose certificate is valid for one of these hosts",
       "--peer-cert-allowed-hostname",
       Setting::peer_cert_allowed_hostname},
  };
}

std::vector<Row> tls_rows(Flags& flags, Options& /*options*/) {
  return {
      {"client-cert-allowed-hostname",
       text(flags.tls.client_cert_allowed_hostname, "HOST,..."),
       "accept only client certificates that are valid for one of these hosts",
       "--client-cert-allowed-hostname",
       Setting::client_cert_allowed_hostname},
      {"client-crl-file",
       path(flags.tls.client_crl_file, "FILE"),
       "reject the client certificates in this revocation list",
       "--client-crl-file",
       Setting::client_crl_file},
      {"peer-crl-file",
       path(flags.tls.peer_crl_file, "FILE"),
       "reject the peer certificates in this revocation list",
       "--peer-crl-file",
       Setting::peer_crl_file},
      {"auto-tls",
       boolean(flags.tls.auto_tls),
       "without -cert-file: encrypt client traffic with a generated certificate, which clients "
       "cannot verify",
       "--auto-tls",
       Setting::auto_tls},
      {"peer-auto-tls",
       boolean(flags.tls.peer_auto_tls),
       "without -peer-cert-file: encrypt peer traffic with a generated certificate, and do not "
       "authenticate peers",
       "--peer-auto-tls",
       Setting::peer_auto_tls},
      {"peer-skip-client-san-verification",
       boolean(flags.tls.peer_skip_client_san_verification),
       "with -peer-cert-file: accept peers from addresses that their certificates do not name, as "
       "behind NAT",
       "--peer-skip-client-san-verification"},
      {"self-signed-cert-validity",
       count(flags.tls.self_signed_cert_validity, 1, validity_years_max, "YEARS"),
       "the lifetime of the certificates of -auto-tls and -peer-auto-tls (default 1)",
       "--self-signed-cert-validity",
       Setting::self_signed_cert_validity},
      {"tls-min-version",
       text(flags.tls.tls_min_version, "TLS1.2|TLS1.3"),
       "the oldest TLS version to use; with -certs, peers always use TLS1.3 (default TLS1.2)",
       "--tls-min-version",
       Setting::tls_min_version},
      {"tls-max-version",
       text(flags.tls.tls_max_version, "TLS1.2|TLS1.3"),
       "the newest TLS version to use (default TLS1.3)",
       "--tls-max-version",
       Setting::tls_max_version},
      {"cipher-suites",
       text(flags.tls.cipher_suites, "NAME,..."),
       "the IANA names of the cipher suites for TLS 1.2 (default: ECDHE with AES-GCM or ChaCha20)",
       "--cipher-suites",
       Setting::cipher_suites},
  };
}

std::vector<Row> timing_rows(Flags& /*flags*/, Options& options) {
  replica::Options& replica = options.replica;
  return {
      {"preset",
       {"normal|slow-motion", [&](const Value& value) { set_preset(value, replica); }},
       "normal, or slow-motion for teaching: elections after up to 10 s, and -trace full"},
      {"election-timeout",
       timeout(replica.election_timeout),
       "start an election after a random time between TIME and twice TIME without a leader "
       "(default 500ms)",
       "--election-timeout",
       Setting::election_timeout},
      {"heartbeat",
       timeout(replica.heartbeat_interval),
       "interval between the leader's heartbeats (default 100ms)",
       "--heartbeat-interval",
       Setting::heartbeat},
      {"remove-unreachable-after",
       timeout(replica.remove_unreachable_after),
       "remove a voter that has been unreachable for TIME, if the other voters form a quorum "
       "without it (default: never)"},
      {"disk-stall-timeout",
       timeout(replica.disk_stall_timeout),
       "step down as leader if a disk write takes longer than TIME and a quorum of the other "
       "members is faster (default 1.5s)"},
      {"snapshot-interval",
       timeout(replica.snapshot_interval),
       "how often to check whether -snapshot-threshold has been reached (default 2m)",
       by_variable,
       Setting::snapshot_interval},
  };
}

std::vector<Row> logging_rows(Flags& flags, Options& options) {
  return {
      {"log-level",
       parsed(options.log_level, "trace|debug|info|warn|error", parse_log_level),
       "minimum level of the log on standard error: trace, debug, info, warn or error (default "
       "info)",
       "--log-level"},
      {"log-format",
       parsed(options.log_format, "text|json", parse_log_format),
       "text, or json for one object per line with one key per field (default text)",
       "--log-format"},
      {"slow-request",
       timeout(options.activity.slow_request),
       "log requests that take this long (default 300ms)",
       "--warning-unary-request-duration"},
      {"slow-apply",
       timeout(options.activity.slow_apply),
       "log requests that wait this long for the state machine (default 100ms)",
       "--warning-apply-duration"},
      {"access-log",
       boolean(options.access_log),
       "log every request, without its values",
       by_variable},
      {"grpc-histograms",
       boolean(options.grpc_histograms),
       "add the latency of each gRPC method to /metrics",
       "--metrics"},
      {"vizor",
       parsed(options.vizor_url, "URL", parse_vizor_url),
       "send events to vizor (the web UI) at http://host:8090 or https://NAME:TOKEN@host:8090",
       by_variable,
       Setting::vizor},
      {"events",
       text(options.events_file, "FILE"),
       "write events to FILE, or to standard output if FILE is -; SIGHUP reopens the file "
       "(default: no events are written)",
       by_variable,
       Setting::events},
      {"trace",
       parsed(flags.trace, "off|core|full|auto", parse_trace),
       "which events go to -events and -vizor: full adds every Raft message, keys and values to "
       "core; auto is full without idle heartbeats, or core if the node has certificates or users "
       "(default core; auto for raftnode)",
       by_variable,
       Setting::trace},
      {"chaos",
       boolean(options.chaos),
       "accept fault injection over HTTP from `graftd chaos`",
       by_variable,
       Setting::chaos},
  };
}

std::vector<Row> access_rows(Flags& /*flags*/, Options& options) {
  return {
      {"insecure",
       boolean(options.insecure),
       "accept remote connections without TLS; for trusted networks only",
       node_only},
      {"login-ttl",
       parsed(options.login_ttl, "TIME", parse_login_ttl),
       "expire a login token that is not used for TIME (default 12h)",
       "--auth-token-ttl"},
      {"bcrypt-cost",
       count(options.bcrypt_cost, bcrypt_cost_min, bcrypt_cost_max),
       "the cost of the hashes of new passwords, from 4 to 14 (default 10)",
       "--bcrypt-cost"},
      {"access-rules",
       parsed(options.policy.access, "graftd|etcd", parse_access_rules),
       "graftd, or etcd: every client that can connect has full access until `etcdctl auth "
       "enable`, which works without TLS (default graftd)",
       node_only},
      {"host",
       repeatable(options.allowed_hosts, "NAME"),
       "allow browsers to reach this node by this DNS name; IP addresses and names without a dot "
       "are always allowed (repeatable)",
       by_variable,
       Setting::host},
      {"client-cert-auth",
       boolean(options.client_cert_auth),
       "reject TLS handshakes without a client certificate, including those of health probes and "
       "clients that use a token, and take the user from its common name",
       "--client-cert-auth",
       Setting::client_cert_auth},
  };
}

std::vector<Row> recovery_rows(Flags& /*flags*/, Options& options) {
  return {
      {"moved-from",
       parsed(options.moved_from,
              "HOST:PORT",
              [](const std::string& name, const std::string& text) {
                return to_string(cli::parse_address_flag(name, text, 0));
              }),
       "state that this member has moved from this registered peer address to the one that it "
       "advertises, and is no copy",
       by_variable,
       Setting::moved_from},
      {"abandon-members",
       {"ID,...",
        [&](const Value& value) { options.abandoned_members = cli::split_list(value.text); }},
       "let the conversion of etcd's data go on without these members, which are lost or have "
       "diverged",
       by_variable,
       Setting::abandon_members},
      {"force-new-cluster",
       boolean(options.force_new_cluster),
       "after a permanent loss of quorum, start a new single-node cluster from DATA-DIR; writes "
       "that only the other nodes had are lost",
       "--force-new-cluster",
       Setting::force_new_cluster},
      {"confirm-force",
       text(options.confirm_force.text, "ID"),
       "if DATA-DIR belongs to the cluster with this ID, force a new cluster, even where "
       "-force-new-cluster would be ignored or refused",
       by_variable,
       Setting::confirm_force},
      {"bump-revision",
       {"N",
        [&](const Value& value) {
          options.bump_revision = parse_revision_bump(value.name, value.text);
        }},
       "with -force-new-cluster: advance the revision by at least N (default: derived from the "
       "clock)",
       by_variable,
       Setting::bump_revision},
  };
}

std::vector<Row> limit_rows(Flags& /*flags*/, Options& options) {
  replica::Options& replica = options.replica;
  return {
      {"request-bytes-max",
       byte_limit(replica.request_bytes_max, replica::request_bytes_ceiling),
       "maximum size of a write in the etcd API, and of a key with its value in the HTTP API",
       "--max-request-bytes",
       Setting::request_bytes_max},
      {"nested-ops-max",
       limit(replica.nested_ops_max, replica.limit_settings.nested_ops_max.ceiling),
       "maximum comparisons plus operations in all transactions that are nested in one",
       by_variable,
       Setting::nested_ops_max},
      {"txn-ops-max",
       limit(replica.txn_ops_max, replica.limit_settings.txn_ops_max.ceiling),
       "maximum key-value pairs per write, or comparisons plus operations per transaction",
       by_variable,
       Setting::txn_ops_max},
      {"requests-max",
       limit(replica.pending_requests_max, 1'000'000),
       "reject requests with 429 busy when N client requests are pending"},
      {"pending-bytes-max",
       byte_limit(replica.pending_bytes_max, 16 * gibibyte),
       "reject requests with 429 busy when pending client requests reach this size"},
      {"sessions-max",
       limit(replica.sessions_max, 16'384),
       "maximum client sessions; beyond N, the least recently used session is evicted"},
      {"snapshot-threshold",
       limit(replica.snapshot_threshold, 1'000'000'000),
       "take a snapshot at the next -snapshot-interval once N entries have been applied since the "
       "last one",
       by_variable,
       Setting::snapshot_threshold},
      {"trailing-logs",
       limit(replica.trailing_logs, 1'000'000'000),
       "log entries to keep after a snapshot, for lagging followers",
       by_variable,
       Setting::trailing_logs},
      {"disk-reserve",
       disk_reserve(replica),
       "reject writes when free disk space falls below this size plus the room to delete all keys",
       by_variable,
       Setting::disk_reserve},
      {"append-entries-max", limit(replica.append_entries_max, 100'000), unstable},
      {"append-bytes-max", byte_limit(replica.append_bytes_max, gibibyte), unstable},
      {"inflight-messages-max", limit(replica.inflight_messages_max, 100'000), unstable},
      {"inflight-bytes-max", byte_limit(replica.inflight_bytes_max, 16 * gibibyte), unstable},
      {"uncommitted-bytes-max", byte_limit(replica.uncommitted_bytes_max, 16 * gibibyte), unstable},
      {"snapshot-bytes-max", byte_limit(replica.snapshot_bytes_max, 16 * gibibyte), unstable},
      {"trailing-bytes-max", byte_limit(replica.trailing_bytes_max, 16 * gibibyte), unstable},
      {"unsaved-bytes-max", byte_limit(replica.unsaved_bytes_max, 64 * gibibyte), unstable},
      {"snapshot-part-bytes-max", byte_limit(replica.snapshot_chunk_bytes_max, 16 << 20), unstable},
      {"read-slice-work", limit(replica.read_slice_work, 1'000'000), unstable},
      {"apply-slice-work", limit(replica.apply_slice_work, 1'000'000), unstable},
      {"promote-lag-max", limit(replica.promote_lag_max, 1'000'000), unstable},
  };
}

// Returns all settings, bound to `flags` and `options`. They are listed and stored in this order,
// so -preset precedes the settings that override it.
std::vector<Row> make_table(Flags& flags, Options& options) {
  std::vector<Row> table;
  const auto add_group = [&](const char* title, std::vector<Row> rows) {
    for (Row& row : rows) {
      row.group = title;
      table.push_back(std::move(row));
    }
  };
  add_group("Node and store", general_rows(flags, options));
  add_group("Addresses and membership", address_rows(flags, options));
  add_group("Access control", access_rows(flags, options));
  add_group("TLS certificates", certificate_rows(flags, options));
  add_group("Other TLS settings", tls_rows(flags, options));
  add_group("Timing", timing_rows(flags, options));
  add_group("Logs, events and testing", logging_rows(flags, options));
  add_group("Disaster recovery", recovery_rows(flags, options));
  add_group("Limits", limit_rows(flags, options));
  return table;
}

// Returns the table for its names and help. Nothing is stored in its fields.
const std::vector<Row>& default_table() {
  static Flags flags;
  static Options options;
  static const std::vector<Row> table = make_table(flags, options);
  return table;
}

const Row& row_of(Setting setting, const std::vector<Row>& table = default_table()) {
  const auto row = std::ranges::find(table, setting, &Row::id);
  ensure(row != table.end(), "every Setting has a row");
  return *row;
}

// ---- Reading values ----

// Returns the values that the operator has given for a row.
using Source = std::function<std::vector<Value>(const Row&)>;

// An environment variable of the original Go demo.
struct LegacyVariable {
  Setting setting;
  const char* name;
  const char* unit;  // The unit of a bare number.
};

// COMMIT_TIMEOUT is ignored, because followers learn of a commit with the next message, which
// graftd does not delay.
constexpr LegacyVariable legacy_variables[] = {
    {Setting::election_timeout, "ELECTION_TIMEOUT", "ms"},
    {Setting::heartbeat, "HEARTBEAT_TIMEOUT", "ms"},
    {Setting::snapshot_interval, "SNAPSHOT_INTERVAL", "s"},
    {Setting::snapshot_threshold, "SNAPSHOT_THRESHOLD", ""},
    {Setting::trailing_logs, "TRAILING_LOGS", ""},
};

std::vector<Value> legacy_values(const Row& row, const cli::Environment& environment) {
  const auto* legacy = std::ranges::find(legacy_variables, row.id, &LegacyVariable::setting);
  const std::string text =
      legacy == std::end(legacy_variables) ? "" : environment(legacy->name).value_or("");
  if (text.empty()) {
    return {};
  }
  const bool is_number = text.find_first_not_of("0123456789") == std::string::npos;
  return {{legacy->name, is_number ? text + legacy->unit : text, environment}};
}

TraceChoice default_trace(const Options& options) {
  const bool is_set_by_preset = options.replica.trace == event::TraceLevel::full;
  if (options.policy.defaults_to_auto_trace && !is_set_by_preset) {
    return auto_trace;
  }
  return {options.replica.trace};
}

void set_trace(const Flags& flags, Options& options) {
  if (!options.vizor_url.empty() || !options.events_file.empty()) {
    const TraceChoice trace = flags.trace.value_or(default_trace(options));
    options.replica.trace = trace.level;
    options.replica.is_trace_automatic = trace.is_automatic;
    return;
  }
  options.replica.trace = event::TraceLevel::summary;
  if (flags.trace && flags.trace->level > event::TraceLevel::summary) {
    options.warnings.push_back(
        fmt::format("{} has no effect without a destination for events: set {} to a URL such as "
                    "http://host:8090, or {} to a file or -",
                    options.name_of(Setting::trace),
                    options.name_of(Setting::vizor),
                    options.name_of(Setting::events)));
  }
}

Flags read_settings(const Source& source, Options& options) {
  Flags flags;
  const std::vector<Row> table = make_table(flags, options);
  const auto store = [&](const Row& row) { std::ranges::for_each(source(row), row.field.store); };
  // The number of threads determines the usable memory, and its division the defaults of the sizes.
  options.http_threads = http_threads_default();
  store(row_of(Setting::http_threads, table));
  options.hash_threads = std::max<std::size_t>(usable_cores() / 2, 1);
  options.memory_limit = find_memory_limit(options.http_threads + options.hash_threads);
  options.client_memory_bytes = default_client_memory(options.memory_limit);
  store(row_of(Setting::client_memory, table));
  check_client_memory(options);
  scale_defaults_to_memory(options);
  std::ranges::for_each(table, store);
  replica::LimitSettings& limits = options.replica.limit_settings;
  limits.request_bytes_max.name = options.name_of(Setting::request_bytes_max);
  limits.txn_ops_max.name = options.name_of(Setting::txn_ops_max);
  limits.nested_ops_max.name = options.name_of(Setting::nested_ops_max);
  set_trace(flags, options);
  if (options.bump_revision != 0 && !options.force_new_cluster) {
    throw cli::UsageError(fmt::format("{} has no effect without {}; remove it",
                                      options.name_of(Setting::bump_revision),
                                      options.name_of(Setting::force_new_cluster)));
  }
  return flags;
}

}  // namespace flag_table

cli::Flag& declare_flag(cli::Command& command,
                        const flag_table::Row& row,
                        const std::string& help) {
  if (row.field.placeholder.empty()) {
    return command.flag(row.flag, command.make_state<bool>(), help);
  }
  if (row.field.is_repeatable) {
    return command.option(row.flag, command.make_state<std::vector<std::string>>(), help);
  }
  return command.option(row.flag, command.make_state<std::string>(), help);
}

}  // namespace

const std::string& Options::name_of(Setting setting) const {
  const flag_table::Row& row = flag_table::row_of(setting);
  if (!policy.uses_etcd_flags || row.etcd_name == flag_table::node_only) {
    return row.node_name;
  }
  return row.etcd_name == flag_table::by_variable ? row.variable : row.etcd_name;
}

bool Options::can_set(Setting setting) const {
  return !policy.uses_etcd_flags || flag_table::row_of(setting).etcd_name != flag_table::node_only;
}

// CLI11 only collects the text, which read_flags() converts once the defaults are known.
void declare_flags(cli::Command& command) {
  for (const flag_table::Row& row : flag_table::default_table()) {
    const flag_table::Field& field = row.field;
    std::string help(row.help);
    if (!field.default_text.empty()) {
      help += fmt::format(" (default {})", field.default_text);
    }
    cli::Flag& flag = declare_flag(command, row, help);
    flag.placeholder(field.placeholder).set_group(row.group);
    if (row.help == flag_table::unstable) {
      flag.hide();
    }
  }
}

Flags read_flags(const cli::Invocation& invocation, Options& options) {
  const auto source = [&](const flag_table::Row& row) {
    std::vector<flag_table::Value> values;
    for (const std::string& text : invocation.command.find_flag(row.flag)->values()) {
      if (!text.empty()) {
        values.push_back({row.node_name, text, invocation.environment});
      }
    }
    return values.empty() ? flag_table::legacy_values(row, invocation.environment) : values;
  };
  return flag_table::read_settings(source, options);
}

void resolve_automatic_trace(Options& options) {
  if (options.replica.is_trace_automatic &&
      (options.client_uses_tls() || options.peers_use_tls())) {
    options.replica.trace = event::TraceLevel::core;
  }
}

void read_variables(const cli::Environment& environment, Options& options) {
  const auto source = [&](const flag_table::Row& row) -> std::vector<flag_table::Value> {
    const std::string text = environment(row.variable).value_or("");
    if (row.etcd_name != flag_table::by_variable || !cli::is_flag_value(text)) {
      return {};
    }
    return {{row.variable, text, environment}};
  };
  flag_table::read_settings(source, options);
}

}  // namespace graftd::node
