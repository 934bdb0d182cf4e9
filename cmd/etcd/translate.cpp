#include "cmd/etcd/translate.hpp"

#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/options/addresses.hpp"
#include "cmd/node/options/certificates.hpp"
#include "cmd/node/options/flags.hpp"
#include "cmd/node/options/limits.hpp"
#include "cmd/node/options/sizing.hpp"
#include "core/kv/quota/quota.hpp"
#include "core/text/ascii.hpp"
#include "net/auth/access_rules.hpp"
#include "net/tls/files.hpp"
#include "store/data_directory.hpp"
#include "store/etcd/raft_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <sys/socket.h>

namespace graftd::etcdmain {
namespace {

using namespace std::chrono_literals;
using Listeners = std::vector<net::ListenAddress>;
using UrlsField = Urls FlagValues::*;

std::string data_directory_of(const Settings& settings) {
  return settings.has(&Settings::data_dir) ? settings.data_dir : settings.name + ".etcd";
}

// A start of etcd that fails leaves a database, but no log.
bool has_data(const Settings& settings) {
  const std::string member = store::member_directory(data_directory_of(settings));
  return node::has_store_files(member) ||
         store::etcd::has_wal(settings.wal_dir.empty() ? member + "/wal" : settings.wal_dir);
}

bool is_ignored(const Flag& flag, const std::string& value, const Settings& settings) {
  if (flag.handling == Handling::refused_at_first_start) {
    return value == flag.default_value ||
           node::has_store_files(store::member_directory(data_directory_of(settings)));
  }
  return flag.handling == Handling::ignored ||
         (flag.handling == Handling::refused_without_data && has_data(settings));
}

void set_identity(const Settings& settings, node::Options& options) {
  options.id = {settings.name};
  node::validate_etcd_name("--name", options.id.text);
  options.data_directory = data_directory_of(settings);
  options.etcd_wal_directory = settings.wal_dir;
  options.etcd_serves_v2 = settings.enable_v2;
  if (!settings.wal_dir.empty()) {
    options.warnings.emplace_back(
        "--wal-dir: graftd only reads etcd's log there, and keeps its own in the data directory; "
        "delete " +
        settings.wal_dir + " before you restore a snapshot for etcd");
  }
  if (settings.enable_v2) {
    options.warnings.emplace_back("--enable-v2: graftd serves only the v3 API");
  }
}

// Appends the URLs in `field` to `listeners`, except those that are already there.
void add_listeners(const Settings& settings, UrlsField field, Listeners& listeners) {
  const std::string name = flag_of(field).name();
  for (const std::string& url : settings.*field) {
    net::ListenAddress listen = parse_url(name, url);
    listen.flag = "--" + name;
    listen.http1_only = field == &Settings::listen_client_http_urls;
    listen.grpc_only =
        field == &Settings::listen_client_urls && !settings.listen_client_http_urls.empty();
    std::string& host = listen.address.host;
    if (host == "localhost") {
      host = "127.0.0.1";
    } else if (host == "0.0.0.0") {
      host = net::all_interfaces;  // In Go, either wildcard accepts both protocols.
    } else if (listen.path.empty() && !cli::is_ip_address(host)) {
      throw cli::UsageError(fmt::format(
          "--{}: expected IP in URL for binding ({}); use 0.0.0.0 for all interfaces", name, url));
    }
    const auto same = std::ranges::find(
        listeners, net::format_listen_address(listen), net::format_listen_address);
    if (same == listeners.end() || url.ends_with(":0")) {
      listeners.push_back(listen);
    } else if (*same != listen) {
      throw cli::UsageError(fmt::format(
          "--{}: {} is also listed for another protocol; use two different ports", name, url));
    }
  }
}

// Returns the URLs in `field`. Like etcd, replaces the default with an address of this
// machine if the member listens on all interfaces.
Urls advertised_urls(const Settings& settings, UrlsField field, UrlsField listen_field) {
  const net::ListenAddress listen = parse_url("", (settings.*listen_field).front());
  if (!settings.has(field) && listen.address.host == "0.0.0.0" && listen.address.port != 0) {
    if (const std::vector<std::string> hosts = cli::reachable_addresses(); !hosts.empty()) {
      return {(listen.plaintext ? "http://" : "https://") +
              to_string(HostPort{hosts.front(), listen.address.port})};
    }
  }
  return settings.*field;
}

void set_urls(const Settings& settings, node::Options& options) {
  options.loopback_only = false;
  options.http_listen.clear();
  add_listeners(settings, &Settings::listen_client_urls, options.http_listen);
  add_listeners(settings, &Settings::listen_client_http_urls, options.http_listen);
  add_listeners(settings, &Settings::listen_peer_urls, options.raft_listen);
  add_listeners(settings, &Settings::listen_metrics_urls, options.metrics_listen);
  options.peer_urls = advertised_urls(
      settings, &Settings::initial_advertise_peer_urls, &Settings::listen_peer_urls);
  // No peer can dial port 0, and the member list cannot store it.
  if (options.peer_urls.front().ends_with(":0") && !settings.has(&Settings::initial_cluster)) {
    options.peer_urls = Settings().initial_advertise_peer_urls;
  }
  options.client_urls =
      advertised_urls(settings, &Settings::advertise_client_urls, &Settings::listen_client_urls);
  options.raft_advertised = parse_url("", options.peer_urls.front()).address;
  options.http_advertised = {"localhost", 2379};  // Remains if all client URLs are Unix sockets.
  for (const std::string& url : options.client_urls) {
    if (const HostPort address = parse_url("", url).address; address.port != 0) {
      options.http_advertised = address;
      break;
    }
  }
}

void set_cluster(const Settings& settings, node::Options& options) {
  for (const std::string& member : cli::split_list(settings.initial_cluster)) {
    const std::size_t equals = member.find('=');
    if (equals == std::string::npos) {
      throw cli::UsageError(fmt::format(
          "--initial-cluster: \"{}\" is not of the form NAME=http://HOST:PORT", member));
    }
    const NodeId name{member.substr(0, equals)};
    node::validate_etcd_name("--initial-cluster", name.text);
    std::vector<std::string>& urls = options.initial_cluster[name];
    parse_url("--initial-cluster", urls.emplace_back(member.substr(equals + 1)));
    std::ranges::sort(urls);
  }
  // etcd treats its default value in the same way, and sample files spell that value out.
  if (options.initial_cluster.empty() ||
      settings.initial_cluster == "default=http://localhost:2380") {
    options.initial_cluster = {{options.id, options.peer_urls}};
  }
  options.cluster_token = settings.initial_cluster_token;
  options.may_create_cluster = cli::parse_choice<bool>("--initial-cluster-state",
                                                       settings.initial_cluster_state,
                                                       {{"new", true}, {"existing", false}});
  options.join_timeout = std::chrono::seconds(8);  // The supervisor then restarts the member.
  options.force_new_cluster = settings.force_new_cluster;
  options.replica.strict_reconfig_check = settings.strict_reconfig_check;
  options.replica.learners_max =
      static_cast<std::uint64_t>(std::max<std::int64_t>(settings.max_learners, 0));
}

// A node uses TLS either with all of its peers or with none.
void require_one_peer_scheme(const Settings& settings, const node::Options& options) {
  std::vector<std::string> urls = settings.listen_peer_urls;
  if (settings.has(&Settings::initial_advertise_peer_urls) ||
      settings.has(&Settings::initial_cluster)) {
    for (const auto& [name, member_urls] : options.initial_cluster) {
      urls.insert(urls.end(), member_urls.begin(), member_urls.end());
    }
    urls.insert(urls.end(), options.peer_urls.begin(), options.peer_urls.end());
  }
  const char* scheme = options.raft_listen.front().plaintext ? "http://" : "https://";
  for (const std::string& url : urls) {
    if (!url.starts_with(scheme)) {
      throw cli::UsageError(fmt::format(
          "the peer URL {} does not begin with {}; --listen-peer-urls, "
          "--initial-advertise-peer-urls and --initial-cluster must all use http, or all https",
          url,
          scheme));
    }
  }
}

// Checks the `files` of the flags that begin with `prefix`, and clears them if no URL needs them.
void match_files_to_urls(const std::string& prefix,
                         bool requires_certificates,
                         bool has_tls_url,
                         tls::Files& files,
                         std::vector<std::string>& warnings) {
  if (has_tls_url) {
    if (files.empty()) {
      throw cli::UsageError(fmt::format(
          "an https URL requires --{0}cert-file and --{0}key-file, or --{0}auto-tls", prefix));
    }
    if (requires_certificates && files.ca.empty()) {
      throw cli::UsageError(fmt::format(
          "--{0}client-cert-auth has no CA to verify certificates with; give --{0}trusted-ca-file",
          prefix));
    }
    return;
  }
  if (requires_certificates || !files.crl.empty() || !files.allowed_hosts.empty() ||
      !files.allowed_common_names.empty()) {
    throw cli::UsageError(
        fmt::format("--{}client-cert-auth, allowed names and revocation lists would have no effect "
                    "on http URLs; listen on https, or remove these flags",
                    prefix));
  }
  if (!files.empty()) {
    warnings.push_back(
        fmt::format("--{0}auto-tls, --{0}cert-file, --{0}key-file and --{0}trusted-ca-file have no "
                    "effect on http URLs; listen on https to use them",
                    prefix));
  }
  files = {};
}

bool any_uses_tls(const Listeners& listeners) {
  return !std::ranges::all_of(listeners, &net::ListenAddress::plaintext);
}

// The Bitnami chart asks for JWT by default. Clients treat tokens as opaque, so graftd's own serve.
void set_tokens(const Settings& settings, node::Options& options) {
  const std::vector<std::string> items = cli::split_list(settings.auth_token);
  if (items.empty() || (items.front() != "simple" && items.front() != "jwt")) {
    throw cli::UsageError(
        "--auth-token must begin with simple or jwt; with either, users can log in with a "
        "password");
  }
  if (items.front() == "jwt") {
    const auto option = [&](std::string_view prefix) {
      const auto found =
          std::ranges::find_if(items, [&](auto& item) { return item.starts_with(prefix); });
      return found != items.end() ? found->substr(prefix.size()) : "";
    };
    if (option("priv-key=").empty() && !option("pub-key=").empty()) {
      throw cli::UsageError(
          "--auth-token has no priv-key, so another service signs the clients' JWTs, which graftd "
          "does not accept; on etcd, give each client and an administrator a user with a password "
          "or a certificate, and then set --auth-token=simple");
    }
    options.etcd_accepts_jwts = true;
    const std::string ttl = option("ttl=");
    options.login_ttl = ttl.empty() ? 5min : parse_go_duration("--auth-token", ttl);
    options.warnings.emplace_back(
        "--auth-token: graftd issues its own tokens and accepts no JWTs, and counts the ttl from a "
        "token's last use");
  } else if (const std::chrono::seconds ttl{settings.auth_token_ttl}; ttl > 0s) {
    options.login_ttl = std::min<std::chrono::seconds>(ttl, auth::login_ttl_max);
  }
  options.login_ttl =
      std::clamp<Duration>(options.login_ttl, auth::login_ttl_min, auth::login_ttl_max);
}

// Like etcd, accepts any value.
void set_bcrypt_cost(const Settings& settings, node::Options& options) {
  const std::int64_t cost = settings.bcrypt_cost;
  options.bcrypt_cost = cost < bcrypt_cost_min
                            ? bcrypt_cost_default
                            : static_cast<int>(std::min<std::int64_t>(cost, bcrypt_cost_max));
  if (options.bcrypt_cost != cost) {
    options.warnings.push_back(fmt::format("--bcrypt-cost is not between {} and {}; using {}",
                                           bcrypt_cost_min,
                                           bcrypt_cost_max,
                                           options.bcrypt_cost));
  }
}

void set_access(const Settings& settings, node::Options& options) {
  require_one_peer_scheme(settings, options);
  set_tokens(settings, options);
  set_bcrypt_cost(settings, options);
  node::parse_tls_flags(settings, options);
  const bool has_tls_clients =
      any_uses_tls(options.http_listen) || any_uses_tls(options.metrics_listen);
  match_files_to_urls(
      "", settings.client_cert_auth, has_tls_clients, options.client_tls, options.warnings);
  match_files_to_urls("peer-",
                      settings.peer_client_cert_auth,
                      any_uses_tls(options.raft_listen),
                      options.peer_tls,
                      options.warnings);
  options.has_plain_client_listener =
      std::ranges::any_of(options.http_listen, &net::ListenAddress::plaintext);
  options.client_cert_auth = settings.client_cert_auth;
  options.serves_json_apis = settings.enable_grpc_gateway;
  node::validate_tls_files(options);
}

void set_timing(const Settings& settings, node::Options& options) {
  constexpr std::int64_t election_ms_max = 50'000;
  const std::int64_t heartbeat_ms = settings.heartbeat_interval;
  const std::int64_t election_ms = settings.election_timeout;
  if (heartbeat_ms <= 0 || election_ms / 5 < heartbeat_ms || election_ms > election_ms_max) {
    throw cli::UsageError(
        fmt::format("--election-timeout ({} ms) must be at least 5 times --heartbeat-interval ({} "
                    "ms), and both must be between 1 and {} ms",
                    election_ms,
                    heartbeat_ms,
                    election_ms_max));
  }
  replica::Options& raft = options.replica;
  raft.heartbeat_interval = std::chrono::milliseconds(heartbeat_ms);
  raft.election_timeout = std::chrono::milliseconds(election_ms);
  raft.broken_link_delay_max = std::min(raft.broken_link_delay_max, raft.election_timeout);
  // Operators raise the election timeout so that a leader survives a slow disk.
  raft.disk_stall_timeout = std::max(raft.disk_stall_timeout, raft.election_timeout);
  for (const Duration period : {settings.corrupt_check_time, settings.compact_hash_check_time}) {
    if (period > Duration::zero()) {
      options.scrub_interval = std::min(options.scrub_interval, period);
    }
  }
  const Duration progress = settings.watch_progress_notify_interval;
  options.watch_progress_interval =
      progress == 0s ? Duration(10min)
                     : std::clamp<Duration>(progress, 100ms, std::chrono::years(1));
}

void set_sizes(const Settings& settings, node::Options& options) {
  const auto at_most = [&](std::int64_t FlagValues::* field, std::uint64_t max) {
    const std::string name = flag_of(field).name();
    const std::int64_t value = settings.*field;
    if (value <= 0) {
      throw cli::UsageError(fmt::format("--{}: {} is not a positive number", name, value));
    }
    if (static_cast<std::uint64_t>(value) > max) {
      options.warnings.push_back(fmt::format("--{} was lowered to its maximum of {}", name, max));
    }
    return std::min(static_cast<std::uint64_t>(value), max);
  };
  options.replica.request_bytes_max =
      at_most(&Settings::max_request_bytes, replica::request_bytes_ceiling);
  node::set_etcd_txn_ops_max(options, at_most(&Settings::max_txn_ops, node::etcd_txn_ops_ceiling));
  // In etcd, a negative value disables the quota.
  const std::int64_t quota = settings.quota_backend_bytes;
  if (quota < 0) {
    node::set_quota(options, kv::quota_bytes_max);
  } else if (quota == 0) {
    node::set_quota(options, std::uint64_t{2} << 30);
  } else {
    node::set_quota(options, at_most(&Settings::quota_backend_bytes, kv::quota_bytes_max));
  }
}

void set_compaction(const Settings& settings, replica::Options& options) {
  constexpr std::uint64_t hours_max = 1'000'000;
  const std::string name = "--auto-compaction-retention";
  const std::string& retention = settings.auto_compaction_retention;
  const bool is_number = retention.find_first_not_of("0123456789") == std::string::npos;
  const std::uint64_t number =
      is_number ? cli::parse_count(name, retention, json_safe_limit, 0) : 0;
  const Duration period = is_number ? Duration(std::chrono::hours(std::min(number, hours_max)))
                                    : parse_go_duration(name, retention);
  options.history_retention = {};
  if (cli::parse_choice<bool>("--auto-compaction-mode",
                              settings.auto_compaction_mode,
                              {{"periodic", false}, {"revision", true}})) {
    // etcd takes the nanoseconds of a duration for revisions, so in effect it keeps everything.
    options.history_revisions = number;
    options.compaction_interval = 5min;
  } else if (period > 0s) {
    options.history_retention = std::max<Duration>(period, 1s);
    options.compaction_interval = std::min<Duration>(options.history_retention, 1h);
  }
}

void set_observability(const Settings& settings, node::Options& options) {
  using logging::Level;
  options.log_level = cli::parse_choice<Level>("--log-level",
                                               to_lower(settings.log_level),
                                               {{"debug", Level::debug},
                                                {"info", Level::info},
                                                {"warn", Level::warn},
                                                {"warning", Level::warn},
                                                {"error", Level::error},
                                                {"dpanic", Level::error},
                                                {"panic", Level::error},
                                                {"fatal", Level::error}});
  options.log_format = cli::parse_choice<logging::Format>(
      "--log-format",
      settings.log_format,
      {{"json", logging::Format::json}, {"console", logging::Format::text}});
  options.grpc_histograms = settings.metrics == "extensive";
  options.access_log = options.access_log || options.log_level == Level::debug;  // As in etcd.
  if (settings.warning_unary_request_duration > 0s) {
    options.activity.slow_request = settings.warning_unary_request_duration;
  }
  if (settings.warning_apply_duration > 0s) {
    options.activity.slow_apply = settings.warning_apply_duration;
  }
}

void read_graftd_variables(const cli::Environment& environment, node::Options& options) {
  node::read_variables(environment, options);
  if (options.allowed_hosts.empty()) {
    options.allowed_hosts = {"*"};  // The default of --host-whitelist.
  }
  if (options.vizor_url.starts_with("https://") && options.client_tls.ca.empty()) {
    throw cli::UsageError(
        options.name_of(node::Setting::vizor) +
        ": https:// requires TLS; serve clients over https, with vizor's CA in --trusted-ca-file");
  }
}

// The scripts of Bitnami's image act on these variables. Without the scripts, the store would be
// open or empty although the operator requested the opposite.
void reject_bitnami_variables(const Settings& settings,
                              const cli::Environment& environment,
                              const node::Options& options) {
  const bool is_exposed = std::ranges::any_of(options.http_listen, [&](const auto& listen) {
    return !node::is_local_listener(listen) && (listen.plaintext || options.client_tls.ca.empty());
  });
  for (const char* variable : {"ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"}) {
    if (is_exposed && !environment(variable).value_or("").empty()) {
      throw cli::UsageError(
          fmt::format("{} is not supported: only Bitnami's scripts act on it, so the store could "
                      "be open to the network; remove the variable, and use `etcdctl user add "
                      "root` and `etcdctl auth enable`",
                      variable));
    }
  }
  const std::string restores = to_lower(environment("ETCD_START_FROM_SNAPSHOT").value_or(""));
  if ((restores == "yes" || restores == "true" || restores == "1") && !has_data(settings)) {
    throw cli::UsageError(
        fmt::format("ETCD_START_FROM_SNAPSHOT is not supported: only Bitnami's scripts act on it, "
                    "so the store would be empty; first run `graftd restore -id {} SNAPSHOT {}`",
                    options.id.text,
                    options.data_directory));
  }
}

}  // namespace

node::Findings check_flags(const Settings& settings) {
  node::Findings findings;
  for (const auto& [name, value] : settings.given()) {
    const Flag& flag = *find_flag(name);
    if (is_ignored(flag, value, settings)) {
      findings.push_back(
          {node::Severity::warning, fmt::format("--{} is ignored: {}", name, flag.help)});
    } else if (flag.handling != Handling::honored && value != flag.default_value) {
      findings.push_back(
          {node::Severity::error, fmt::format("--{} is not supported: {}", name, flag.help)});
    }
  }
  return findings;
}

node::Options translate(const Settings& settings, const cli::Environment& environment) {
  node::Options options;
  options.policy = node::etcd_policy;
  set_identity(settings, options);
  set_urls(settings, options);
  set_cluster(settings, options);
  set_access(settings, options);
  set_timing(settings, options);
  set_compaction(settings, options.replica);
  set_observability(settings, options);
  read_graftd_variables(environment, options);
  set_sizes(settings, options);
  reject_bitnami_variables(settings, environment, options);
  node::resolve_automatic_trace(options);
  return options;
}

}  // namespace graftd::etcdmain
