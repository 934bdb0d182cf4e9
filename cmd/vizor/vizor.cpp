#include "cmd/vizor/vizor.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/log_reopen.hpp"
#include "cmd/cli/system/loopback.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/certs.hpp"
#include "cmd/vizor/check.hpp"
#include "cmd/vizor/docker_socket.hpp"
#include "cmd/vizor/local_nodes.hpp"
#include "cmd/vizor/recording_files.hpp"
#include "cmd/vizor/replay_process.hpp"
#include "cmd/vizor/token.hpp"
#include "cmd/vizor/ui_commands.hpp"
#include "cmd/vizor/vizor_log.hpp"
#include "core/text/ascii.hpp"
#include "core/text/number.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <stdexcept>
#include <utility>

namespace graftd::vizor {
namespace {

constexpr std::uint16_t port_default = 8090;
constexpr std::uint16_t node_port_default = 11000;
constexpr Duration stop_grace = std::chrono::seconds(1);

constexpr const char* event_sources_help =
    "-nodes attaches to a running cluster through any member, and pulls its important events. "
    "Nodes push all events with `graftd node -vizor http://HOST:8090 ...`. Collectors such as "
    "Logstash "
    "use POST /log. -docker reads the output of labeled containers (docker run --label "
    "aliyun.logs.NAME=stdout ...). Duplicate events are shown once. The web UI "
    "is at http://HOST:8090/.";

constexpr const char* serve_examples =
    "graftd vizor serve -nodes 127.0.0.1:11000\n"
    "graftd vizor serve --endpoints https://127.0.0.1:2379 --cacert ca.crt --cert a.crt --key "
    "a.key\n"
    "graftd vizor serve -archive /var/lib/graftd-archive\n"
    "graftd vizor serve -addr 127.0.0.1:8090 -store ~/vizor\n"
    "graftd vizor serve -insecure -docker=/var/run/docker.sock";

struct ServeFlags {
  std::string address = std::to_string(port_default);
  bool insecure = false;
  std::string tokens;
  std::string assets;
  std::string store;
  std::string store_mb = "2048";
  std::string store_age = "24h";
  std::vector<std::string> hosts;
  std::string docker;
  bool docker_all = false;
  std::string docker_prefix = "aliyun";
  bool allow_chaos = false;
  bool allow_writes = false;
  std::string nodes;
  std::string archive;
  std::string log_format = "text";
  cli::CredentialFlags credentials;
};

void declare_cluster_flags(cli::Command& command, ServeFlags& flags) {
  command
      .option("nodes",
              flags.nodes,
              "attach to the cluster of these members, and find the others (default: the current "
              "user's local nodes that send events to this vizor, or else 127.0.0.1:11000)")
      .placeholder("HOST:PORT,...");
  command.option("endpoints", flags.nodes, "the same as -nodes (or ETCDCTL_ENDPOINTS)")
      .placeholder("URL,...")
      .without_env_var();
  command
      .option("archive",
              flags.archive,
              "show the keys of this archive or backup instead of a cluster, to the holder of the "
              "link that vizor prints")
      .placeholder("DIR|FILE");
  command.flag("allow-writes",
               flags.allow_writes,
               "allow viewers to change keys, revoke leases and transfer leadership, with their "
               "own permissions; requires -certs or a loopback -addr");
  command.flag("allow-chaos",
               flags.allow_chaos,
               "allow the web UI to kill, pause, partition and delay nodes that were started with "
               "-chaos; requires -certs or a loopback -addr");
  cli::declare_credential_flags(command, flags.credentials);
  cli::declare_etcdctl_flags(command, flags.credentials);
}

void declare_serve_flags(cli::Command& command, ServeFlags& flags) {
  command
      .option("addr",
              flags.address,
              "listen address (default 127.0.0.1:8090; with -certs or -insecure, port 8090 on "
              "all interfaces)")
      .placeholder("HOST:PORT");
  command.flag("insecure",
               flags.insecure,
               "accept remote connections without TLS; for trusted networks only");
  command
      .option("tokens",
              flags.tokens,
              "require a token from this file, created with `graftd vizor token` (default with "
              "-certs: vizor-tokens in that directory)")
      .placeholder("FILE");
  command.option("assets", flags.assets, "serve the web UI from this directory (for development)")
      .placeholder("DIR");
  command
      .option("host",
              flags.hosts,
              "allow browsers to reach vizor under this domain name; IP addresses and names "
              "without a dot are always allowed (repeatable)")
      .placeholder("NAME");
  command
      .option("docker",
              flags.docker,
              "collect the logs of labeled containers from the engine at this socket; without a "
              "value, use DOCKER_HOST or the usual socket paths")
      .make_value_optional()
      .placeholder("SOCKET");
  command.flag(
      "docker-all", flags.docker_all, "collect the logs of all containers, labeled or not");
  command
      .option("docker-prefix",
              flags.docker_prefix,
              "prefix of the container label PREFIX.logs.NAME=stdout (default aliyun)")
      .placeholder("PREFIX");
  command
      .option(
          "store", flags.store, "persist events in this directory and reload them after a restart")
      .placeholder("DIR");
  command.option("store-mb", flags.store_mb, "size limit of -store, in MiB (default 2048)")
      .placeholder("N");
  command.option("store-age", flags.store_age, "retention period of -store (default 24h)")
      .placeholder("TIME");
  declare_cluster_flags(command, flags);
  command
      .option("log-format",
              flags.log_format,
              "format of the log on standard error: text or json (default text)")
      .placeholder("text|json");
}

void check_assets(const std::string& directory) {
  std::error_code ignored;
  if (!directory.empty() && !std::filesystem::is_directory(directory, ignored)) {
    throw cli::UsageError(fmt::format("-assets: there is no directory \"{}\"", directory));
  }
}

// The server keeps its own copy of the events, so the recording is released after loading.
void load_replay(viz::server::Server& server, const std::vector<std::string>& files) {
  RecordingFiles input(files);
  server.replay(input.recording());
  std::cout << "vizor: replaying " << input.events() << " events\n" << input.notes();
}

// Returns true if a flag with an optional value was enabled without one. The parser substitutes
// "auto" on the command line; an environment variable may hold a word such as "true".
bool is_value_omitted(const std::string& value) {
  const std::string word = to_lower(value);
  return word == "auto" || word == "true" || word == "1" || word == "yes" || word == "on";
}

// Parses a listen address. With -certs or -insecure the host defaults to all interfaces; otherwise
// it must be a loopback address.
HostPort parse_listen_address(const ServeFlags& flags,
                              std::string_view flag,
                              const std::string& text,
                              std::uint16_t port) {
  if (flags.insecure || !flags.credentials.certs.empty()) {
    return cli::parse_address_flag(flag, text, port, net::all_interfaces);
  }
  HostPort address = cli::parse_address_flag(flag, text, port, cli::loopback_address);
  cli::require_loopback(flag, address);
  return address;
}

void parse_source_flags(const ServeFlags& flags,
                        const cli::Environment& environment,
                        viz::server::Options& options) {
  if (!flags.docker.empty()) {
    const std::string socket =
        is_value_omitted(flags.docker) ? find_docker_socket(environment) : flags.docker;
    options.docker = {.socket_path = socket,
                      .selector = {.label_prefix = flags.docker_prefix, .all = flags.docker_all}};
  } else if (flags.docker_all) {
    throw cli::UsageError("-docker-all: requires -docker");
  }
}

void parse_store_flags(const ServeFlags& flags, ServeConfig& config) {
  constexpr std::uint64_t megabytes_max = 1'000'000;
  if (flags.store.empty()) {
    return;
  }
  if (!config.replay_files.empty()) {
    throw cli::UsageError(
        "-store: cannot be used with replay, because the run is already in a file");
  }
  const std::uint64_t megabytes = parse_number<std::uint64_t>(flags.store_mb).value_or(0);
  if (megabytes == 0 || megabytes > megabytes_max) {
    throw cli::UsageError(fmt::format(
        "-store-mb: \"{}\" is not an integer from 1 to {}", flags.store_mb, megabytes_max));
  }
  const Duration age = cli::parse_duration_flag("-store-age", flags.store_age);
  if (age <= Duration::zero()) {
    throw cli::UsageError("-store-age: must be greater than zero, for example 24h");
  }
  viz::eventlog::EventFilesOptions store{.directory = flags.store};
  store.bytes_max = megabytes << 20;
  // Old events are deleted one file at a time, so the size limit must span several files.
  store.file_bytes_max = std::min(store.file_bytes_max, store.bytes_max / 4);
  store.age_us_max = std::chrono::duration_cast<std::chrono::microseconds>(age).count();
  config.server.store = std::move(store);
}

void parse_auth_flags(const ServeFlags& flags, viz::server::Options& options) {
  const std::filesystem::path certs = flags.credentials.certs;
  const bool use_default_file = flags.tokens.empty() && !certs.empty();
  options.token_file = use_default_file ? (certs / "vizor-tokens").string() : flags.tokens;
}

// Local nodes are not found automatically for remote viewers without TLS: vizor would expose a
// node that is protected only by listening on loopback.
void parse_cluster_flags(const ServeFlags& flags, viz::server::Options& options) {
  cli::require_tls_for("-nodes", flags.nodes, flags.credentials);
  if (!flags.nodes.empty()) {
    options.cluster.nodes = cli::parse_endpoints("-nodes", flags.nodes, node_port_default);
  } else if (cli::is_loopback_host(options.host) || !flags.credentials.certs.empty()) {
    options.cluster.find_local_nodes = [port = options.port] { return find_local_nodes(port); };
  }
  // Any user's program may listen at the default address, so it must not receive credentials.
  const cli::CredentialFlags& credentials = flags.credentials;
  const bool has_credentials =
      credentials.uses_tls() || !credentials.token.empty() || !credentials.token_file.empty();
  const bool has_source = !flags.nodes.empty() || options.docker;
  if (cli::is_loopback_host(options.host) && !has_credentials && !has_source) {
    options.default_node = HostPort{"127.0.0.1", node_port_default};
  }
}

// Checks that `flag`, which lets viewers act on the cluster, can be used safely.
void check_exposure(std::string_view flag, const ServeConfig& config) {
  if (!config.replay_files.empty()) {
    throw cli::UsageError(fmt::format(
        "{}: cannot be used with replay, because a recorded run has no live nodes", flag));
  }
  if (!cli::is_loopback_host(config.server.host) && config.credentials.certs.empty()) {
    throw cli::UsageError(
        fmt::format("{}: anyone who can reach {} could change the cluster; pass -certs, or listen "
                    "on loopback only with -addr 127.0.0.1:{}",
                    flag,
                    to_string(HostPort{config.server.host, config.server.port}),
                    config.server.port));
  }
}

void parse_action_flags(const ServeFlags& flags, ServeConfig& config) {
  if (flags.allow_writes) {
    check_exposure("-allow-writes", config);
    config.server.allows_writes = true;
  }
  if (!flags.allow_chaos) {
    return;
  }
  check_exposure("-allow-chaos", config);
  std::string own_url;  // Stays empty if events need a token.
  if (config.server.token_file.empty()) {
    own_url = "http://" + to_string(HostPort{config.server.host, config.server.port});
  }
  config.server.run_command = [own_url](const viz::server::CommandLine& line,
                                        const std::vector<HostPort>& endpoints) {
    ChaosNodesHost host;
    return run_ui_command(line, endpoints, own_url, host);
  };
}

void check_archive(const ServeFlags& flags, const ServeConfig& config) {
  if (!flags.nodes.empty() || flags.allow_writes || !config.replay_files.empty()) {
    throw cli::UsageError(
        "-archive: cannot be combined with -nodes, -allow-writes or replay; start a second vizor "
        "with another -addr");
  }
  if (std::error_code ignored; !std::filesystem::exists(flags.archive, ignored)) {
    throw cli::UsageError(fmt::format("-archive: there is no \"{}\"", flags.archive));
  }
}

int serve(const ServeConfig& config) {
  viz::server::Options options = config.server;
  options.open_files_max = cli::raise_open_file_limit();
  logging::initialize("vizor", logging::Level::info, config.log_format);
  options.logger = log_vizor_notice;
  options.replay_scenario = replay_in_child;
  apply_credentials(config.credentials, config.insecure, options);
  boost::asio::io_context loop(1);
  viz::server::Server server(loop, options);
  if (!config.replay_files.empty()) {
    load_replay(server, config.replay_files);
  }
  server.listen();
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  signals.async_wait([&](const boost::system::error_code& ec, int) {
    if (!ec) {
      server.stop(stop_grace, [&] { loop.stop(); });
    }
  });
  const HostPort ui_address = server.local_address();
  const char* scheme = options.certificates ? "https://" : "http://";
  std::cout << "vizor: the web UI is at " << scheme << to_string(ui_address) << "/, events go to "
            << scheme << to_string(HostPort{options.host, server.port()}) << std::endl;
  if (!options.startup_token.empty() && config.replay_files.empty()) {
    std::cout << "vizor: to "
              << (options.archive.empty() ? "work with vizor's own credentials"
                                          : "read the archive")
              << ", open " << scheme << to_string(ui_address) << "/#token=" << options.startup_token
              << std::endl;
  }
  loop.run();
  return 0;
}

ServeConfig parse_serve_flags(ServeFlags flags, const cli::Invocation& invocation) {
  ServeConfig config;
  if (invocation.command.name() == "replay") {
    config.replay_files = invocation.operands;
    if (config.replay_files.empty()) {
      throw cli::UsageError(
          "replay requires an event file, for example: graftd vizor replay run.ndjson");
    }
  } else if (!invocation.operands.empty()) {
    throw cli::UsageError(fmt::format("unexpected argument \"{}\"; vizor serve takes only flags",
                                      invocation.operands.front()));
  }
  config.server.archive = flags.archive;
  const bool has_cluster = config.replay_files.empty() && flags.archive.empty();
  if (!flags.archive.empty()) {
    check_archive(flags, config);
  }
  if (has_cluster) {
    cli::resolve_etcdctl_flags(flags.credentials, flags.nodes, invocation.environment);
  }
  resolve_client_certs(flags.credentials, flags.insecure);
  if (!flags.credentials.user.empty() && flags.credentials.password.empty()) {
    flags.credentials.password = cli::read_password(invocation.streams, flags.credentials.user);
  }
  config.credentials = flags.credentials;
  config.insecure = flags.insecure;
  config.log_format = cli::parse_choice<logging::Format>(
      "-log-format",
      flags.log_format,
      {{"text", logging::Format::text}, {"json", logging::Format::json}});
  parse_store_flags(flags, config);
  check_assets(flags.assets);
  const HostPort address = parse_listen_address(flags, "-addr", flags.address, port_default);
  config.server.host = address.host;
  config.server.port = address.port;
  config.server.assets_directory = flags.assets;
  config.server.hosts = flags.hosts;
  parse_source_flags(flags, invocation.environment, config.server);
  parse_auth_flags(flags, config.server);
  if (has_cluster) {
    parse_cluster_flags(flags, config.server);
  }
  parse_action_flags(flags, config);
  return config;
}

}  // namespace

cli::Command& declare_vizor(cli::Command& graftd, cli::OptionsHandler<ServeConfig> handler) {
  cli::Command& vizor =
      graftd.add_command({.name = "vizor",
                          .operands = "[COMMAND] [flags]",
                          .summary = "web UI: collect, check and visualize the nodes' events",
                          .sections = {{"Event sources", event_sources_help}},
                          .examples = serve_examples,
                          .refuses_empty_values = true});
  ServeFlags& flags = vizor.make_state<ServeFlags>();
  declare_serve_flags(vizor, flags);
  vizor.set_action([&flags, handler = std::move(handler)](const cli::Invocation& invocation) {
    return handler(parse_serve_flags(flags, invocation), invocation);
  });
  vizor.add_command({.name = "serve",
                     .summary = "show live events (the default command)",
                     .examples = serve_examples});
  vizor.add_command({.name = "replay",
                     .operands = "FILE...",
                     .summary = "show a recorded run; - is standard input",
                     .examples = "graftd vizor replay run.ndjson"});
  add_check_command(vizor);
  add_token_command(vizor);
  return vizor;
}

cli::Command& add_vizor_command(cli::Command& graftd) {
  return declare_vizor(graftd, [](const ServeConfig& config, const cli::Invocation&) {
    cli::install_sighup_handler();
    return serve(config);
  });
}

}  // namespace graftd::vizor
