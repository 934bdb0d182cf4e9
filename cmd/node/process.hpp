#pragma once

#include "cmd/node/open_store.hpp"
#include "cmd/node/options.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace graftd::node {

// The cluster wants this server no more, or another one has its name: only a person can change
// that, and no other start does.
constexpr int exit_rejected = 4;

struct RunResult {
  int exit_code = 0;
  bool never_joined = false;  // was refused at its first attempt: its directory is free again
  // Of another cluster, where this server belongs: it has left its own, and promised nothing there.
  // Or of its own, which has overruled it: then what it has is to be kept.
  std::vector<HostPort> rejoin_endpoints{};
  bool diverged = false;
};

// A running node: the loop thread with HTTP, peers, timers and the replica, and the disk thread
// beside it. Made, run once, and gone.
class Process {
 public:
  // Opens the ports, so that nothing on the disk is touched when one is taken.
  explicit Process(const Options& options);
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Until SIGINT, SIGTERM or a refusal to be taken into the cluster. `open` may take as long as
  // others are away: whoever asks meanwhile is told so.
  RunResult run(const std::function<OpenedStore()>& open);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace graftd::node
