// The verb watch: prints what happens to keys, or runs a command for each change, until somebody
// ends it. When a node goes away, another one is asked for all that comes behind the last one seen.
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/cluster_client.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/client/subprocess.hpp"
#include "net/http/client.hpp"
#include "net/http/message.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/json.hpp>

#include <chrono>
#include <iostream>
#include <optional>
#include <thread>

namespace graftd {
namespace {

namespace json = boost::json;
using Clock = std::chrono::steady_clock;

constexpr Duration connect_timeout = std::chrono::seconds(1);
// A node gives a sign of life so often; who misses two of them asks another node.
constexpr std::string_view mark = "5s";
constexpr Duration silence_max = std::chrono::seconds(11);
constexpr Duration pause_between_rounds = std::chrono::milliseconds(100);

class Watcher {
 public:
  explicit Watcher(ClientRun& run)
      : run_(run),
        range_((run.options.prefix ? "prefix=" : "key=") + percent_encode(run.operands.front())),
        command_(run.operands.begin() + 1, run.operands.end()),
        next_(run.options.since) {}

  int watch() {
    Clock::time_point heard = Clock::now();
    for (;;) {
      std::string said;
      for (const HostPort& endpoint : run_.caller.endpoints()) {
        heard_now_ = false;
        const HttpResult result = follow(endpoint);
        if (exit_code_) {
          return *exit_code_;
        }
        if (result.has_value() && is_of_node(*result) && result->status / 100 == 4 &&
            result->status != status_busy) {
          return refuse(run_, *result);
        }
        said += "\n  " + saying_of(endpoint, result);
        heard = heard_now_ ? Clock::now() : heard;
      }
      if (Clock::now() - heard > run_.options.timeout) {
        run_.streams.err << "graftd client: watch failed on every endpoint:" << said << "\n";
        return client_exit_unreachable;
      }
      std::this_thread::sleep_for(pause_between_rounds);
    }
  }

 private:
  static constexpr unsigned status_busy = 429;

  HttpResult follow(const HostPort& endpoint) {
    HttpRequest request;
    request.method = "GET";
    request.target = "/v1/watch?" + range_ + "&progress_interval=" + std::string(mark) +
                     (next_.empty() ? "" : "&start_revision=" + next_);
    request.headers.emplace_back("Accept", "application/x-ndjson");
    std::string rest;  // of a line that is not whole yet
    return connection_to_node(endpoint, connect_timeout)
        .follow(request, silence_max, [&](std::string_view part) {
          rest += part;
          std::size_t begin = 0;
          for (std::size_t end = 0; (end = rest.find('\n', begin)) != std::string::npos;) {
            if (!take(rest.substr(begin, end - begin))) {
              return false;
            }
            begin = end + 1;
          }
          rest.erase(0, begin);
          return true;
        });
  }

  // What one revision did, or a mark. False: there is no going on.
  bool take(const std::string& line) {
    boost::system::error_code failure;
    const json::value said = json::parse(line, failure);
    const json::object* message = failure ? nullptr : said.if_object();
    const json::value* revision = message != nullptr ? message->if_contains("revision") : nullptr;
    if (revision == nullptr || !revision->is_int64()) {
      return false;  // an error: whoever is asked next says it again, or knows better
    }
    heard_now_ = true;
    if (const json::value* changes = message->if_contains("changes")) {
      if (run_.options.output == Output::json && command_.empty()) {
        run_.streams.out << line << "\n";
      } else if (const json::array* all = changes->if_array()) {
        for (const json::value& change : *all) {
          tell(change.as_object(), revision->get_int64());
        }
      }
      run_.streams.out << std::flush;
      if (!run_.streams.out) {  // nobody reads it any more
        exit_code_ = 0;
        return false;
      }
    }
    next_ = std::to_string(revision->get_int64() + 1);
    return true;
  }

  void tell(const json::object& change, std::int64_t revision) {
    const bool is_gone = change.contains("deleted");
    const std::string key = bytes_in(change, "key");
    const std::string value = bytes_in(change, "value");
    if (command_.empty()) {
      const bool is_raw = run_.options.output == Output::raw;
      run_.streams.out << (is_raw    ? value
                           : is_gone ? "del\t" + key + "\n"
                                     : "put\t" + key + "\t" + value + "\n");
      return;
    }
    const int exit_code =
        run_program({.words = command_,
                     .variables = {{"GRAFTD_EVENT", is_gone ? "del" : "put"},
                                   {"GRAFTD_KEY", key},
                                   {"GRAFTD_VALUE", value},
                                   {"GRAFTD_REVISION", std::to_string(revision)}}},
                    value);
    if (exit_code != 0) {
      run_.streams.err << "graftd client: " << command_.front() << " exited with code " << exit_code
                       << " after a change to " << key << "; continuing\n";
    }
  }

  ClientRun& run_;
  std::string range_;
  std::vector<std::string> command_;
  std::string next_;  // the first revision that is to be told; empty: from now on
  bool heard_now_ = false;
  std::optional<int> exit_code_;
};

}  // namespace

int watch_keys(ClientRun& run) {
  if (run.operands.empty()) {
    throw BadUsage("watch takes a key, or a key prefix with -prefix: watch app/config");
  }
  return Watcher(run).watch();
}

}  // namespace graftd
