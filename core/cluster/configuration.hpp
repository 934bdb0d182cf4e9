#pragma once

#include "core/base/types.hpp"
#include "core/hash/keyed_hash.hpp"

#include <algorithm>
#include <cstdint>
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
  // (core/raft/rollback_records.hpp).
  Incarnation min_incarnation{};
  // The memory that the member has for data, or 0 if it is not known yet. The smallest one applies
  // to the whole cluster (core/kv/quota/quota.hpp).
  std::uint64_t quota_bytes = 0;
  // If not 0, the member asks for etcd's quota rules, with this limit on the encoded size.
  std::uint64_t strict_quota_bytes = 0;
  // If not 0, the member's quota including values on disk, which exceeds `quota_bytes`.
  std::uint64_t disk_quota_bytes = 0;
  // The ID that the member had as an UnstartedMember, or 0 if it never was one. See member_id_of().
  std::uint64_t member_id = 0;
  // True if the member was an unstarted voter. It is a learner only while it catches up.
  bool added_as_voter = false;
  // All advertised URLs. An empty list stands for the single URL of raft_address or http_address.
  std::vector<std::string> peer_urls{};
  std::vector<std::string> client_urls{};
  bool operator==(const Member&) const = default;

  // Returns the member's limit on all data unless the quota is strict, or 0 if it is not known yet.
  std::uint64_t total_quota_bytes() const { return std::max(quota_bytes, disk_quota_bytes); }

  // Returns the distinct "host:port" at which peers dial the member, beginning with raft_address.
  std::vector<std::string> peer_addresses() const;

  // Returns true if the member stays a learner until an operator promotes it.
  bool is_permanent_learner() const { return role == MemberRole::learner && !auto_promote; }

  // Returns true if the member was added as a voter and is still catching up.
  bool is_pending_voter() const { return added_as_voter && role == MemberRole::learner; }
};

// A place in the cluster that is reserved for the server with these peer URLs, by etcd's MemberAdd
// or --initial-cluster. Raft ignores it. The server claims the place once, with its name and its
// storage ID, and becomes a Member. No server therefore votes before its data directory is known.
struct UnstartedMember {
  std::string name;  // Empty unless the place comes from the member list of a new cluster.
  // Satisfies are_valid_peer_urls(), or is empty if that list has only client addresses.
  std::vector<std::string> peer_urls;
  bool is_learner = false;
  bool operator==(const UnstartedMember&) const = default;
};

// Returns the nonzero numeric ID by which etcd clients know the member called `name`. For a member
// that joined without a reservation, this is a hash of the name.
std::uint64_t member_id_of(const NodeId& name, const Member& member);

// Returns true if `urls` has 1 to 16 items, each of the form "http[s]://host:port".
bool are_valid_peer_urls(const std::vector<std::string>& urls);
// Returns the "host:port" of `url`, or an empty string if it has none.
std::string address_of_url(const std::string& url);

// The newest Configuration::version that this build supports.
constexpr std::uint8_t cluster_version_max = 3;

// The cluster membership: all voters and learners (thesis §4.1). It is empty on a server that has
// not joined a cluster yet.
struct Configuration {
  std::map<NodeId, Member> members;
  // The same in all configurations of a cluster. The first log entry and every snapshot contain a
  // configuration, so a server has the key as soon as it has anything to hash.
  HashKey hash_key{};
  std::map<std::uint64_t, UnstartedMember> unstarted{};  // By numeric member ID.
  // True from the creation of a cluster until it first has no reason to await voters. No client has
  // written to a log whose latest configuration is forming (core/formation/formation.hpp).
  bool is_forming = false;
  // The cluster version, which names the rules for applying later entries. Every release has the
  // same rules. Only a configuration without members has the default.
  std::uint8_t version = 1;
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

  // Returns member_id_of() for the member `name`, or the hash of the name if there is none.
  std::uint64_t member_id(const NodeId& name) const;
  // Returns the name of the started member with the numeric ID `id`, or null.
  const NodeId* find_name(std::uint64_t id) const;
  // Returns the numeric ID of the started or unstarted member that has a peer URL with the host and
  // port of `url`, or 0. `url` need not have a scheme.
  std::uint64_t owner_of_peer_url(const std::string& url) const;
  // Returns true if the voters are no majority once unstarted and pending voters are counted. The
  // cluster then serves no writes and no linearizable reads.
  bool awaits_voters() const;
  // Makes the member `id` a voter, and ends `is_forming` if no further voter is awaited.
  void promote(const NodeId& id);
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
void write_unstarted_member(ByteWriter& out, const UnstartedMember& member);
// Malformed input or an invalid URL fails the reader.
UnstartedMember read_unstarted_member(ByteReader& in);
// Encodes a list of URLs.
void write_urls(ByteWriter& out, const std::vector<std::string>& urls);
// Decodes a list written by write_urls(), without validating the URLs.
std::vector<std::string> read_urls(ByteReader& in);

}  // namespace graftd
