#pragma once

#include "cmd/sim/cluster.hpp"

#include <optional>
#include <vector>

namespace graftd::sim {

// What servers are told of their links, as net/peers tells it: a link breaks at once when the
// process behind it ends, and only after a while when nothing comes any more; whoever dials says
// why he reaches nobody. In place of the hints that a plan may draw.
class Links {
 public:
  explicit Links(Cluster& cluster)
      : cluster_(cluster), links_(cluster.nodes.size() * cluster.nodes.size()) {}

  void start() { look(); }

 private:
  struct Link {
    std::uint64_t own_life = 0;
    std::uint64_t peer_life = 0;
    bool up = false;
    bool trouble_told = false;
    std::optional<Duration> cut_since;
  };

  void look();
  void look_at(Node& own, Node& peer, bool is_cut, Link& link);
  void dial(Node& own, Node& peer, Link& link);
  static void tell_trouble(Node& own, const Node& peer, const char* why, Link& link);

  Cluster& cluster_;
  std::vector<Link> links_;  // from each server to each
};

}  // namespace graftd::sim
