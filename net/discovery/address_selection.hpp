#pragma once

#include "core/configuration.hpp"
#include "net/discovery/address_book.hpp"

#include <functional>
#include <string>
#include <vector>

// Combines the address book with the Raft configuration: which addresses to dial, and which
// received addresses to trust.

namespace graftd::discovery {

// Returns true if `storage_id`, the ID of a server's data directory, differs from the one with
// which `member` joined, for example because its disk was wiped. Returns false if either ID is
// unknown (0).
bool is_replaced(StorageId storage_id, const Member& member);

// Returns the addresses at which the server `self` should try to reach `peer`, in order; never
// empty. Requires: `peer` is in `configuration`.
//
// The peer's address in `book` comes before its configured address if the peer itself announced it,
// and otherwise after. If `self` has moved, the configured address of `self` comes last, in case
// the two servers swapped addresses.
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

// Merges the addresses in `update`, received from the peer `sender` (empty if unknown), into
// `book`. Returns true if `book` changed.
//
// Ignores the entry for this server, and entries whose data directory ID differs from the one in
// the configuration. Also ignores entries for connected peers other than `sender`, so that a third
// party cannot redirect a working connection.
bool merge_addresses(AddressBook& book,
                     const AddressBook& update,
                     const NodeId& sender,
                     const LocalView& view);

}  // namespace graftd::discovery
