#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

// The states of a server that Raft acts on and that a status report shows to clients.

namespace graftd {

enum class RaftRole : std::uint8_t { follower, pre_candidate, candidate, leader };

// As people and event lines call it: "pre-candidate".
constexpr std::string_view name_of(RaftRole role) {
  constexpr std::array<std::string_view, 4> names = {
      "follower", "pre-candidate", "candidate", "leader"};
  return names.at(static_cast<std::size_t>(role));
}

// Room on the disk for what a server has to write.
enum class DiskSpace : std::uint8_t {
  enough,
  low,   // what is left is for votes, and for what others commit: no writes of our own clients
  none,  // a write was refused for lack of space, and waits; nothing can be promised
};

constexpr std::string_view name_of(DiskSpace space) {
  constexpr std::array<std::string_view, 3> names = {"enough", "low", "none"};
  return names.at(static_cast<std::size_t>(space));
}

}  // namespace graftd
