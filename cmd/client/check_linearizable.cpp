// `graftd client check linearizable`: concurrent clients read, write and compare-and-set temporary
// keys through all endpoints. The recorded history of each key is then checked for linearizability.
// The exit code is 0 if all histories are linearizable, and 1 if one is not or cannot be decided.
#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/random.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"
#include "viz/check/linearizability.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <deque>
#include <iostream>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace graftd::client {
namespace {

constexpr std::size_t check_client_count = 16;
constexpr std::size_t active_key_count = 4;
// After this many operations a key is replaced by a new one, because the search is fast only on
// short histories.
constexpr std::size_t operations_per_key = 200;
constexpr Duration request_timeout = std::chrono::seconds(2);
constexpr Duration check_retry_delay = std::chrono::milliseconds(50);

struct HistoryEntry {
  viz::check::Operation operation;
  std::string endpoint;  // The endpoint that received the request.
};

// The operations of all clients, grouped by key. One logical clock orders all invocations and
// returns. The record_ methods are thread-safe.
class OperationHistory {
 public:
  explicit OperationHistory(std::string key_prefix) : key_prefix_(std::move(key_prefix)) {}

  // Picks one of the active keys, stores its name in `key`, and records that `operation` starts on
  // it. Returns the ID for record_return(), which encodes the key and the position in its history.
  std::size_t record_invoke(std::string& key,
                            viz::check::Operation operation,
                            const std::string& endpoint) {
    const std::lock_guard lock(mutex_);
    const std::size_t slot = random_.below(active_key_count);
    std::size_t& current = key_by_slot_[slot];
    if (current == 0 || keys_[current - 1].size() >= operations_per_key) {
      keys_.emplace_back();
      current = keys_.size();
    }
    key = fmt::format("{}/{}", key_prefix_, current);
    operation.called = ++logical_time_;
    keys_[current - 1].push_back({std::move(operation), endpoint});
    return (current - 1) * 2 * operations_per_key + keys_[current - 1].size() - 1;
  }

  // Records the result of an operation. `operation` includes the result, or is nullopt if the
  // operation certainly had no effect. If the outcome is not known, the operation stays open.
  void record_return(std::size_t operation_id,
                     std::optional<viz::check::Operation> operation,
                     bool is_outcome_known) {
    const std::lock_guard lock(mutex_);
    HistoryEntry& entry =
        keys_[operation_id / (2 * operations_per_key)][operation_id % (2 * operations_per_key)];
    if (!operation) {
      operation = viz::check::Operation{};  // A read that never returns constrains nothing.
      is_outcome_known = false;
    }
    operation->called = entry.operation.called;
    operation->returned = is_outcome_known ? std::optional(++logical_time_) : std::nullopt;
    entry.operation = std::move(*operation);
  }

  const std::deque<std::vector<HistoryEntry>>& keys() const { return keys_; }

 private:
  std::string key_prefix_;
  std::mutex mutex_;
  Random random_{cli::random_number()};
  std::size_t key_by_slot_[active_key_count] = {};  // Index in keys_ plus 1; 0 if unassigned.
  std::deque<std::vector<HistoryEntry>> keys_;
  std::uint64_t logical_time_ = 0;
};

std::string quote_value(const std::optional<std::string>& value) {
  return value ? fmt::format("\"{}\"", *value) : "nothing";
}

// One of the concurrent clients. It sends random operations to random endpoints.
class CheckClient {
 public:
  CheckClient(const Context& context, OperationHistory& history, std::size_t client_id)
      : history_(history),
        is_local_(context.options.local),
        client_id_(client_id),
        endpoints_(context.cluster.endpoints()),
        random_(cli::random_number() + client_id) {}

  void run(const std::atomic<bool>& should_stop) {
    while (!should_stop) {
      const HostPort& endpoint = endpoints_[random_.below(endpoints_.size())];
      if (!connection_ || connection_->endpoint() != endpoint) {
        connection_ = cli::make_node_client(endpoint, request_timeout);
      }
      if (!perform_operation()) {
        std::this_thread::sleep_for(check_retry_delay);
      }
    }
  }

 private:
  // Sends one random operation and records it. Returns false if the request failed.
  bool perform_operation() {
    const std::uint64_t choice = random_.below(10);
    viz::check::Operation operation;
    operation.kind = choice < 5   ? viz::check::OperationKind::read
                     : choice < 8 ? viz::check::OperationKind::write
                                  : viz::check::OperationKind::compare_and_set;
    if (operation.kind != viz::check::OperationKind::read) {
      operation.value = fmt::format("{}.{}", client_id_, ++write_count_);
      operation.expected = last_seen_;
    }
    std::string key;
    const std::size_t operation_id =
        history_.record_invoke(key, operation, to_string(connection_->endpoint()));
    const cli::HttpResult result =
        connection_->call(build_request(operation, key), request_timeout);
    return record_result(operation_id, std::move(operation), result);
  }

