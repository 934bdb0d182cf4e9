#include "net/discovery/address_book.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests AddressBook, which stores the last known address of each server.

namespace graftd::discovery {
namespace {

PeerAddress peer_address(std::uint64_t incarnation, const std::string& address) {
  return {.storage_id = {10},
          .incarnation = {incarnation},
          .raft_address = address,
          .http_address = "a:1"};
}

AddressBook round_trip(const AddressBook& book) {
  std::string bytes;
  ByteWriter out(bytes);
  write_address_book(out, book);
  ByteReader in(bytes);
  AddressBook decoded = read_address_book(in);
  CHECK(in.finished());
  return decoded;
}

}  // namespace

TEST_CASE("an address is replaced only by one from a later incarnation") {
  AddressBook book;
  CHECK(book.update({"n0"}, peer_address(0, "hint:1")));
  CHECK(book.update({"n0"}, peer_address(5, "new:1")));
  CHECK_FALSE(book.update({"n0"}, peer_address(5, "other:1")));
  CHECK_FALSE(book.update({"n0"}, peer_address(4, "old:1")));
  CHECK_FALSE(book.update({"n0"}, peer_address(0, "hint:2")));
  CHECK_FALSE(book.update({"n0"}, peer_address(incarnation_max.value + 1, "never:1")));
  CHECK(book.find({"n0"})->raft_address == "new:1");
}

TEST_CASE("an invalid address is not stored") {
  AddressBook book;
  CHECK_FALSE(book.update({"n0"}, peer_address(1, "")));
  CHECK_FALSE(book.update({"n0"}, peer_address(1, "no port")));
  CHECK(book.find({"n0"}) == nullptr);
}

TEST_CASE("an encoded address book is truncated to fit into a handshake") {
  AddressBook book;
  const std::string long_name(200, 'h');
  for (std::size_t i = 0; i < AddressBook::servers_max; ++i) {
    CHECK(book.update({"n" + std::to_string(i)}, peer_address(1, long_name + ":1")));
  }
  CHECK_FALSE(book.update({"one too many"}, peer_address(1, "a:1")));
  const AddressBook decoded = round_trip(book);
  CHECK(decoded.entries().size() > 30);
  CHECK(decoded.entries().size() < AddressBook::servers_max);

  AddressBook small;
  small.update({"n0"}, peer_address(3, "[::1]:12000"));
  CHECK(round_trip(small) == small);
}

}  // namespace graftd::discovery
