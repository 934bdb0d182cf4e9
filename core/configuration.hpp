#pragma once

#include "core/types.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd {

enum class MemberRole : std::uint8_t { voter, learner };

// A server as the configuration knows it. Addresses are "host:port"; names are resolved at each
// connect.
struct Member {
  MemberRole role = MemberRole::learner;
  std::string raft_address;
  std::string http_address;
  StorageId storage_id;
  // A learner that joined on its own is promoted by the leader once it has caught up.
  bool auto_promote = false;
  // What it promised in earlier starts counts no more: it had forgotten it
  // (core/raft/incarnations.cpp).
  Incarnation min_incarnation{};
  bool operator==(const Member&) const = default;
};

// The set of servers (thesis §4.1). Empty in a server that has not joined yet.
struct Configuration {
  std::map<NodeId, Member> members;
  bool operator==(const Configuration&) const = default;

  bool contains(const NodeId& id) const { return members.contains(id); }

  bool is_voter(const NodeId& id) const;
  const Member* find(const NodeId& id) const;
  std::vector<NodeId> voters() const;
  std::vector<NodeId> learners() const;
  // Of the voters, in their order, as the event stream prints them.
  std::vector<Digest> voter_storage_ids() const;
};

class ByteReader;
class ByteWriter;

// The encoding used in log entries, snapshots and messages. Malformed input fails the reader.
void write_configuration(ByteWriter& out, const Configuration& configuration);
Configuration read_configuration(ByteReader& in);
void write_member(ByteWriter& out, const Member& member);
Member read_member(ByteReader& in);

}  // namespace graftd
