#pragma once

#include "cmd/sim/check/checker.hpp"
#include "cmd/sim/network.hpp"
#include "net/discovery/address_selection.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace graftd::sim {

// Where the servers are, and how they find each other when they come back elsewhere: the links that
// each dials, as net/peers does, with its address book.
class Places {
 public:
  Places(const Nodes& nodes, const Network& network, std::size_t servers);

  const std::string& raft_address_of(std::size_t number) const { return servers_[number].address; }

  // To addresses that nobody had. They are down.
  void move(const std::vector<std::size_t>& numbers);
  // Each to that of the next. They are down.
  void exchange(const std::vector<std::size_t>& numbers);

  // It starts, and knows where it is itself.
  void begin(std::size_t number);
  // It is told where all others are that run, as the answers of those given with `-join` do.
  void ask_around(std::size_t number);

  // Whether a message finds its way now. Who has no link dials the next address that he knows.
  bool reaches(std::size_t from, std::size_t to);

 private:
  struct Link {
    std::pair<std::uint64_t, std::uint64_t> lives;  // of both ends, when it came about
    std::size_t tried = 0;                          // addresses in vain
  };

  struct Server {
    std::string address;
    AddressBook book;
    std::vector<Link> links;  // that it dials, by number
  };

  std::string new_address();
  std::pair<std::uint64_t, std::uint64_t> lives_of(std::size_t from, std::size_t to) const;
  bool is_open(std::size_t a, std::size_t b) const;
  bool is_linked(std::size_t from, std::size_t to) const;
  bool dial(std::size_t from, std::size_t to);
  void learn(std::size_t number, const AddressBook& news, const NodeId& teller);
  void tell_on(std::size_t number);
  Whereabouts whereabouts_of(std::size_t number) const;

  const Nodes& nodes_;
  const Network& network_;
  std::vector<Server> servers_;
  std::uint64_t addresses_made_ = 0;
};

}  // namespace graftd::sim
