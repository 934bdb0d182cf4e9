#pragma once

#include "core/base/types.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// The states of a server that Raft acts on and that a status report shows to clients.

namespace graftd {

// A server's current role in Raft (thesis §3.3). A pre-candidate is asking for pre-votes and has
// not incremented its term yet (thesis §9.6).
enum class RaftRole : std::uint8_t { follower, pre_candidate, candidate, leader };

// Returns the role's name as shown in logs and events, for example "pre-candidate".
constexpr std::string_view name_of(RaftRole role) {
  constexpr std::array<std::string_view, 4> names = {
      "follower", "pre-candidate", "candidate", "leader"};
  return names.at(static_cast<std::size_t>(role));
}

// How much free space a server's disk has, which determines the writes that the server accepts.
enum class DiskSpace : std::uint8_t {
  enough,
  // Only a reserve is left, for votes and for entries from other leaders. As leader, this server
  // rejects client writes.
  low,
  // A write failed for lack of space and is waiting to be retried. The server cannot persist votes
  // or entries, so it acknowledges none.
  none,
};

// Returns "enough", "low" or "none".
constexpr std::string_view name_of(DiskSpace space) {
  constexpr std::array<std::string_view, 3> names = {"enough", "low", "none"};
  return names.at(static_cast<std::size_t>(space));
}

// Whether a member's state can be trusted; see core/integrity/monitor.hpp. The values are part of
// the peer protocol.
enum class Condition : std::uint8_t {
  intact,
  degraded,  // No member has supplied some damaged values, so it serves all other data.
  // In the following conditions, the member serves no clients.
  repairing,  // It waits for a snapshot from an intact member.
  reloading,  // It is about to start again from its disk.
  verifying,  // It waits until a majority agrees with its state.
  excluded,   // It has needed too many repairs in a row.
};

// Returns the name of the enumerator.
constexpr std::string_view name_of(Condition condition) {
  constexpr std::array<std::string_view, 6> names = {
      "intact", "degraded", "repairing", "reloading", "verifying", "excluded"};
  return names.at(static_cast<std::size_t>(condition));
}

// The latest damage or divergence of a member. A time of 0 means "not yet".
struct Incident {
  std::string fault{};        // The name of the integrity::Fault.
  std::string description{};  // Empty if there has been none.
  std::string exposure{};     // Says since when clients may have seen wrong data.
  WallInstant found_at{};
  WallInstant repaired_at{};

  bool is_open() const { return !description.empty() && repaired_at == WallInstant{}; }
};

// What a member knows about the correctness of its state. A time of 0 means "not since its start".
struct IntegrityStatus {
  Condition condition = Condition::intact;
  Incident incident{};
  std::uint64_t repairs = 0;  // In the life of the data directory.
  WallInstant agreed_at{};  // When it last had a state that a majority of the voters has confirmed.
  WallInstant scrubbed_at{};
  std::vector<NodeId> disputed_with{};  // The voters that differ, while no majority decides.
  bool is_on_probation = false;         // It has had damage, and too few scrubs have passed since.
};

// The remedies that logs, errors and findings share.
constexpr std::string_view damaged_values_advice =
    "start an intact member, or else overwrite or delete these keys, which another member or a "
    "backup may still have, and then compact the history";
constexpr std::string_view exclusion_advice =
    "check this machine's disk and memory, and then restart the member, which allows one more "
    "repair";
constexpr std::string_view survivor_advice =
    "stop all members, and then follow \"Choosing the survivor\" in "
    "docs/operations/disaster-recovery.md";
constexpr std::string_view dispute_advice =
    "start the missing voters; if that does not help, stop all members, export each, choose the "
    "one whose data you keep, move member/state.db aside on each other one, start them all, and "
    "run `etcdctl alarm disarm` once they are repaired; if the others are gone for good, restart "
    "the one you keep once with --force-new-cluster, disarm the alarm, and add new members";

}  // namespace graftd
