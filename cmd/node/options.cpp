#include "cmd/node/options.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/node/addresses.hpp"
#include "cmd/node/limits.hpp"
#include "cmd/node/open_store.hpp"
#include "net/url_userinfo.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <thread>

namespace graftd {
namespace {

constexpr std::size_t id_bytes_max = 64;
constexpr std::size_t http_threads_max = 64;
constexpr std::int64_t heartbeats_per_election_min = 3;

struct NodeFlag {
  const char* name;
  const char* value;  // The placeholder in the help.
  const char* help;
};

// The flags with a value, except for the limits in limits.cpp.
constexpr NodeFlag text_flags[] = {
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
    {"raddr",
     "HOST:PORT",
     "peer address to advertise for Raft traffic (default 127.0.0.1:12000; with -certs or "
     "-insecure, port 12000 on the local IPv4 address used to reach -join, or else on the first "
     "local IPv4 address)"},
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

// The flags as text. options_of() converts them only after parsing, because they must be applied in
// a fixed order: the preset, then the legacy variables, then single flags.
struct Words {
  std::map<std::string, std::string> flags;
  std::vector<std::string> hosts;
  bool chaos = false;
  bool insecure = false;
  bool client_cert_auth = false;
  bool learner = false;
  bool force_new_cluster = false;
  bool json = false;
  std::vector<std::string> positionals;

  const std::string* find(const std::string& name) const {
    const auto found = flags.find(name);
    return found == flags.end() || found->second.empty() ? nullptr : &found->second;
  }
};

void declare(CliCommand& command, Words& words) {
  command.config_option(
      "read flags from FILE, one name = value per line, without dashes; the command line and the "
      "environment take precedence");
  for (const NodeFlag& flag : text_flags) {
    command.option(flag.name, words.flags[flag.name], flag.help)->type_name(flag.value);
  }
  command
      .option("host",
              words.hosts,
              "allow browsers to reach this node by this DNS name; IP addresses and names "
              "without a dot are always allowed (repeatable)")
      ->type_name("NAME");
  command.flag(
      "chaos", words.chaos, "accept fault injection over HTTP from `graftd chaos -on node:...`");
  command.flag("insecure",
               words.insecure,
               "accept remote connections without TLS; for trusted networks only");
  command.flag("client-cert-auth",
               words.client_cert_auth,
               "with -certs: reject TLS handshakes without a client certificate, including those "
               "of health probes and clients that use a token");
  command.flag("learner",
               words.learner,
               "with -join: join as a learner and remain one until promoted manually");
  command.flag("force-new-cluster",
               words.force_new_cluster,
               "after a permanent loss of quorum, start a new single-node cluster from DATA-DIR; "
               "writes that only the other nodes had are lost");
  command
      .option("bump-revision",
              words.flags["bump-revision"],
              "with -force-new-cluster: advance the revision by N (default: to the current time "
              "in microseconds)")
      ->type_name("N");
  for (const NodeLimit& limit : node_limits()) {
    command.option(limit.flag, words.flags[limit.flag], help_of(limit))->type_name("N");
  }
}

NodeId parse_id(const Words& words) {
  const std::string* id = words.find("id");
  if (id == nullptr && words.force_new_cluster) {
    return {};
  }
  if (id == nullptr) {
    throw BadUsage("-id is missing: every node needs a unique name, such as -id node0");
  }
  if (id->size() > id_bytes_max) {
    throw BadUsage("-id: the name has " + std::to_string(id->size()) +
                   " characters; the maximum is 64");
  }
  const bool plain =
      id->find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") ==
      std::string::npos;
  if (!plain || id->starts_with('-')) {
    throw BadUsage("-id: \"" + *id +
                   "\" is not a valid name; use letters, digits, dots, dashes and underscores");
  }
  return {*id};
}

std::string expand_home(const std::string& path, const Environment& environment) {
  if (path != "~" && !path.starts_with("~/")) {
    return path;
  }
  const std::optional<std::string> home = environment("HOME");
  if (!home || home->empty()) {
    throw BadUsage("DATA-DIR: \"" + path +
                   "\" needs HOME in the environment; write the full path instead");
  }
  return *home + path.substr(1);
}

std::string parse_data_directory(const Words& words, const Environment& environment) {
  if (const std::string* text = words.find("data-dir");
      text != nullptr && words.positionals.empty()) {
    return expand_home(*text, environment);
  }
  if (words.positionals.empty() || words.positionals.front().empty()) {
    throw BadUsage("DATA-DIR is missing: give the node's data directory as the last argument");
  }
  if (words.positionals.size() > 1) {
    throw BadUsage("expected one DATA-DIR, but \"" + words.positionals[1] + "\" follows \"" +
                   words.positionals[0] + "\"");
  }
  return expand_home(words.positionals.front(), environment);
}

void set_http_threads(const Words& words, NodeOptions& options) {
  const std::string* text = words.find("http-threads");
  if (text == nullptr) {
    options.http_threads = http_threads_default();
  } else {
    options.http_threads = parse_count("-http-threads", *text, http_threads_max, 0);
  }
}

void set_join(const Words& words, NodeOptions& options) {
  if (const std::string* text = words.find("join")) {
    options.join = parse_endpoints("-join", *text, http_port_default);
  }
  if (const std::string* text = words.find("peers")) {
    options.peers = parse_endpoints("-peers", *text, http_port_default);
  }
  if (!options.peers.empty() && !options.join.empty()) {
    throw BadUsage(
        "-peers and -join cannot be combined: use -peers for the initial members, and -join to add "
        "a node later");
  }
  if (words.force_new_cluster && !options.join.empty()) {
    throw BadUsage(
        "-force-new-cluster and -join cannot be combined: start one node with -force-new-cluster, "
        "then wipe the others and start them with -join");
  }
  if (words.learner && options.join.empty()) {
    throw BadUsage("-learner requires -join: the first node of a cluster must be a voter");
  }
  options.learner = words.learner;
  options.force_new_cluster = words.force_new_cluster;
  if (const std::string* text = words.find("bump-revision")) {
    if (!words.force_new_cluster) {
      throw BadUsage("-bump-revision has no effect without -force-new-cluster; remove it");
    }
    options.bump_revision = parse_revision_bump(*text);
  }
  if (const std::string* text = words.find("join-timeout")) {
    options.join_timeout = parse_timeout("-join-timeout", *text);
  }
}

void set_preset(const Words& words, ReplicaOptions& core) {
  const std::string* text = words.find("preset");
  if (text == nullptr || *text == "normal") {
    return;
  }
  if (*text != "slow-motion") {
    throw BadUsage("-preset: \"" + *text + "\" is not one of normal, slow-motion");
  }
  // Slow enough to be followed by eye: timers of 5 to 10 s, also after a broken link.
  core.election_timeout = std::chrono::seconds(5);
  core.heartbeat_interval = std::chrono::milliseconds(1500);
  core.broken_link_delay_max = std::chrono::seconds(5);
  core.disk_stall_max = std::chrono::seconds(15);
  core.trace = Trace::full;
}

// A number of the seed's unit; a duration with a unit is taken too.
std::optional<Duration> seed_duration(const Environment& environment,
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

std::optional<std::uint64_t> seed_count(const Environment& environment, const std::string& name) {
  const std::optional<std::string> text = environment(name);
  if (!text || text->empty()) {
    return std::nullopt;
  }
  return parse_count(name, *text, UINT64_MAX);
}

void set_timers(const Words& words, const Environment& environment, NodeOptions& options) {
  ReplicaOptions& core = options.core;
  core.election_timeout =
      seed_duration(environment, "ELECTION_TIMEOUT", "ms").value_or(core.election_timeout);
  core.heartbeat_interval =
      seed_duration(environment, "HEARTBEAT_TIMEOUT", "ms").value_or(core.heartbeat_interval);
  options.seed = {.commit_timeout = seed_duration(environment, "COMMIT_TIMEOUT", "ms")};
  core.snapshot_interval =
      seed_duration(environment, "SNAPSHOT_INTERVAL", "s").value_or(core.snapshot_interval);
  core.snapshot_threshold =
      seed_count(environment, "SNAPSHOT_THRESHOLD").value_or(core.snapshot_threshold);
  core.trailing_logs = seed_count(environment, "TRAILING_LOGS").value_or(core.trailing_logs);
  if (const std::string* text = words.find("snapshot-interval")) {
    core.snapshot_interval = parse_timeout("-snapshot-interval", *text);
  }
  if (const std::string* text = words.find("election-timeout")) {
    core.election_timeout = parse_timeout("-election-timeout", *text);
  }
  if (const std::string* text = words.find("heartbeat")) {
    core.heartbeat_interval = parse_timeout("-heartbeat", *text);
  }
  if (const std::string* text = words.find("remove-unreachable-after")) {
    core.drop_dead_after = parse_timeout("-remove-unreachable-after", *text);
  }
  if (const std::string* text = words.find("disk-stall-timeout")) {
    core.disk_stall_max = parse_timeout("-disk-stall-timeout", *text);
  }
  if (core.election_timeout < heartbeats_per_election_min * core.heartbeat_interval) {
    throw BadUsage("-election-timeout " + to_string(core.election_timeout) +
                   " is less than three times -heartbeat " + to_string(core.heartbeat_interval) +
                   ": a single lost heartbeat could start an election; raise -election-timeout or "
                   "lower -heartbeat");
  }
  core.broken_link_delay_max = std::min(core.broken_link_delay_max, core.election_timeout);
}

void set_limits(const Words& words, ReplicaOptions& core) {
  for (const NodeLimit& limit : node_limits()) {
    if (const std::string* text = words.find(limit.flag)) {
      core.*limit.member = parse_limit(limit, *text);
    }
  }
}

void set_observation(const Words& words, NodeOptions& options) {
  if (const std::string* text = words.find("trace")) {
    options.core.trace = parse_choice<Trace>(
        "-trace", *text, {{"off", Trace::news}, {"core", Trace::core}, {"full", Trace::full}});
  }
  if (const std::string* text = words.find("log-level")) {
    options.log_level = parse_choice<LogLevel>("-log-level",
                                               *text,
                                               {{"trace", LogLevel::trace},
                                                {"debug", LogLevel::debug},
                                                {"info", LogLevel::info},
                                                {"warn", LogLevel::warn},
                                                {"error", LogLevel::error}});
  }
  if (const std::string* text = words.find("log-format")) {
    options.log_format = parse_choice<LogFormat>(
        "-log-format", *text, {{"text", LogFormat::text}, {"json", LogFormat::json}});
  }
  if (const std::string* text = words.find("vizor")) {
    const std::string url = without_login(*text);
    if (!(url.starts_with("http://") || url.starts_with("https://")) || url.ends_with("://")) {
      throw BadUsage("-vizor: \"" + url +
                     "\" is not a valid URL; use a URL such as http://127.0.0.1:8090");
    }
    parse_host_port("-vizor", url, 0);
    options.vizor_url = *text;
  }
  if (const std::string* text = words.find("events")) {
    options.events_file = *text;
  }
  options.chaos = words.chaos;
  if (options.vizor_url.empty() && options.events_file.empty()) {
    if (words.find("trace") != nullptr && options.core.trace > Trace::news) {
      options.warnings.emplace_back(
          "-trace has no effect without a destination for events: add -vizor http://host:8090, "
          "-events FILE or -events -");
    }
    options.core.trace = Trace::news;
  }
}

void set_certs(const Words& words, const Environment& environment, NodeOptions& options) {
  options.certs = expand_home(words.flags.at("certs"), environment);
  for (const char* flag : {"haddr", "raddr", "join", "peers", "vizor"}) {
    require_certs_for(std::string("-") + flag, words.flags.at(flag), options.certs);
  }
  options.client_cert_auth = words.client_cert_auth;
  if (options.client_cert_auth && (options.certs.empty() || options.insecure)) {
    throw BadUsage(
        "-client-cert-auth requires TLS on every connection; give -certs and leave out -insecure");
  }
  if (!options.certs.empty() && options.insecure) {
    options.warnings.emplace_back(
        "-insecure accepts plaintext connections, even from peers; remove it once all nodes and "
        "clients use -certs");
  }
}

NodeOptions options_of(const Words& words, const Environment& environment) {
  NodeOptions options;
  options.id = parse_id(words);
  options.data_directory = parse_data_directory(words, environment);
  set_join(words, options);
  options.insecure = words.insecure;
  options.loopback_only = !words.insecure && words.find("certs") == nullptr;
  set_addresses(words.find("haddr"), words.find("raddr"), options);
  options.hosts = words.hosts;
  set_http_threads(words, options);
  set_preset(words, options.core);
  set_timers(words, environment, options);
  set_limits(words, options.core);
  set_observation(words, options);
  set_certs(words, environment, options);
  options.json = words.json;
  return options;
}

}  // namespace

void declare_node(CliCommand& graftd,
                  OptionsHandler<NodeOptions> run,
                  OptionsHandler<NodeOptions> check) {
  CliCommand& node = graftd.add_command(
      {.name = "node",
       .operands = "-id ID [flags] DATA-DIR",
       .summary = "run a member of the Raft-replicated key-value store",
       .notes = {{"Settings",
                  "every flag can also be set in the environment (GRAFTD_HADDR for -haddr) or in "
                  "the -config file (haddr = 0.0.0.0:11000). The command line takes precedence, "
                  "then the environment. Sizes are in bytes, or have the suffix KiB, MiB or GiB."}},
       .examples = node_examples,
       .has_own_operands = true});
  Words& words = node.make_state<Words>();
  declare(node, words);
  const auto action_for = [&words](OptionsHandler<NodeOptions> handler) {
    return [&words, handler = std::move(handler)](const Invocation& call) {
      words.positionals = call.operands;
      return handler(options_of(words, call.environment), call);
    };
  };
  node.set_action(action_for(std::move(run)));
  node.add_command({.name = "check",
                    .operands = "-id ID [flags] DATA-DIR",
                    .summary = "run preflight checks without starting the node",
                    .examples = "graftd node check -id node0 ~/node0"},
                   action_for(std::move(check)))
      .json_flag(words.json, "print the results as JSON, one object per line");
}

}  // namespace graftd
