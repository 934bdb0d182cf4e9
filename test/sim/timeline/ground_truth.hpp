#pragma once

#include "cmd/sim/administrator.hpp"
#include "cmd/sim/cluster.hpp"
#include "test/sim/timeline/leader_faults.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace graftd::sim {

// Sees what the servers of a run really are, whatever anybody tells of it.
class Witness {
 public:
  Witness(Cluster& cluster, const Administrator& administrator);

  void start() { look(); }

  // What has kept a server from leading at any time between the two.
  Troubles of(std::size_t server, Duration from, Duration to) const;
  // ... since it led last, when another took over at this time.
  Troubles why_gone(std::size_t leader, Duration at) const;
  // When it was killed, if it stood still or was cut off at this time, and until then.
  std::optional<Duration> killed_unheard(std::size_t server, Duration at) const;

 private:
  struct Spell {
    Duration from{};
    Duration to{};
  };

  void look();
  void look_at(std::size_t server);
  void count_the_others(std::size_t server);
  std::optional<std::uint64_t> life_that_ended(std::size_t server);
  bool works(std::size_t server) const;
  std::vector<std::size_t> voters() const;
  void note(std::size_t server, Trouble trouble);
  void prolong(std::vector<Spell>& spells) const;

  Cluster& cluster_;
  const Administrator& administrator_;
  std::vector<std::size_t> voters_;   // at the last look
  std::vector<std::uint64_t> lives_;  // in which each was seen last
  std::vector<std::optional<std::uint64_t>> ended_;
  std::vector<std::array<std::vector<Spell>, troubles>> spells_;
  std::vector<std::vector<Spell>> reigns_;  // without any of them
  bool is_troubled_ = false;                // who is being looked at
};

}  // namespace graftd::sim
