#pragma once

#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/options/options.hpp"

#include <memory>
#include <optional>

namespace graftd::node {

// Runs a node, perhaps several times. Each run has its own event loop and, once the store is open,
// its own RunningNode. The client port stays open in between.
class Process {
 public:
  // Opens the client port before the store is opened, so that a port conflict leaves the data
  // untouched. Throws std::runtime_error if the port cannot be opened.
  explicit Process(const Options& options);
  // Closes the client port.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Opens the store, then runs the node on the calling thread until it stops. Returns the exit
  // code, or nullopt if the node must run again to reload its state or change its cluster.
  // Opening can take long; meanwhile probes are answered, and the progress is logged. Exceptions
  // from open_store() and from opening the peer port propagate.
  std::optional<int> run(StoredFormation& formation);

 private:
  struct Lasting;
  class Run;

  std::unique_ptr<Lasting> lasting_;
};

}  // namespace graftd::node
