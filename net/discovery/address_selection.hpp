#pragma once

#include "core/configuration.hpp"
#include "net/discovery/address_book.hpp"

#include <functional>
#include <string>
#include <vector>

// Where a server looks for the others: its address book, held against the configuration.

namespace graftd::discovery {

// Both directories are known, and they differ: this is not the server that became the member.
bool is_replaced(StorageId storage_id, const Member& member);

// The addresses at which `self` dials a member, one after the other. What that said itself comes
// before the configuration, and what others said after it.
std::vector<std::string> dial_addresses(const NodeId& peer,
                                        const NodeId& self,
                                        const Configuration& configuration,
                                        const AddressBook& book);

// Who is told where others are.
struct LocalView {
  const NodeId& self;
  const Configuration& configuration;
  std::function<bool(const NodeId&)> is_connected_to;
};

// True when there was news. Where a link is up, only the peer itself knows better: anybody who can
// connect may greet.
bool merge_addresses(AddressBook& book,
                     const AddressBook& update,
                     const NodeId& sender,
                     const LocalView& view);

}  // namespace graftd::discovery
