#include "cmd/node/node.hpp"

#include "cmd/cli/credentials.hpp"
#include "cmd/cli/log_reopen.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/http.hpp"
#include "cmd/node/open_store.hpp"
#include "cmd/node/preflight.hpp"
#include "cmd/node/process.hpp"
#include "cmd/subcommands.hpp"
#include "net/http/fd_limit.hpp"
#include "net/tls/certificates.hpp"
#include "store/state/wipe.hpp"

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <unistd.h>
#include <utility>

namespace graftd {
namespace {

// A page shows events as they happen; who reads a file or stdout has time. Each wake-up for them
// takes from a node that is loaded: 5 % of its writes at 10 ms, nothing to be seen at 50.
constexpr std::chrono::milliseconds gathering_for_files{50};

// Until the node runs it has promised nobody anything, and may be asking for a cluster for long.
void end_at_once_when_asked() {
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int) { std::_Exit(0); });
  }
}

void take_open_files(NodeOptions& options) {
  options.files_max = raise_open_files();
  const HttpServerOptions http = http_options_of(options);
  if (http.connections_max < HttpServerOptions().connections_max) {
    log_warning("open file limit restricts client connections",
                {{"detail", few_connections_sentence(http, options.files_max)}});
  }
}

void take_certificates(NodeOptions& options) {
  if (!options.certs.empty()) {
    options.certificates = std::make_shared<Certificates>(
        CertificatesOptions{.folder = options.certs,
                            .serves = true,
                            .member = options.id.text,
                            .tolerates_plain = options.insecure,
                            .tell = detail_logger(LogLevel::info, "TLS certificate status"),
                            .warn = detail_logger(LogLevel::warn, "TLS certificate problem")});
    use_credentials({options.certificates});
  }
}

RunEnd run_once(const NodeOptions& options, DataDirectory& directory) {
  end_at_once_when_asked();
  NodeProcess process(options);
  return process.run([&] { return open_store(options, directory); });
}

// Reports a problem with the command itself: as a plain line, unless a program reads the log.
void report_command_problem(LogLevel level, const std::string& text, const std::string& detail) {
  if (log_is_machine_read()) {
    log_at(level, LogMessage{text, {{"detail", detail}}});
  } else {
    std::cerr << "graftd node: " << detail << "\n";
  }
}

// Until SIGINT or SIGTERM; returns the exit code.
int run_node(const NodeOptions& wanted) {
  start_log(wanted.id.text, wanted.log_level, wanted.log_format);
  for (const std::string& warning : wanted.warnings) {
    report_command_problem(LogLevel::warn, "configuration problem", warning);
  }
  try {
    const std::string foreign = foreign_files_sentence(wanted.data_directory);
    DataDirectory directory(wanted.data_directory);
    NodeOptions options = wanted;
    if (options.id.text.empty()) {
      options.id = LogStore::held_node(directory);
    }
    start_log(options.id.text, options.log_level, options.log_format);
    for (const std::string& warning : {foreign, directory.warning()}) {
      if (!warning.empty()) {
        log_warning("data directory problem", {{"detail", warning}});
      }
    }
    take_open_files(options);
    take_certificates(options);
    RunEnd end = run_once(options, directory);
    while (!end.way_back.empty()) {
      if (end.overruled) {
        log_warning("moved diverged data aside; rejoining with an empty log",
                    {{"path", directory.path_of(set_aside_stores(directory))}});
      }
      leave_cluster(directory);
      options.join = std::move(end.way_back);
      end = run_once(options, directory);
    }
    if (end.never_joined) {
      leave_cluster(directory);
    }
    return end.exit_code;
  } catch (const CannotRun& failure) {
    report_command_problem(LogLevel::error, "cannot run node", failure.what());
    return failure.exit_code;
  }
}

}  // namespace

void add_node_command(CliCommand& graftd) {
  const auto run = [](const NodeOptions& options, const Invocation&) {
    outlive_hangups();
    return run_node(options);
  };
  const auto check = [](const NodeOptions& options, const Invocation&) {
    outlive_hangups();
    return check_node(options);
  };
  declare_node(graftd, run, check);
}

event::NodeStart start_event(const NodeOptions& options) {
  const auto us = [](Duration duration) { return duration.count(); };
  return {.version = GRAFTD_VERSION,
          .pid = getpid(),
          .host = host_name(),
          .boot_id = machine_boot_id(),
          .time_ns = time_namespace(),
          .http = to_string(options.http_advertised),
          .raft = to_string(options.raft_advertised),
          .params = {{"el_min", us(options.core.election_timeout)},
                     {"el_max", 2 * us(options.core.election_timeout)},
                     {"hb", us(options.core.heartbeat_interval)},
                     {"batch", static_cast<std::int64_t>(options.core.append_entries_max)}}};
}

EventStreamOptions stream_options_of(const NodeOptions& options) {
  EventStreamOptions stream;
  const bool to_output = options.events_file == "-";
  stream.descriptor = to_output ? STDOUT_FILENO : -1;
  stream.file = to_output ? "" : options.events_file;
  stream.vizor = options.vizor_url;
  stream.certificates = credentials_for_vizor(options.vizor_url).certificates;
  if (options.vizor_url.empty()) {
    stream.gathering = gathering_for_files;
  }
  return stream;
}

}  // namespace graftd
