#pragma once

#include "core/bytes.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

// The discovery module lets members find each other after their addresses have changed.
//
// The Raft configuration records the address of every member, but only a leader can change it. If
// most members restart at new addresses, they cannot reach each other at the configured ones, and
// so cannot elect the leader that would record the new ones. See failure case M17
// (docs/internals/reliability.md).
//
// Each server therefore keeps an AddressBook in memory and gossips it: net/peers sends the book in
// every handshake, and on all open connections whenever it changes. Each entry carries the
// incarnation (which increases with each restart) in which its server announced the address, and
// the higher incarnation wins. address_selection.hpp decides which received entries to trust and in
// which order to dial a member's addresses.
//
// An address is only a hint about where to dial. It never changes the membership, and the peer
// handshake still checks which server has answered. The module performs no I/O and does not use DNS
// records or a discovery service, so some server must be able to reach another at a known address.

namespace graftd::discovery {

// An entry of the address book: the last known addresses of one server. The entry also records the
// data directory (`storage_id`) and the process start (`incarnation`) that announced them.
struct PeerAddress {
  StorageId storage_id;
  // The server's incarnation, a number that increases with each restart, when it announced these
  // addresses. 0 if the addresses are only a hint from another source, such as a configuration.
  Incarnation incarnation;
  std::string raft_address;  // "host:port" for peer connections.
  std::string http_address;  // "host:port" for clients; may be empty.
  bool operator==(const PeerAddress&) const = default;
};

// The last known address of each server, which peers exchange in every handshake. It supplements
// the Raft configuration, whose addresses cannot be updated while there is no leader, as happens
// when all members have moved. Not thread-safe.
class AddressBook {
 public:
  // The maximum number of entries. A full book ignores additional servers.
  static constexpr std::size_t servers_max = 64;

  // Stores `address` for the server `id` if the book has no entry for it, or only one from an
  // earlier start of that server (a lower `incarnation`). Returns true if the book changed. Ignores
  // an invalid Raft address, and a new server if the book is full. Also ignores an incarnation
  // above incarnation_max, because no later update could replace it.
  bool update(const NodeId& id, const PeerAddress& address);

  // Returns the entry for the server `id`, or null if there is none.
  const PeerAddress* find(const NodeId& id) const;

  // Returns the last known addresses of the servers in the book, by node ID.
  const std::map<NodeId, PeerAddress>& entries() const { return entries_; }

  bool operator==(const AddressBook&) const = default;

 private:
  std::map<NodeId, PeerAddress> entries_;
};

// Encodes `book` for a peer handshake. Writes the entries in order of node ID, and omits those that
// do not fit into 8 KiB.
void write_address_book(ByteWriter& out, const AddressBook& book);
// Decodes the output of write_address_book(), skipping entries that AddressBook::update() rejects.
// Malformed input puts `in` into its failed state, which the caller must check.
AddressBook read_address_book(ByteReader& in);

}  // namespace graftd::discovery
