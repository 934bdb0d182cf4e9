#pragma once

#include "cmd/sim/cluster.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace graftd::sim {

// Changes the membership as people do: through any server, again and again until it works.
class Administrator {
 public:
  explicit Administrator(Cluster& cluster);

  // Joins all first servers one after another, when the plan grows the cluster.
  void grow();
  void add_member();
  void remove_member();
  void wipe_member();
  // Its disk holds other bits than were written: it has to refuse to start, or to have everything.
  // Then it gets another one.
  void damage_member();
  // Its disk is what it was before its last start, which the others remember.
  void put_back_member();
  // They stop, and come back with other addresses: new ones, or each other's.
  void move_members();
  // Another server with the name of a member asks to join. It gets the name of one that is not
  // heard.
  void call_namesake();
  void transfer();
  // As `systemctl stop` does: a leader hands over first, and it says farewell.
  void stop_member(std::size_t number);

  // Whether it was told so in this life of it, and whether it has come to say farewell.
  bool has_told_to_end(std::size_t number, std::uint64_t life) const;
  bool has_said_farewell(std::size_t number, std::uint64_t life) const;

  // When an order to hand leadership over was last on its way, or carried out.
  Duration asked_to_hand_over_until() const {
    return transfers_ > 0 ? cluster_.schedule.now() : last_transfer_;
  }

  // From now on joins go through the servers that are in, one after the other, until one leads to
  // the leader; as `graftd node -join` does with the addresses that it is given. Before that they
  // go through any server, also one that was removed and knows no leader.
  void go_by_the_book() { by_the_book_ = true; }

  // Whether every server that was to join is in.
  bool idle() const;

 private:
  enum class Standing : std::uint8_t { outside, joining, member, leaving };

  void join(std::size_t number);
  void pursue_join(std::size_t number);
  Node* contact_for(std::size_t joining);
  std::vector<std::size_t> all(Standing standing) const;
  bool safe_to_wipe() const;
  std::optional<std::size_t> draw_victim();
  void replace_disk(std::size_t number);
  bool are_addresses_known() const;
  void end(std::size_t number, std::uint64_t life);

  Cluster& cluster_;
  std::vector<Standing> standings_;
  Duration last_removal_{-std::chrono::hours(1)};
  bool by_the_book_ = false;
  bool asks_around_ = false;  // who joins
  std::size_t contacts_asked_ = 0;
  std::size_t transfers_ = 0;  // that have no answer yet
  Duration last_transfer_{-std::chrono::hours(1)};
  std::map<std::size_t, std::uint64_t> told_to_end_;  // in which of their lives
  std::map<std::size_t, std::uint64_t> farewells_;    // likewise
};

}  // namespace graftd::sim
