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
struct Parcel {
  std::size_t from = 0;
  std::size_t to = 0;
  DirectoryId from_directory;
  DirectoryId expected;  // that the sender's configuration has for `to`; 0 = none
  std::string bytes;
};

// The links between all servers: loses, copies, delays and reorders; can be cut in one direction.
class Network {
 public:
  Network(std::size_t servers,
          const NetworkPlan& plan,
          Schedule& schedule,
          Chance& chance,
          std::function<void(const Parcel&)> deliver);

  void send(Parcel parcel);

  // Cuts add up: a link is open when each cut of it was healed.
  void cut(std::size_t from, std::size_t to) { ++at(from, to).cuts; }

  void heal(std::size_t from, std::size_t to) { --at(from, to).cuts; }

  bool is_cut(std::size_t from, std::size_t to) const {
    return links_[from * servers_ + to].cuts > 0;
  }

  void begin_storm(const NetworkPlan& weather) { weather_ = weather; }

  void end_storm() { weather_ = plan_; }

  // From now on nothing is lost, copied or late.
  void calm_down();

  struct Counts {
    std::uint64_t sent = 0;
    std::uint64_t lost = 0;
    std::uint64_t copied = 0;
    std::uint64_t late = 0;
    std::uint64_t cut_off = 0;
  };

  const Counts& counts() const { return counts_; }

 private:
  struct Link {
    int cuts = 0;
    Duration last_arrival{};
  };

  Link& at(std::size_t from, std::size_t to) { return links_[from * servers_ + to]; }

  void deliver_later(Parcel parcel);
  Duration draw_delay(Link& link);

  std::size_t servers_;
  NetworkPlan plan_;
  NetworkPlan weather_;
  Schedule& schedule_;
  Chance& chance_;
  std::function<void(const Parcel&)> deliver_;
  std::vector<Link> links_;
  Counts counts_;
};

// Between whom a message travels, by what they are and not by what they are called.
struct Endpoints {
  NodeId from;
  DirectoryId from_directory;
  DirectoryId to_directory;
  DirectoryId expected;  // that the sender's configuration has for the addressee; 0 = none
};

// What a greeting tells one server of the other.
struct Greeter {
  const NodeId& id;
  const Disk& disk;
  const Replica& replica;
};

inline Introduction introduce(const Greeter& who, const Greeter& to) {
  return {.id = who.id,
          .directory = who.disk.directory(),
          .starts = who.disk.starts(),
          .remembers = who.replica.last_start_of(to.id, to.disk.directory())};
}

// A wiped server is another one under an old name (catalogue M16). Who counts, judges: a leader or
// candidate asks only the directory that its configuration has, and counts only answers of it. Who
// is asked does not judge: it may lag, and know only an old directory of its leader.
inline bool admits(const Endpoints& ends, const Configuration& receiver, const MessageBody& body) {
  const auto differ = [](DirectoryId a, DirectoryId b) {
    return a.value != 0 && b.value != 0 && a != b;
  };
  if (std::holds_alternative<AppendReply>(body) || std::holds_alternative<VoteReply>(body) ||
      std::holds_alternative<InstallReply>(body)) {
    const Member* sender = receiver.find(ends.from);
    return sender == nullptr || !differ(sender->directory, ends.from_directory);
  }
  return std::holds_alternative<ForwardReply>(body) || !differ(ends.expected, ends.to_directory);
}

}  // namespace graftd::sim
