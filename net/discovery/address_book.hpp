#pragma once

#include "core/bytes.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace graftd::discovery {

// Where a server was last seen, as it said itself.
struct PeerAddress {
  StorageId storage_id;
  Incarnation incarnation;   // in which it said so; 0: somebody else said it
  std::string raft_address;  // "host:port"
  std::string http_address;
  bool operator==(const PeerAddress&) const = default;
};

// The addresses of the members, as they are told on with each greeting. The configuration has them,
// too, but can only change when there is a leader, and there is none when all have moved.
class AddressBook {
 public:
  static constexpr std::size_t servers_max = 64;

  // True when this was news: a later start knows better, and anybody more than nobody. An
  // impossible start is no news: nothing could ever correct it.
  bool update(const NodeId& id, const PeerAddress& address);

  const PeerAddress* find(const NodeId& id) const;

  const std::map<NodeId, PeerAddress>& entries() const { return entries_; }

  bool operator==(const AddressBook&) const = default;

 private:
  std::map<NodeId, PeerAddress> entries_;
};

// As much of it as fits into a greeting.
void write_address_book(ByteWriter& out, const AddressBook& book);
AddressBook read_address_book(ByteReader& in);

}  // namespace graftd::discovery
