#include "cmd/vizor/vizor.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/log_reopen.hpp"
#include "cmd/cli/loopback.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/certs.hpp"
#include "cmd/vizor/check_compare.hpp"
#include "cmd/vizor/docker_socket.hpp"
#include "cmd/vizor/explain.hpp"
#include "cmd/vizor/local_nodes.hpp"
#include "cmd/vizor/tail_targets.hpp"
#include "cmd/vizor/token.hpp"
#include "cmd/vizor/ui_commands.hpp"
#include "cmd/vizor/vizor_log.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <stdexcept>
#include <utility>

namespace graftd {
namespace {

constexpr std::uint16_t port_default = 8090;
constexpr std::uint16_t beats_port_default = 5044;
constexpr std::uint16_t node_port_default = 11000;
constexpr Duration stop_grace = std::chrono::seconds(1);

constexpr const char* ways_in =
    "Nodes send events with `graftd node -vizor http://HOST:8090 ...`. Collectors such as Logstash "
    "use POST /log, and Filebeat and other Beats agents use the -beats port. -docker reads the "
    "output of labeled containers (docker run --label aliyun.logs.NAME=stdout ...). -tail reads "
    "files, including the JSON logs of Consul, Nomad, Vault and other programs that use "
    "hashicorp/raft. Duplicate events are shown once. The web UI is at http://HOST:8090/.";

constexpr const char* examples =
    "graftd vizor serve\n"
    "graftd vizor serve -addr 127.0.0.1:8090 -store ~/vizor\n"
    "graftd vizor serve -insecure -docker=/var/run/docker.sock -beats=0.0.0.0:5044\n"
    "graftd vizor serve -tail node0.log -tail node1.log -tail node2.log\n"
    "consul agent -log-json -log-level=debug ... | graftd vizor serve -tail consul1=-";

struct Words {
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
  std::string beats;
  std::vector<std::string> tails;
  bool allow_chaos = false;
  std::string nodes;
  std::string compare;
  std::string log_format = "text";
  CredentialWords credentials;
};

void declare(CliCommand& command, Words& words) {
  command.option("addr",
                 words.address,
                 "listen address (default 127.0.0.1:8090; with -certs or -insecure, port 8090 on "
                 "all interfaces)");
  command.flag("insecure",
               words.insecure,
               "accept remote connections without TLS; for trusted networks only");
  command
      .option("tokens",
              words.tokens,
              "require a token from this file, created with `graftd vizor token` (default with "
              "-certs: vizor-tokens in that directory)")
      ->type_name("FILE");
  command.option("assets", words.assets, "serve the web UI from this directory (for development)");
  command.option("host",
                 words.hosts,
                 "allow browsers to reach vizor under this domain name; IP addresses and names "
                 "without a dot are always allowed (repeatable)");
  make_value_optional(command.option(
      "docker",
      words.docker,
      "collect the logs of labeled containers from the engine at this socket; without a "
      "value, use DOCKER_HOST or the usual socket paths"));
  command.flag(
      "docker-all", words.docker_all, "collect the logs of all containers, labeled or not");
  command.option("docker-prefix",
                 words.docker_prefix,
                 "prefix of the container label PREFIX.logs.NAME=stdout (default aliyun)");
  make_value_optional(command.option(
      "beats",
      words.beats,
      "listen for Beats agents (Lumberjack 2) on this address; without a value, on port 5044"));
  command.option("tail",
                 words.tails,
                 "[NODE=]FILE: follow this file from its beginning, even if it is rotated, "
                 "truncated or created later; lines without a node name are attributed to NODE "
                 "(default: the file name); - is standard input (repeatable)");
  command.option(
      "store", words.store, "persist events in this directory and reload them after a restart");
  command.option("store-mb", words.store_mb, "size limit of -store, in MiB (default 2048)");
  command.option("store-age", words.store_age, "retention period of -store (default 24h)");
  command.option("compare",
                 words.compare,
                 "with replay: compare with this recorded run (see graftd vizor compare)");
  command.flag("allow-chaos",
               words.allow_chaos,
               "allow the web UI to kill, pause, partition and delay nodes and to write keys; "
               "requires -certs or a loopback -addr");
  command
      .option("nodes",
              words.nodes,
              "with -allow-chaos: the nodes that the web UI may control (default: local nodes "
              "run by the current user that send events to this vizor)")
      ->type_name("HOST:PORT,...");
  command
      .option("log-format",
              words.log_format,
              "format of the log on standard error: text or json (default text)")
      ->type_name("text|json");
  declare_credentials(command, words.credentials);
}

void check_assets(const std::string& directory) {
  std::error_code ignored;
  if (!directory.empty() && !std::filesystem::is_directory(directory, ignored)) {
    throw BadUsage("-assets: there is no directory \"" + directory + "\"");
  }
}

void load(viz::VizorServer& server,
          const std::vector<std::string>& files,
          const std::string& recorded) {
  const viz::FileFigures figures = server.replay(recorded);
  if (figures.events == 0) {
    throw std::runtime_error("no events found in " + files.front() +
                             "; vizor replay expects the output of `graftd node -events FILE`; for "
                             "the logs of other programs, use vizor serve -tail FILE");
  }
  std::cout << "vizor: replaying " << figures.events << " events";
  if (figures.unreadable > 0) {
    std::cout << "; " << figures.unreadable << " lines are not events; the first is line "
              << figures.unreadable_first;
  }
  std::cout << "\n";
}

// A flag whose value may be left out, from the command line or the environment.
bool is_left_out(const std::string& value) {
  return value == "auto" || value == "true" || value == "1" || value == "yes" || value == "on";
}

HostPort read_address(const Words& words,
                      std::string_view flag,
                      const std::string& text,
                      std::uint16_t port) {
  if (words.insecure || !words.credentials.certs.empty()) {
    return parse_host_port(flag, text, port, every_address());
  }
  HostPort address = parse_host_port(flag, text, port, loopback_address);
  require_loopback(flag, address);
  return address;
}

void read_ways(const Words& words, const Environment& environment, viz::VizorOptions& options) {
  if (!words.docker.empty()) {
    const std::string socket = is_left_out(words.docker) ? find_engine(environment) : words.docker;
    options.engine = {.socket = socket,
                      .selection = {.prefix = words.docker_prefix, .all = words.docker_all}};
  } else if (words.docker_all) {
    throw BadUsage("-docker-all: requires -docker");
  }
  if (!words.beats.empty()) {
    const std::string where =
        is_left_out(words.beats) ? std::to_string(beats_port_default) : words.beats;
    options.beats = {.address = read_address(words, "-beats", where, beats_port_default)};
  }
  options.tails = parse_tail_targets(words.tails);
}

void read_store(const Words& words, VizorCommand& command) {
  constexpr std::uint64_t megabytes_max = 1'000'000;
  if (words.store.empty()) {
    return;
  }
  if (!command.replay.empty()) {
    throw BadUsage("-store: cannot be used with replay, because the run is already in a file");
  }
  std::uint64_t megabytes = 0;
  const char* end = words.store_mb.data() + words.store_mb.size();
  const auto read = std::from_chars(words.store_mb.data(), end, megabytes);
  if (read.ec != std::errc() || read.ptr != end || megabytes == 0 || megabytes > megabytes_max) {
    throw BadUsage("-store-mb: \"" + words.store_mb + "\" is not an integer from 1 to " +
                   std::to_string(megabytes_max));
  }
  const Duration age = parse_duration("-store-age", words.store_age);
  if (age <= Duration::zero()) {
    throw BadUsage("-store-age: must be greater than zero, for example 24h");
  }
  viz::EventFilesOptions store{.directory = words.store};
  store.bytes_max = megabytes << 20;
  // Whole files go, so that there have to be some.
  store.file_bytes_max = std::min(store.file_bytes_max, store.bytes_max / 4);
  store.age_us_max = std::chrono::duration_cast<std::chrono::microseconds>(age).count();
  command.options.store = std::move(store);
}

void read_compare(const Words& words, VizorCommand& command) {
  if (!words.compare.empty() && command.replay.empty()) {
    throw BadUsage(
        "-compare: only recorded runs can be compared; use: graftd vizor replay RUN "
        "-compare " +
        words.compare);
  }
  command.compare = words.compare;
}

void read_access(const Words& words, viz::VizorOptions& options) {
  const std::filesystem::path certs = words.credentials.certs;
  const bool beside_certs = words.tokens.empty() && !certs.empty();
  options.token_file = beside_certs ? (certs / "vizor-tokens").string() : words.tokens;
  if (options.beats && !words.tokens.empty() && certs.empty() && !words.insecure) {
    throw BadUsage(
        "-beats: agents cannot send a token; add -certs DIR to require client certificates, or "
        "-insecure to leave their port unauthenticated");
  }
}

void read_chaos(const Words& words, VizorCommand& command) {
  if (!words.allow_chaos) {
    if (!words.nodes.empty()) {
      throw BadUsage("-nodes: requires -allow-chaos");
    }
    return;
  }
  if (!command.replay.empty()) {
    throw BadUsage(
        "-allow-chaos: cannot be used with replay, because a recorded run has no live nodes");
  }
  if (!is_this_machine(command.options.host) && words.credentials.certs.empty()) {
    throw BadUsage(
        "-allow-chaos: anyone who can reach " +
        to_string(HostPort{command.options.host, command.options.port}) +
        " could kill nodes and write keys; pass -certs, or listen on loopback only with -addr "
        "127.0.0.1:" +
        std::to_string(command.options.port));
  }
  command.options.carry_out = carry_out;
  if (words.nodes.empty()) {
    command.options.nodes.vouch = [port = command.options.port](const std::string& address) {
      return tells_this_vizor(address, port);
    };
    return;
  }
  for (const HostPort& node : parse_endpoints("-nodes", words.nodes, node_port_default)) {
    command.options.nodes.named.push_back(to_string(node));
  }
}

int serve(const VizorCommand& command) {
  viz::VizorOptions options = command.options;
  options.files_max = raise_open_files();
  start_log("vizor", LogLevel::info, command.log_format);
  options.say = log_vizor_notice;
  take_credentials(command.credentials, command.insecure, options);
  // A record is large, and kept by the server in another form.
  std::string recorded = read_recorded(command.replay);
  if (!command.compare.empty()) {
    options.comparison = comparison_with(recorded, command.replay.front(), command.compare);
  }
  boost::asio::io_context loop(1);
  viz::VizorServer server(loop, options);
  if (!command.replay.empty()) {
    load(server, command.replay, std::exchange(recorded, {}));
  }
  server.listen();
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  signals.async_wait([&](const boost::system::error_code& ec, int) {
    if (!ec) {
      server.stop(stop_grace, [&] { loop.stop(); });
    }
  });
  const bool everywhere = options.host == "0.0.0.0" || options.host == "::";
  const HostPort page{everywhere ? "127.0.0.1" : options.host, server.port()};
  const char* scheme = options.certificates ? "https://" : "http://";
  std::cout << "vizor: the web UI is at " << scheme << to_string(page) << "/, events go to "
            << scheme << to_string(HostPort{options.host, server.port()}) << std::endl;
  if (options.beats) {
    std::cout << "vizor: Beats agents send to "
              << to_string(HostPort{options.beats->address.host, server.beats_port()}) << std::endl;
  }
  loop.run();
  return 0;
}

VizorCommand validate(const Words& words, const Invocation& call) {
  VizorCommand command;
  if (call.command.get_name() == "replay") {
    command.replay = call.operands;
    if (command.replay.empty()) {
      throw BadUsage("replay requires an event file, for example: graftd vizor replay run.ndjson");
    }
  } else if (!call.operands.empty()) {
    throw BadUsage("unexpected argument \"" + call.operands.front() +
                   "\"; vizor serve takes only flags");
  }
  require_certs_for("-nodes", words.nodes, words.credentials.certs);
  command.credentials = words.credentials;
  command.insecure = words.insecure;
  command.log_format = parse_choice<LogFormat>(
      "-log-format", words.log_format, {{"text", LogFormat::text}, {"json", LogFormat::json}});
  read_store(words, command);
  read_compare(words, command);
  check_assets(words.assets);
  const HostPort address = read_address(words, "-addr", words.address, port_default);
  command.options.host = address.host;
  command.options.port = address.port;
  command.options.assets_directory = words.assets;
  command.options.hosts = words.hosts;
  if (!command.replay.empty() && !words.tails.empty()) {
    throw BadUsage("-tail: cannot be used with replay; follow files with vizor serve");
  }
  read_ways(words, call.environment, command.options);
  read_access(words, command.options);
  read_chaos(words, command);
  return command;
}

}  // namespace

CliCommand& declare_vizor(CliCommand& graftd, OptionsHandler<VizorCommand> handler) {
  CliCommand& vizor =
      graftd.add_command({.name = "vizor",
                          .operands = "[COMMAND] [flags]",
                          .summary = "web UI: collect, check and visualize the nodes' events",
                          .notes = {{"Event sources", ways_in}},
                          .examples = examples});
  Words& words = vizor.make_state<Words>();
  declare(vizor, words);
  vizor.set_action([&words, handler = std::move(handler)](const Invocation& call) {
    return handler(validate(words, call), call);
  });
  vizor.add_command(
      {.name = "serve", .summary = "show live events (the default command)", .examples = examples});
  vizor.add_command({.name = "replay",
                     .operands = "FILE...",
                     .summary = "show a recorded run; - is standard input",
                     .examples = "graftd vizor replay run.ndjson"});
  add_explain_command(vizor);
  add_check_command(vizor);
  add_compare_command(vizor);
  add_token_command(vizor);
  return vizor;
}

CliCommand& add_vizor_command(CliCommand& graftd) {
  return declare_vizor(graftd, [](const VizorCommand& command, const Invocation&) {
    outlive_hangups();
    return serve(command);
  });
}

}  // namespace graftd
