#include "net/discovery/address_selection.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

const NodeId n0{"n0"};
const NodeId n1{"n1"};
const NodeId n2{"n2"};

Whereabouts at(std::uint64_t start, const std::string& address, std::uint64_t directory = 1) {
  return {{directory}, {start}, address, ""};
}

Configuration members() {
  Configuration configuration;
  for (const NodeId& id : {n0, n1, n2}) {
    configuration.members[id] = {.raft_address = id.text + ":1", .directory = {1}};
  }
  return configuration;
}

std::vector<std::string> places(const AddressBook& book) {
  return places_of(n1, n0, members(), book);
}

}  // namespace

TEST_CASE("M17: a member is looked for where it says that it is, then where it was") {
  AddressBook book;
  CHECK(places(book) == std::vector<std::string>{"n1:1"});
  book.learn(n1, at(0, "hearsay:1"));
  CHECK(places(book) == std::vector<std::string>{"n1:1", "hearsay:1"});
  book.learn(n1, at(5, "new:1"));
  CHECK(places(book) == std::vector<std::string>{"new:1", "n1:1"});
}

TEST_CASE("M17: two servers that exchanged their addresses look where they were themselves") {
  AddressBook book;
  book.learn(n0, at(5, "n0:1"));
  CHECK(places(book) == std::vector<std::string>{"n1:1"});
  book.learn(n0, at(6, "n1:1"));
  CHECK(places(book) == std::vector<std::string>{"n1:1", "n0:1"});
}

TEST_CASE("M16: where another server of the same name is, is no news") {
  const Configuration configuration = members();
  const Hearer hearer{n0, configuration, [](const NodeId&) { return false; }};
  AddressBook news;
  news.learn(n1, at(5, "other:1", 2));
  AddressBook book;
  CHECK_FALSE(take_news(book, news, n1, hearer));
  book.learn(n1, at(5, "other:1", 2));
  CHECK(places(book) == std::vector<std::string>{"n1:1"});
}

TEST_CASE("M17: where a link is up, only the peer itself knows better") {
  const Configuration configuration = members();
  const Hearer hearer{n0, configuration, [](const NodeId& peer) { return peer == n1; }};
  AddressBook news;
  news.learn(n1, at(5, "new:1"));
  news.learn(n2, at(5, "new:2"));
  AddressBook book;
  CHECK(take_news(book, news, n2, hearer));
  CHECK(book.find(n1) == nullptr);
  CHECK(book.find(n2)->raft_address == "new:2");
  CHECK(take_news(book, news, n1, hearer));
  CHECK(book.find(n1)->raft_address == "new:1");
}

}  // namespace graftd
