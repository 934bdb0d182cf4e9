// The subcommand watch, which prints changes to keys, or runs a program for each change, until it
// is interrupted. If a node fails, the watch resumes on another endpoint after the last revision
// seen.
#include "cmd/cli/cluster/cluster_client.hpp"
#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/subprocess.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/client/supervised_process.hpp"
#include "core/text/json_writer.hpp"
#include "net/http/client.hpp"
#include "net/http/message.hpp"
#include "net/http/served_by_header.hpp"
#include "store/file_descriptor.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <expected>
#include <iostream>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

namespace graftd::client {
namespace {

namespace json = boost::json;
using Clock = std::chrono::steady_clock;

constexpr Duration connect_timeout = std::chrono::seconds(1);
// The node sends a progress notification at this interval. After two are missed
// (watch_idle_timeout), the client moves to the next endpoint.
constexpr std::string_view progress_interval = "5s";
constexpr Duration watch_idle_timeout = std::chrono::seconds(11);
constexpr Duration watch_retry_delay = std::chrono::milliseconds(100);

std::atomic<bool> is_watch_terminated = false;

// Runs `options` with `input` as its standard input, and returns its exit code. If SIGTERM arrives
// meanwhile, ends the program and its descendants, and then this process.
int run_until_sigterm(cli::SpawnOptions options, const std::string& input) {
  const store::FileDescriptor input_file(cli::make_memfd(input));
  if (!input_file) {
    throw std::system_error(
        errno, std::generic_category(), "cannot buffer the value for the program");
  }
  options.stdin_fd = input_file.get();
  const auto previous_handler = std::signal(SIGTERM, [](int) { is_watch_terminated = true; });
  std::optional<ProgramExit> exit;
  {
    SupervisedProcess program(options);
    while (!exit && !is_watch_terminated) {
      exit = program.wait(watch_retry_delay);
    }
    if (is_watch_terminated) {
      program.terminate();
    }
  }
  std::signal(SIGTERM, previous_handler);
  if (is_watch_terminated) {
    std::raise(SIGTERM);  // The caller sees the same status as when no program is running.
    std::_Exit(cli::signal_exit_base + SIGTERM);  // The first process of a container survives that.
  }
  return exit->code;
}

class Watcher {
 public:
  explicit Watcher(Context& context)
      : context_(context),
        range_query_((context.options.prefix ? "prefix=" : "key=") +
                     http::percent_encode(context.operands.front())),
        command_(context.operands.begin() + 1, context.operands.end()) {}

  int watch() {
    if (const auto started = resolve_start(); !started) {
      return report_failure(context_, started.error());
    }
    Clock::time_point last_contact = Clock::now();
    for (;;) {
      std::string errors;
      for (const HostPort& endpoint : context_.cluster.endpoints()) {
        received_message_ = false;
        const cli::HttpResult result = stream_from(endpoint);
        if (exit_code_) {
          return *exit_code_;
        }
        if (result.has_value() && http::is_from_node(*result) && result->status / 100 == 4 &&
            result->status != status_too_many_requests) {
          return report_error(context_, *result);
        }
        errors += "\n  " + cli::describe_failure(endpoint, result);
        if (received_message_) {
          last_contact = Clock::now();
        }
      }
      if (Clock::now() - last_contact > context_.options.timeout) {
        context_.streams.err << "graftd client: watch failed on every endpoint:" << errors << "\n";
        return exit_unavailable;
      }
      std::this_thread::sleep_for(watch_retry_delay);
    }
  }

 private:
  static constexpr unsigned status_too_many_requests = 429;

  // Sets the first revision from -since. The error is the request that failed to convert a time.
  std::expected<void, cli::CallResult> resolve_start() {
    const When& since = context_.options.since;
    if (since.revision) {
      next_revision_ = std::to_string(since.revision->value);
    } else if (since.time) {
      // A listing reports the revision at which it was read.
      const std::string query = fmt::format("prefix={}&limit=1&keys{}",
                                            http::percent_encode(context_.operands.front()),
                                            read_parameters(since));
      cli::CallResult result =
          context_.cluster.call("GET", "/v1/kv", query, "", cli::RequestKind::read);
      if (!result || !is_success(*result)) {
        return std::unexpected(std::move(result));
      }
      next_revision_ = std::to_string(numeric_header(*result, "x-graftd-revision").value_or(0) + 1);
    }
    return {};
  }

