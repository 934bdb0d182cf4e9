#pragma once

#include "core/configuration.hpp"
#include "net/discovery/address_book.hpp"

#include <functional>
#include <string>
#include <vector>

// Where a server looks for the others: its address book, held against the configuration.

namespace graftd {

// Both directories are known, and they differ: this is not the server that became the member.
bool is_replaced(DirectoryId directory, const Member& member);

// The addresses at which `self` dials a member, one after the other. What that said itself comes
// before the configuration, and what others said after it.
std::vector<std::string> places_of(const NodeId& peer,
                                   const NodeId& self,
                                   const Configuration& configuration,
                                   const AddressBook& book);

// Who is told where others are.
struct Hearer {
  const NodeId& self;
  const Configuration& configuration;
  std::function<bool(const NodeId&)> is_linked_to;
};

// True when there was news. Where a link is up, only the peer itself knows better: anybody who can
// connect may greet.
bool take_news(AddressBook& book,
               const AddressBook& news,
               const NodeId& teller,
               const Hearer& hearer);

}  // namespace graftd
