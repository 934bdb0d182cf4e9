#include "net/discovery/address_selection.hpp"

#include <doctest/doctest.h>

// Tests which addresses are dialed for a peer, and which gossiped addresses are accepted. The IDs
// in the test names are failure cases (docs/internals/reliability.md).

namespace graftd::discovery {

namespace {

const NodeId n0{"n0"};
const NodeId n1{"n1"};
const NodeId n2{"n2"};

// Returns a peer address. Incarnation 0 marks a hint that the server has not announced itself.
PeerAddress address_at(std::uint64_t incarnation,
                       const std::string& address,
                       std::uint64_t storage_id = 1) {
  return {{storage_id}, {incarnation}, address, ""};
}

Configuration members() {
  Configuration configuration;
  for (const NodeId& id : {n0, n1, n2}) {
    configuration.members[id] = {.raft_address = id.text + ":1", .storage_id = {1}};
  }
  return configuration;
}

std::vector<std::string> candidates_for_n1(const AddressBook& book) {
  return dial_addresses(n1, n0, members(), book);
}

}  // namespace

TEST_CASE("M17: an announced address is dialed before the configured one, and a hint after it") {
  AddressBook book;
  CHECK(candidates_for_n1(book) == std::vector<std::string>{"n1:1"});
  book.update(n1, address_at(0, "hearsay:1"));
  CHECK(candidates_for_n1(book) == std::vector<std::string>{"n1:1", "hearsay:1"});
  book.update(n1, address_at(5, "new:1"));
  CHECK(candidates_for_n1(book) == std::vector<std::string>{"new:1", "n1:1"});
}

TEST_CASE("M17: a server that has moved also dials its old address, in case two servers swapped") {
  AddressBook book;
  book.update(n0, address_at(5, "n0:1"));
  CHECK(candidates_for_n1(book) == std::vector<std::string>{"n1:1"});
  book.update(n0, address_at(6, "n1:1"));
  CHECK(candidates_for_n1(book) == std::vector<std::string>{"n1:1", "n0:1"});
}

TEST_CASE("M16: the address of a server with the same ID but another storage ID is ignored") {
  const Configuration configuration = members();
  const LocalView view{n0, configuration, [](const NodeId&) { return false; }};
  AddressBook gossip;
  gossip.update(n1, address_at(5, "other:1", 2));
  AddressBook book;
  CHECK_FALSE(merge_addresses(book, gossip, n1, view));
  book.update(n1, address_at(5, "other:1", 2));
  CHECK(candidates_for_n1(book) == std::vector<std::string>{"n1:1"});
}

TEST_CASE("M17: the address of a connected peer is accepted only from that peer") {
  const Configuration configuration = members();
  const LocalView view{n0, configuration, [](const NodeId& peer) { return peer == n1; }};
  AddressBook gossip;
  gossip.update(n1, address_at(5, "new:1"));
  gossip.update(n2, address_at(5, "new:2"));
  AddressBook book;
  CHECK(merge_addresses(book, gossip, n2, view));
  CHECK(book.find(n1) == nullptr);
  CHECK(book.find(n2)->raft_address == "new:2");
  CHECK(merge_addresses(book, gossip, n1, view));
  CHECK(book.find(n1)->raft_address == "new:1");
}

}  // namespace graftd::discovery
