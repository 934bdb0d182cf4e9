#pragma once

#include "cmd/bench/connection.hpp"
#include "cmd/bench/options.hpp"
#include "cmd/bench/result.hpp"
#include "cmd/cli/client_events.hpp"

#include <functional>
#include <string>
#include <vector>

namespace graftd::bench {

// What surrounds a run.
struct Env {
  std::vector<Target> targets;
  Duration timeout = std::chrono::seconds(5);  // of one request
  bool local = false;                          // reads ask for what the node has
  std::string session_prefix;                  // what the names of sessions begin with
  cli::OperationReporter* reporter = nullptr;  // told of every request, but of no local read
  // Each second, with what was measured until now; also while warming up.
  std::function<void(const Result&, bool warming_up)> on_progress;
};

// Sends until the time is up, the count is reached or SIGINT comes, and waits for the answers to
// what is under way. Nothing is sent again: an error is an error. After one, a connection waits a
// little, so that a cluster without a leader is not stormed.
Result run_benchmark(const Options& options, const Env& env);

}  // namespace graftd::bench
