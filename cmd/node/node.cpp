#include "cmd/node/node.hpp"

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/system/log_reopen.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/cluster/etcd_directory.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/monitoring/run_history.hpp"
#include "cmd/node/options/addresses.hpp"
#include "cmd/node/options/certificates.hpp"
#include "cmd/node/options/sizing.hpp"
#include "cmd/node/preflight/preflight.hpp"
#include "cmd/node/process.hpp"
#include "cmd/node/serving/client_settings.hpp"
#include "cmd/subcommands.hpp"
#include "net/http/fd_limit.hpp"
#include "store/heap.hpp"

#include <fmt/format.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <unistd.h>
#include <utility>

namespace graftd::node {
namespace {

// How long events are batched if they go only to a file or standard output; the web UI needs them
// sooner. Each wake-up costs a loaded node throughput: 5% of its writes at 10 ms, and nothing
// measurable at 50 ms.
constexpr std::chrono::milliseconds file_batch_delay{50};

// Until the node runs, it has acknowledged nothing and may block for long while it looks for its
// cluster, so a signal ends the process at once. RunningNode installs its own handlers.
void exit_immediately_on_signal() {
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int) {
      record_exit(clean_exit);
      std::_Exit(0);
    });
  }
}

void raise_fd_limit(Options& options) {
  options.open_files_max = cli::raise_open_file_limit();
  const net::ClientBudgetOptions budget = make_budget_options(options);
  if (budget.limits.connections < net::ClientBudgetOptions().limits.connections) {
    logging::log_warning("open file limit restricts client connections",
                         {{"detail", http::fd_limit_warning(budget, options.open_files_max)}});
  }
}

// Reports a problem with the command itself: as a plain line, unless a program reads the log.
void report_command_problem(logging::Level level,
                            const std::string& text,
                            const std::string& detail) {
  if (logging::is_machine_readable()) {
    logging::log_at(level, logging::Message{text, {{"detail", detail}}});
  } else {
    std::cerr << "graftd node: " << detail << "\n";
  }
}

NodeId choose_node_id(const Options& options, store::DataDirectory& directory) {
  const formation::Record record = read_or_assume_record(directory);
  if (options.id.text.empty()) {
    find_etcd_database(options, record);  // Explains why etcd's data has no ID.
    return store::log::LogStore::stored_node_id(directory);
  }
  if (!options.policy.prefers_stored_id || record.has_obsolete_store() ||
      record.stage == formation::Record::Stage::restoring ||
      !directory.contains("identity")) {  // A first start writes that file after the log.
    return options.id;
  }
  NodeId stored = store::log::LogStore::stored_node_id(directory);
  if (stored != options.id) {
    logging::log_warning("keeping the name that is stored in the data directory",
                         {{"name", stored.text}});
  }
  return stored;
}

}  // namespace

int run_node(const Options& initial_options) {
  store::configure_heap();
  cli::install_sighup_handler();
  logging::initialize(
      initial_options.id.text, initial_options.log_level, initial_options.log_format);
  for (const std::string& warning : initial_options.warnings) {
    report_command_problem(logging::Level::warn, "configuration problem", warning);
  }
  try {
    const std::optional<std::string> unrelated_files =
        unrelated_files_warning(initial_options.data_directory);
    reject_part_of_directory(initial_options.data_directory);
    store::DataDirectory directory(initial_options.member_directory());
    directory.check_format();
    Options options = initial_options;
    options.id = choose_node_id(options, directory);
    logging::initialize(options.id.text, options.log_level, options.log_format);
    if (unrelated_files) {
      logging::log_warning("data directory problem", {{"detail", *unrelated_files}});
    }
    if (options.listed_name != Options::ListedName::unused &&
        is_registered_at_ip_address(options, directory)) {
      advertise_ip_address(options);  // Its peers and clients may not resolve the name.
    }
    raise_fd_limit(options);
    load_certificates(options);
    StoredFormation formation(options, directory);
    Process process(options);
    std::optional<int> exit_code;
    while (!exit_code) {
      exit_immediately_on_signal();
      exit_code = process.run(formation);
    }
    record_exit(*exit_code == 0 ? std::string(clean_exit)
                                : fmt::format("exited with code {}", *exit_code));
    return *exit_code;
  } catch (const StartupError& error) {
    report_command_problem(logging::Level::error, "cannot run node", error.what());
    record_exit(fmt::format("exited with code {}", error.exit_code));
    return error.exit_code;
  } catch (const store::StoreTooLargeError& error) {
    report_command_problem(logging::Level::error,
                           "cannot run node",
                           describe_memory_shortage(initial_options, error.memory_bytes));
    return 1;
  } catch (const std::exception&) {
    record_exit("exited after an error that its log names");
    throw;
  }
}

void add_node_command(cli::Command& graftd, bool is_raftnode) {
  const auto run = [](const Options& options, const cli::Invocation&) { return run_node(options); };
  const auto check = [](const Options& options, const cli::Invocation&) {
    cli::install_sighup_handler();
    return run_preflight_checks(options);
  };
  declare_command(graftd, run, check, {.defaults_to_auto_trace = is_raftnode});
}

event::NodeStart make_start_event(const Options& options, bool has_converted) {
  const auto to_microseconds = [](Duration duration) { return duration.count(); };
  return {.version = GRAFTD_VERSION,
          .pid = getpid(),
          .host = cli::host_name(),
          .boot_id = cli::machine_boot_id(),
          .time_ns = cli::time_namespace(),
          .http = to_string(options.http_advertised),
          .raft = to_string(options.raft_advertised),
          .params = {{"el_min", to_microseconds(options.replica.election_timeout)},
                     {"el_max", 2 * to_microseconds(options.replica.election_timeout)},
                     {"hb", to_microseconds(options.replica.heartbeat_interval)},
                     {"batch", static_cast<std::int64_t>(options.replica.append_entries_max)},
                     {"converted", has_converted ? 1 : 0}}};
}

sinks::Options make_event_stream_options(const Options& options) {
  sinks::Options stream;
  if (options.replica.trace <= event::TraceLevel::summary) {
    return stream;
  }
  const bool to_stdout = options.events_file == "-";
  stream.descriptor = to_stdout ? STDOUT_FILENO : -1;
  stream.file = to_stdout ? "" : options.events_file;
  stream.vizor = options.vizor_url;
  stream.certificates = cli::credentials_for_vizor(options.vizor_url).certificates;
  if (options.vizor_url.empty()) {
    stream.batch_delay = file_batch_delay;
  }
  return stream;
}

}  // namespace graftd::node
