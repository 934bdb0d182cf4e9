#pragma once

#include "cmd/sim/disk.hpp"
#include "cmd/sim/plan.hpp"
#include "core/configuration.hpp"
#include "core/raft/message.hpp"
#include "core/replica/replica.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace graftd::sim {

// A message on its way, as bytes, and who its two servers believe to be talking to: what the
// greeting on a real link establishes.
struct Packet {
  std::size_t from = 0;
  std::size_t to = 0;
  StorageId from_storage_id;
  StorageId expected_storage_id;  // that the sender's configuration has for `to`; 0 = none
  std::string bytes;
};

// The links between all servers: loses, copies, delays and reorders; can be cut in one direction.
class Network {
 public:
  Network(std::size_t servers,
          const NetworkPlan& plan,
          Scheduler& scheduler,
          Rng& rng,
          std::function<void(const Packet&)> deliver);

  void send(Packet packet);

  // Cuts add up: a link is open when each cut of it was healed.
  void cut(std::size_t from, std::size_t to) { ++link_between(from, to).cuts; }

  void heal(std::size_t from, std::size_t to) { --link_between(from, to).cuts; }

  bool is_cut(std::size_t from, std::size_t to) const {
    return links_[from * servers_ + to].cuts > 0;
  }

  void begin_storm(const NetworkPlan& conditions) { conditions_ = conditions; }

  void end_storm() { conditions_ = plan_; }

  // From now on nothing is lost, copied or late.
  void stop_faults();

  struct Stats {
    std::uint64_t sent = 0;
    std::uint64_t lost = 0;
    std::uint64_t duplicated = 0;
    std::uint64_t delayed = 0;
    std::uint64_t partitioned = 0;
  };

  const Stats& stats() const { return stats_; }

 private:
  struct Link {
    int cuts = 0;
    Duration last_arrival{};
  };

  Link& link_between(std::size_t from, std::size_t to) { return links_[from * servers_ + to]; }

  void deliver_later(Packet packet);
  Duration random_delay(Link& link);

  std::size_t servers_;
  NetworkPlan plan_;
  NetworkPlan conditions_;
  Scheduler& scheduler_;
  Rng& rng_;
  std::function<void(const Packet&)> deliver_;
  std::vector<Link> links_;
  Stats stats_;
};

// Between whom a message travels, by what they are and not by what they are called.
struct Endpoints {
  NodeId from;
  StorageId from_storage_id;
  StorageId to_storage_id;
  StorageId expected_storage_id;  // that the sender's configuration has for the addressee; 0 = none
};

// What a greeting tells one server of the other.
struct PeerInfo {
  const NodeId& id;
  const Disk& disk;
  const replica::Replica& replica;
};

inline raft::PeerHandshake make_handshake(const PeerInfo& from, const PeerInfo& to) {
  return {.id = from.id,
          .storage_id = from.disk.storage_id(),
          .incarnations = from.disk.incarnations(),
          .our_last_incarnation = from.replica.last_incarnation_of(to.id, to.disk.storage_id())};
}

// A wiped server is another one under an old name (catalogue M16). Who counts, judges: a leader or
// candidate asks only the directory that its configuration has, and counts only answers of it. Who
// is asked does not judge: it may lag, and know only an old directory of its leader.
inline bool accepts_message(const Endpoints& endpoints,
                            const Configuration& receiver,
                            const raft::MessageBody& body) {
  const auto differ = [](StorageId a, StorageId b) {
    return a.value != 0 && b.value != 0 && a != b;
  };
  if (std::holds_alternative<raft::AppendReply>(body) ||
      std::holds_alternative<raft::VoteReply>(body) ||
      std::holds_alternative<raft::InstallSnapshotReply>(body)) {
    const Member* sender = receiver.find(endpoints.from);
    return sender == nullptr || !differ(sender->storage_id, endpoints.from_storage_id);
  }
  return std::holds_alternative<raft::ForwardReply>(body) ||
         !differ(endpoints.expected_storage_id, endpoints.to_storage_id);
}

}  // namespace graftd::sim