  http::Request build_request(const viz::check::Operation& operation,
                              const std::string& key) const {
    http::Request request;
    request.method = operation.kind == viz::check::OperationKind::read    ? "GET"
                     : operation.kind == viz::check::OperationKind::write ? "PUT"
                                                                          : "POST";
    request.target = fmt::format("/v1/kv/{}?timeout=1s", http::percent_encode(key));
    if (operation.kind == viz::check::OperationKind::read) {
      request.target += is_local_ ? "&level=local" : "";
    } else if (operation.kind == viz::check::OperationKind::write) {
      request.body = *operation.value;
    } else {
      const std::string condition = operation.expected
                                        ? fmt::format("\"value\":\"{}\"", *operation.expected)
                                        : std::string("\"version\":0");
      request.target = "/v1/txn?timeout=1s";
      request.body = "{\"if\":[{\"key\":\"" + key + "\"," + condition + "}],\"then\":[{\"put\":\"" +
                     key + "\",\"value\":\"" + *operation.value + "\"}]}";
    }
    return request;
  }

  bool record_result(std::size_t operation_id,
                     viz::check::Operation operation,
                     const cli::HttpResult& result) {
    const bool is_node_response = result.has_value() && http::is_from_node(*result);
    const unsigned status = is_node_response ? result->status : 0;
    const bool is_ok = status / 100 == 2;
    if (operation.kind == viz::check::OperationKind::read) {
      const bool has_read_result = is_ok || status == status_not_found;
      operation.value = is_ok ? std::optional(result->body) : std::nullopt;
      last_seen_ = has_read_result ? operation.value : last_seen_;
      history_.record_return(
          operation_id, has_read_result ? std::optional(operation) : std::nullopt, true);
      return has_read_result;
    }
    operation.succeeded = operation.kind == viz::check::OperationKind::write ||
                          (is_ok && result->body.starts_with("{\"succeeded\":true"));
    const bool had_no_effect = is_node_response
                                   ? cli::is_definite_failure(status, true) && !is_ok
                                   : !result.has_value() && !result.error().maybe_handled;
    history_.record_return(
        operation_id, had_no_effect ? std::nullopt : std::optional(operation), is_ok);
    return is_ok;
  }

  OperationHistory& history_;
  bool is_local_;
  std::size_t client_id_;
  std::vector<HostPort> endpoints_;
  Random random_;
  std::optional<http::Client> connection_;
  std::optional<std::string> last_seen_;  // The last value read; compare-and-set expects it.
  std::uint64_t write_count_ = 0;
};

// Returns the history as it was at the logical time `time`: later invocations are dropped, and
// operations that returned later are open.
std::vector<viz::check::Operation> history_prefix(const std::vector<HistoryEntry>& entries,
                                                  std::uint64_t time) {
  std::vector<viz::check::Operation> operations;
  for (const HistoryEntry& entry : entries) {
    if (entry.operation.called <= time) {
      operations.push_back(entry.operation);
      if (operations.back().returned > time) {
        operations.back().returned.reset();
      }
    }
  }
  return operations;
}

std::string describe_operation(const viz::check::Operation& operation) {
  switch (operation.kind) {
    case viz::check::OperationKind::read:
      return "read " + quote_value(operation.value);
    case viz::check::OperationKind::write:
      return "wrote " + quote_value(operation.value);
    default:
      return fmt::format("{}{} to {}",
                         operation.succeeded ? "changed " : "did not change ",
                         quote_value(operation.expected),
                         quote_value(operation.value));
  }
}

struct ViolationLine {
  const HistoryEntry* entry = nullptr;
  bool is_violation = false;
};

// Returns the first response that makes the history non-linearizable, and the few responses before
// it. Reorders `entries`; the result points into it.
std::vector<ViolationLine> lines_before_violation(std::vector<HistoryEntry>& entries) {
  constexpr std::size_t lines_max = 12;
  // Open operations are not printed, but they stay in the history because they can explain a read.
  const auto first_open =
      std::partition(entries.begin(), entries.end(), [](const HistoryEntry& entry) {
        return entry.operation.returned.has_value();
      });
  std::ranges::sort(entries.begin(), first_open, {}, [](const HistoryEntry& entry) {
    return *entry.operation.returned;
  });
  const auto violation = std::find_if(entries.begin(), first_open, [&](const HistoryEntry& entry) {
    return viz::check::check_linearizability(history_prefix(entries, *entry.operation.returned)) ==
           viz::check::Linearizability::no;
  });
  const auto end = violation == first_open ? violation : std::next(violation);
  const auto count = std::min<std::ptrdiff_t>(end - entries.begin(), lines_max);
  std::vector<ViolationLine> lines;
  for (auto entry = end - count; entry != end; ++entry) {
    lines.push_back({.entry = &*entry, .is_violation = entry == violation});
  }
  return lines;
}

void print_violation(std::ostream& out, std::vector<HistoryEntry> entries) {
  for (const auto& [entry, is_violation] : lines_before_violation(entries)) {
    out << (is_violation ? "> " : "  ") << entry->operation.called << " to "
        << *entry->operation.returned << ", at " << entry->endpoint << ": "
        << describe_operation(entry->operation) << "\n";
  }
}

std::string format_violation_json(std::vector<HistoryEntry> entries) {
  std::string json;
  for (const auto& [entry, is_violation] : lines_before_violation(entries)) {
    json += (json.empty() ? "" : ",") + std::string("{\"called\":") +
            std::to_string(entry->operation.called) +
            ",\"returned\":" + std::to_string(*entry->operation.returned) + ",\"at\":\"" +
            entry->endpoint + "\",\"text\":";
    append_json_string(json, describe_operation(entry->operation));
    json += is_violation ? ",\"wrong\":true}" : "}";
  }
  return fmt::format("[{}]", json);
}

// Prints the violation, or that the check was undecided, and returns the exit code.
int report_check_failure(const Context& context,
                         viz::check::Linearizability verdict,
                         const std::vector<HistoryEntry>& key_history) {
  const bool is_violated = verdict == viz::check::Linearizability::no;
  if (context.options.output == OutputFormat::json) {
    context.streams.out << "{\"linearizable\":" << (is_violated ? "false" : "null")
                        << ",\"answers\":" << format_violation_json(key_history) << "}\n";
  } else {
    context.streams.out
        << (is_violated
                ? "not linearizable: no order of operations explains the responses for one key\n"
                : "undecided: too many responses were lost\n");
    print_violation(context.streams.out, key_history);
  }
  return exit_failure;
}

std::size_t count_responses(const OperationHistory& history) {
  std::size_t responses = 0;
  for (const std::vector<HistoryEntry>& key_history : history.keys()) {
    responses +=
        static_cast<std::size_t>(std::ranges::count_if(key_history, [](const HistoryEntry& entry) {
          return entry.operation.returned.has_value();
        }));
  }
  return responses;
}

// Waits for `duration`, or until SIGINT or SIGTERM. After a signal the caller still checks the
// history so far and deletes the keys.
void wait_unless_interrupted(Duration duration) {
  boost::asio::io_context loop(1);
  boost::asio::signal_set signals(loop, SIGINT, SIGTERM);
  boost::asio::steady_timer timer(loop, duration);
  signals.async_wait([&](const boost::system::error_code&, int) { loop.stop(); });
  timer.async_wait([&](const boost::system::error_code&) { loop.stop(); });
  loop.run();
}

}  // namespace

