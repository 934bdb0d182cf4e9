#pragma once

#include "core/replica/replica.hpp"

#include <array>
#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

namespace graftd::bench {

// Three replicas in memory: messages arrive at once and in order, a write is durable at once, and
// the time stands still once the first one leads. So what a benchmark sees of it is the core alone.
class ThreeNodeCluster {
 public:
  explicit ThreeNodeCluster(const replica::Options& options);

  // A batch of requests to the leader, until nothing moves any more. Returns the answers.
  std::size_t submit(std::vector<kv::Request> requests);

 private:
  static constexpr std::size_t servers = 3;

  void step(std::size_t server, replica::Input input);
  void end_batch(std::size_t server);
  void run_until_idle();

  Timestamps now_;
  std::array<std::unique_ptr<replica::Replica>, servers> replicas_;
  std::array<replica::Effects, servers> effects_;
  std::deque<raft::Message> in_flight_;
  std::uint64_t last_request_id_ = 0;
  std::size_t response_count_ = 0;
};

}  // namespace graftd::bench
