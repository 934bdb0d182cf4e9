#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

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

}  // namespace graftd
