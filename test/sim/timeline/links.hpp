#pragma once

#include "cmd/sim/cluster.hpp"

#include <optional>
#include <vector>

namespace graftd::sim {

// What servers are told of their links, as net/peers tells it: a link breaks at once when the
// process behind it ends, and only after a while when nothing comes any more; whoever dials says
// why he reaches nobody. In place of the hints that a plan may draw.
class LinkMonitor {
 public:
  explicit LinkMonitor(Cluster& cluster)
      : cluster_(cluster), links_(cluster.nodes.size() * cluster.nodes.size()) {}

  void start() { poll(); }

 private:
  struct Link {
    std::uint64_t local_generation = 0;
    std::uint64_t peer_generation = 0;
    bool up = false;
    bool error_reported = false;
    std::optional<Duration> partitioned_since;
  };

  void poll();
  void poll_link(Node& local, Node& peer, bool is_partitioned, Link& link);
  void dial(Node& local, Node& peer, Link& link);
  static void report_unreachable(Node& local, const Node& peer, const char* error, Link& link);

  Cluster& cluster_;
  std::vector<Link> links_;  // from each server to each
};

}  // namespace graftd::sim
