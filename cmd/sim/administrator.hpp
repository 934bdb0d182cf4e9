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
  void grow_cluster();
  void add_member();
  void remove_member();
  void wipe_member();
  // Its disk holds other bits than were written: it has to refuse to start, or to have everything.
  // Then it gets another one.
  void corrupt_member_disk();
  // Its disk is what it was before its last start, which the others remember.
  void roll_back_member_disk();
  // They stop, and come back with other addresses: new ones, or each other's.
  void change_addresses();
  // Another server with the name of a member asks to join. It gets the name of one that is not
  // heard.
  void join_duplicate_id();
  void transfer_leadership();
  // As `systemctl stop` does: a leader hands over first, and it says farewell.
  void stop_member(std::size_t node_index);

  // Whether it was told so in this life of it, and whether it has come to say farewell.
  bool is_shutdown_requested(std::size_t node_index, std::uint64_t generation) const;
  bool has_emitted_stop(std::size_t node_index, std::uint64_t generation) const;

  // When an order to hand leadership over was last on its way, or carried out.
  Duration last_transfer_time() const {
    return pending_transfers_ > 0 ? cluster_.scheduler.now() : last_transfer_;
  }

  // From now on joins go through the servers that are in, one after the other, until one leads to
  // the leader; as `graftd node -join` does with the addresses that it is given. Before that they
  // go through any server, also one that was removed and knows no leader.
  void join_through_members() { joins_through_members_ = true; }

  // Whether every server that was to join is in.
  bool is_idle() const;

 private:
  enum class Membership : std::uint8_t { outside, joining, member, leaving };

  void join(std::size_t node_index);
  void try_join(std::size_t node_index);
  Node* pick_contact(std::size_t joining);
  std::vector<std::size_t> nodes_in_state(Membership membership) const;
  bool is_safe_to_wipe() const;
  std::optional<std::size_t> crash_random_member();
  void replace_disk(std::size_t node_index);
  bool are_addresses_known() const;
  void finish_shutdown(std::size_t node_index, std::uint64_t generation);

  Cluster& cluster_;
  std::vector<Membership> memberships_;
  Duration last_removal_{-std::chrono::hours(1)};
  bool joins_through_members_ = false;
  bool queries_addresses_ = false;  // who joins
  std::size_t next_contact_ = 0;
  std::size_t pending_transfers_ = 0;  // that have no answer yet
  Duration last_transfer_{-std::chrono::hours(1)};
  std::map<std::size_t, std::uint64_t> shutdown_requested_;  // in which of their lives
  std::map<std::size_t, std::uint64_t> stop_emitted_;        // likewise
};

}  // namespace graftd::sim
