#pragma once

#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/options/options.hpp"

#include <memory>
#include <optional>

namespace graftd::node {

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

  // Opens the store, then runs the node on the calling thread until it stops. Returns the exit
  // code, or nullopt if the node must run again because it may have to change its cluster. Opening
  // can take long; meanwhile probes are answered, and the progress is logged. Exceptions from
  // open_store() and from opening the peer port propagate.
  std::optional<int> run(StoredFormation& formation);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace graftd::node