int run_check(Context& context) {
  if (context.operands.size() == 1 && context.operands.front() == "etcd") {
    return run_check_etcd(context);
  }
  if (context.operands.size() != 1 || context.operands.front() != "linearizable") {
    throw cli::UsageError("name the check to run: check linearizable, or check etcd");
  }
  if (context.options.compact || context.options.quota_bytes > 0) {
    throw cli::UsageError("-compact and -quota apply only to check etcd");
  }
  const std::string key_prefix = fmt::format("check-{}", cli::random_number());
  OperationHistory history(key_prefix);
  std::atomic<bool> should_stop = false;
  std::vector<std::thread> threads;
  std::deque<CheckClient> clients;
  for (std::size_t i = 0; i < check_client_count; ++i) {
    CheckClient& client = clients.emplace_back(context, history, i);
    threads.emplace_back([&client, &should_stop] { client.run(should_stop); });
  }
  {
    cli::ProgressLine line(context.streams);
    line.update(fmt::format("{} clients are reading and writing for {}; press Ctrl-C to stop early",
                            check_client_count,
                            cli::format_duration(context.options.bench.duration)));
    wait_unless_interrupted(context.options.bench.duration);
  }
  should_stop = true;
  for (std::thread& thread : threads) {
    thread.join();
  }
  const std::size_t response_count = count_responses(history);
  if (response_count == 0) {
    context.streams.err << "graftd client: no endpoint responded, so nothing was checked\n";
    return exit_unavailable;
  }
  context.cluster.call(
      "DELETE", "/v1/kv", fmt::format("prefix={}/", key_prefix), "", cli::RequestKind::write);
  for (const std::vector<HistoryEntry>& key_history : history.keys()) {
    const viz::check::Linearizability verdict =
        viz::check::check_linearizability(history_prefix(key_history, ~std::uint64_t{0}));
    if (verdict != viz::check::Linearizability::yes) {
      return report_check_failure(context, verdict, key_history);
    }
  }
  if (context.options.output == OutputFormat::json) {
    context.streams.out << "{\"linearizable\":true,\"answered\":" << response_count
                        << ",\"clients\":" << check_client_count
                        << ",\"keys\":" << history.keys().size() << "}\n";
  } else {
    context.streams.out << "linearizable: " << response_count << " responses to "
                        << check_client_count << " clients on " << history.keys().size()
                        << " keys\n";
  }
  return 0;
}

}  // namespace graftd::client
