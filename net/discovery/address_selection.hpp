#pragma once

#include "core/configuration.hpp"
#include "net/discovery/address_book.hpp"

#include <functional>
#include <string>
#include <vector>

// Combines the address book with the Raft configuration: which addresses to dial, and which
// received addresses to trust.

namespace graftd::discovery {

// Returns true if a server with `storage_id` has a different data directory than the one with which
// `member` joined, for example because its disk was wiped. Returns false if either storage ID is
// unknown (0).
bool is_replaced(StorageId storage_id, const Member& member);

// Returns the addresses at which the server `self` should try to reach `peer`, in order; never
// empty. An address in `book` comes before the configured one if the peer announced it, and after
// it if it is only a hint. If `self` has moved, its own configured address comes last, in case the
// two swapped addresses. Requires: `peer` is in `configuration`.
std::vector<std::string> dial_addresses(const NodeId& peer,
                                        const NodeId& self,
                                        const Configuration& configuration,
                                        const AddressBook& book);

// The state of the local server that merge_addresses() uses to decide which received addresses to
// trust. A view holds references, so create one only for the duration of the call.
struct LocalView {
  const NodeId& self;
  const Configuration& configuration;
  // Returns true if this server's outbound link to the given peer is up.
  std::function<bool(const NodeId&)> is_connected_to;
};

// Merges `update`, received from the peer `sender` (empty if unknown), into `book`. Returns true if
// `book` changed. Ignores entries for this server itself, for a member's replaced data directory,
// and for a connected peer other than `sender`. The last rule keeps any process that can send a
// handshake from redirecting a working link.
bool merge_addresses(AddressBook& book,
                     const AddressBook& update,
                     const NodeId& sender,
                     const LocalView& view);

}  // namespace graftd::discovery
