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
class Discovery {
 public:
  Discovery(const Nodes& nodes, const Network& network, std::size_t servers);

  const std::string& raft_address_of(std::size_t node_index) const {
    return servers_[node_index].address;
  }

  // To addresses that nobody had. They are down.
  void assign_new_addresses(const std::vector<std::size_t>& node_indexes);
  // Each to that of the next. They are down.
  void rotate_addresses(const std::vector<std::size_t>& node_indexes);

  // It starts, and knows where it is itself.
  void on_start(std::size_t node_index);
  // It is told where all others are that run, as the answers of those given with `-join` do.
  void query_addresses(std::size_t node_index);

  // Whether a message finds its way now. Who has no link dials the next address that he knows.
  bool can_reach(std::size_t from, std::size_t to);

 private:
  struct Link {
    std::pair<std::uint64_t, std::uint64_t> generations;  // of both ends, when it came about
    std::size_t failed_dials = 0;                         // addresses in vain
  };

  struct Server {
    std::string address;
    discovery::AddressBook book;
    std::vector<Link> links;  // that it dials, by number
  };

  std::string new_address();
  std::pair<std::uint64_t, std::uint64_t> generations_of(std::size_t from, std::size_t to) const;
  bool can_communicate(std::size_t a, std::size_t b) const;
  bool is_connected(std::size_t from, std::size_t to) const;
  bool dial(std::size_t from, std::size_t to);
  void merge(std::size_t node_index, const discovery::AddressBook& update, const NodeId& sender);
  void gossip(std::size_t node_index);
  discovery::PeerAddress peer_address_of(std::size_t node_index) const;

  const Nodes& nodes_;
  const Network& network_;
  std::vector<Server> servers_;
  std::uint64_t next_address_ = 0;
};

}  // namespace graftd::sim
