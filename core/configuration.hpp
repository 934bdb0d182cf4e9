#pragma once

#include "core/keyed_hash.hpp"
#include "core/types.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd {

// A voter takes part in elections and counts toward quorums. A learner only receives the log
// (thesis §4.2.1).
enum class MemberRole : std::uint8_t { voter, learner };

// The record of one server in the cluster's Configuration.
struct Member {
  MemberRole role = MemberRole::learner;
  std::string raft_address;  // "host:port" for peer traffic; resolved on every connect.
  std::string http_address;  // "host:port" for clients.
  StorageId storage_id;      // Identifies the member's data directory; 0 if not known yet.
  // If true, the leader promotes this learner to a voter once the learner has caught up.
  bool auto_promote = false;
  // The earliest incarnation (process start) of this member whose votes and acknowledgments count;
  // 0 if all count. It is raised when the member's data directory was rolled back or replaced
  // (core/raft/incarnations.cpp).
  Incarnation min_incarnation{};
  // The member's -quota-bytes, or 0 if it is not known yet. The smallest one applies to the whole
  // cluster (core/kv/quota.hpp).
  std::uint64_t quota_bytes = 0;
  bool operator==(const Member&) const = default;
};

// The cluster membership: all voters and learners (thesis §4.1). It is empty on a server that has
// not joined a cluster yet.
struct Configuration {
  std::map<NodeId, Member> members;
  // The same in all configurations of a cluster. The first log entry and every snapshot contain a
  // configuration, so a server has the key as soon as it has anything to hash.
  HashKey hash_key{};
  bool operator==(const Configuration&) const = default;

  // Returns true if `id` is a member, either a voter or a learner.
  bool contains(const NodeId& id) const { return members.contains(id); }

  // Returns true if `id` is a voter; false for a learner or a non-member.
  bool is_voter(const NodeId& id) const;
  // Returns the member with this ID, or null if there is none.
  const Member* find(const NodeId& id) const;
  // Returns the IDs of the voters in ascending order.
  std::vector<NodeId> voters() const;
  // Returns the IDs of the learners in ascending order.
  std::vector<NodeId> learners() const;
  // Returns the storage IDs of the voters, in the order of voters().
  std::vector<StorageId> voter_storage_ids() const;
};

class ByteReader;
class ByteWriter;

// Encodes a configuration in the format used in log entries, snapshots and peer messages.
void write_configuration(ByteWriter& out, const Configuration& configuration);
// Decodes a configuration written by write_configuration(). Malformed input fails the reader.
Configuration read_configuration(ByteReader& in);
// Encodes all fields of `member`, in the format that read_member() decodes.
void write_member(ByteWriter& out, const Member& member);
// Decodes a member written by write_member(). Malformed input or an unknown flag fails the reader.
Member read_member(ByteReader& in);

}  // namespace graftd
