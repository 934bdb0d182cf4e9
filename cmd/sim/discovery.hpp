#pragma once

#include "cmd/sim/check/checker.hpp"
#include "cmd/sim/network.hpp"
#include "net/discovery/address_selection.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace graftd::sim {

// Models the nodes' Raft addresses and how nodes find each other after an address change. Each node
// has an address book and dials its peers as net/peers does, using the production logic of
// net/discovery.
class Discovery {
 public:
  // Gives each of the `servers` nodes a distinct address. `nodes` may be filled later; it and
  // `network` must outlive this object.
  Discovery(const Nodes& nodes, const Network& network, std::size_t servers);

  // Returns the node's actual Raft address ("host:port"), which its peers may not know yet.
  const std::string& raft_address_of(std::size_t node_index) const {
    return servers_[node_index].address;
  }

  // Gives each listed node an address that has never been used. Requires: the nodes are down.
  void assign_new_addresses(const std::vector<std::size_t>& node_indexes);
  // Gives each listed node the address of the next one in the list, and the last node that of the
  // first. Requires: the nodes are down.
  void rotate_addresses(const std::vector<std::size_t>& node_indexes);

  // Resets the address book of a starting node, so that it contains only the node's own address.
  void on_start(std::size_t node_index);
  // Adds the addresses of all reachable running nodes to this node's address book, as the responses
  // of the nodes listed in `-join` do. Does nothing if the node is down.
  void query_addresses(std::size_t node_index);

  // Returns true if a connection between the two nodes exists or can be opened now. If `from` has
  // no outgoing connection to `to`, `from` dials its next known address for `to`, which can update
  // address books. Requires: node `from` is running.
  bool can_reach(std::size_t from, std::size_t to);

 private:
  // An outgoing connection. It is open as long as `generations` matches both nodes.
  struct Link {
    std::pair<std::uint64_t, std::uint64_t> generations;  // Of both nodes when it was opened.
    std::size_t failed_dials = 0;                         // Selects the next address to try.
  };

  struct Server {
    std::string address;
    discovery::AddressBook book;
    std::vector<Link> links;  // Outgoing connections, by the peer's node index.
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
