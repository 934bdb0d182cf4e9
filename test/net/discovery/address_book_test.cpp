#include "net/discovery/address_book.hpp"

#include <doctest/doctest.h>

#include <string>

namespace graftd {
namespace {

Whereabouts seen_at(std::uint64_t start, const std::string& address) {
  return {.directory = {10}, .start = {start}, .raft_address = address, .http_address = "a:1"};
}

AddressBook told_on(const AddressBook& book) {
  std::string bytes;
  ByteWriter out(bytes);
  write_address_book(out, book);
  ByteReader in(bytes);
  AddressBook read = read_address_book(in);
  CHECK(in.finished());
  return read;
}

}  // namespace

TEST_CASE("a later start of a server knows better where it is") {
  AddressBook book;
  CHECK(book.learn({"n0"}, seen_at(0, "hint:1")));
  CHECK(book.learn({"n0"}, seen_at(5, "new:1")));
  CHECK_FALSE(book.learn({"n0"}, seen_at(5, "other:1")));
  CHECK_FALSE(book.learn({"n0"}, seen_at(4, "old:1")));
  CHECK_FALSE(book.learn({"n0"}, seen_at(0, "hint:2")));
  CHECK_FALSE(book.learn({"n0"}, seen_at(start_max.value + 1, "never:1")));
  CHECK(book.find({"n0"})->raft_address == "new:1");
}

TEST_CASE("what is no address is not learned") {
  AddressBook book;
  CHECK_FALSE(book.learn({"n0"}, seen_at(1, "")));
  CHECK_FALSE(book.learn({"n0"}, seen_at(1, "no port")));
  CHECK(book.find({"n0"}) == nullptr);
}

TEST_CASE("a book is told on as far as it fits into a greeting") {
  AddressBook book;
  const std::string long_name(200, 'h');
  for (std::size_t i = 0; i < AddressBook::servers_max; ++i) {
    CHECK(book.learn({"n" + std::to_string(i)}, seen_at(1, long_name + ":1")));
  }
  CHECK_FALSE(book.learn({"one too many"}, seen_at(1, "a:1")));
  const AddressBook read = told_on(book);
  CHECK(read.entries().size() > 30);
  CHECK(read.entries().size() < AddressBook::servers_max);

  AddressBook small;
  small.learn({"n0"}, seen_at(3, "[::1]:12000"));
  CHECK(told_on(small) == small);
}

}  // namespace graftd