  cli::HttpResult stream_from(const HostPort& endpoint) {
    http::Request request;
    request.method = "GET";
    request.target = fmt::format("/v1/watch?{}&progress_interval={}{}",
                                 range_query_,
                                 progress_interval,
                                 next_revision_.empty() ? "" : "&start_revision=" + next_revision_);
    request.headers.emplace_back("Accept", "application/x-ndjson");
    std::string partial_line;  // Received bytes that do not form a complete line yet.
    return cli::make_node_client(endpoint, connect_timeout)
        .stream(request, watch_idle_timeout, [&](std::string_view chunk) {
          partial_line += chunk;
          std::size_t begin = 0;
          std::size_t end = partial_line.find('\n');
          while (end != std::string::npos) {
            if (!handle_line(partial_line.substr(begin, end - begin))) {
              return false;
            }
            begin = end + 1;
            end = partial_line.find('\n', begin);
          }
          partial_line.erase(0, begin);
          return true;
        });
  }

  // Handles one line of the stream: the changes of one revision, or a progress notification.
  // Returns false to close the stream.
  bool handle_line(const std::string& line) {
    boost::system::error_code ec;
    const json::value parsed = json::parse(line, ec);
    const json::object* message = ec ? nullptr : parsed.if_object();
    const json::value* revision = message != nullptr ? message->if_contains("revision") : nullptr;
    if (revision == nullptr || !revision->is_int64()) {
      // An error line. The next endpoint either repeats the error or serves the watch.
      return false;
    }
    received_message_ = true;
    if (const json::value* changes = message->if_contains("changes")) {
      if (context_.options.output == OutputFormat::json && command_.empty()) {
        context_.streams.out << line << "\n";
      } else if (const json::array* change_list = changes->if_array()) {
        for (const json::value& change : *change_list) {
          handle_change(change.as_object(), revision->get_int64());
        }
      }
      context_.streams.out << std::flush;
      if (!context_.streams.out) {  // The reader of our output has exited.
        exit_code_ = 0;
        return false;
      }
    }
    next_revision_ = std::to_string(revision->get_int64() + 1);
    return true;
  }

  void handle_change(const json::object& change, std::int64_t revision) {
    const bool is_deleted = change.contains("deleted");
    const std::string key = bytes_field(change, "key");
    const std::string value = bytes_field(change, "value");
    if (command_.empty()) {
      if (context_.options.output == OutputFormat::raw) {
        cli::print_value(context_.streams, value);
      } else if (is_deleted) {
        context_.streams.out << "del\t" << escape_controls(key) << "\n";
      } else {
        context_.streams.out << "put\t" << escape_controls(key) << "\t";
        cli::print_value(context_.streams, value + "\n");
      }
      return;
    }
    const cli::EnvVars variables = {{cli::program_variable::event, is_deleted ? "del" : "put"},
                                    {cli::program_variable::key, key},
                                    {cli::program_variable::value, value},
                                    {cli::program_variable::revision, std::to_string(revision)}};
    report_omitted(variables, key);
    const int exit_code = run_until_sigterm(
        {.argv = command_, .env_vars = variables, .passed_fds = passed_fds_}, value);
    if (exit_code != 0) {
      context_.streams.err << "graftd client: " << command_.front() << " exited with code "
                           << exit_code << " after a change to " << key << "; continuing\n";
    }
  }

  // Names each of `variables` that cli::spawn_program() cannot pass to the program.
  void report_omitted(const cli::EnvVars& variables, const std::string& key) {
    for (const auto& [name, text] : variables) {
      if (!cli::fits_in_environment(name, text)) {
        context_.streams.err
            << fmt::format(
                   "graftd client: {} is not set for the change to {}, because a variable cannot "
                   "hold {}{}\n",
                   name,
                   escape_controls(key),
                   text.contains('\0') ? "a NUL byte" : fmt::format("{} bytes", text.size()),
                   name == cli::program_variable::value ? "; read the value from standard input"
                                                        : "")
            << std::flush;
      }
    }
  }

  Context& context_;
  std::string range_query_;
  std::vector<std::string> command_;
  const std::vector<int> passed_fds_ = cli::inheritable_fds();
  std::string next_revision_;  // The revision to resume from; empty to start with the next change.
  bool received_message_ = false;
  std::optional<int> exit_code_;
};

}  // namespace

int run_watch(Context& context) {
  if (context.operands.empty()) {
    throw cli::UsageError("watch takes a key, or a key prefix with -prefix: watch app/config");
  }
  return Watcher(context).watch();
}

}  // namespace graftd::client
