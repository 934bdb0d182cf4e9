#pragma once

#include "cmd/node/open_store.hpp"
#include "cmd/node/options.hpp"

#include <memory>
#include <vector>

namespace graftd::node {

// The exit code of a node that its cluster has rejected: the node was removed, or another node has
// its name or its data. A restart does not help; an operator must intervene.
constexpr int exit_rejected = 4;

// The result of Process::run(): why the node stopped, and what the caller must do with the data
// directory.
struct RunResult {
  int exit_code = 0;
  // True if the cluster rejected the node before it ever was a member. The caller then wipes the
  // data directory.
  bool never_joined = false;
  // If not empty, the caller must empty the data directory and run the node again, joining through
  // these client addresses. They belong to another cluster or, if `diverged` is set, to the node's
  // own.
  std::vector<HostPort> rejoin_endpoints{};
  // True if the node has committed entries that its cluster lost. The caller must archive the data
  // before the node rejoins.
  bool diverged = false;
};

// One run of a node: owns the event loop, the client port and, once the store is open, the
// RunningNode. Call run() once; to run the node again, create a new Process.
class Process {
 public:
  // Opens the client port before the store is opened, so that a port conflict leaves the data
  // untouched. Throws std::runtime_error if the port cannot be opened.
  explicit Process(const Options& options);
  // Releases the client port and the event loop. Does not shut the node down gracefully; run() does
  // that before it returns.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Opens the store in `directory`, then runs the node on the calling thread until it stops: on
  // SIGINT or SIGTERM, after a rejection or removal, or in order to rejoin a cluster. Opening can
  // take long; meanwhile probes are answered, and the progress is logged. Exceptions from
  // open_store() and from opening the peer port propagate.
  RunResult run(store::DataDirectory& directory);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace graftd::node
