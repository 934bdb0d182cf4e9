#include "cmd/sim/discovery.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <optional>

namespace graftd::sim {

Discovery::Discovery(const Nodes& nodes, const Network& network, std::size_t servers)
    : nodes_(nodes), network_(network), servers_(servers) {
  for (Server& server : servers_) {
    server.address = new_address();
    server.links.resize(servers);
  }
}

std::string Discovery::new_address() { return fmt::format("host{}:12000", next_address_++); }

void Discovery::assign_new_addresses(const std::vector<std::size_t>& node_indexes) {
  for (const std::size_t node_index : node_indexes) {
    servers_[node_index].address = new_address();
  }
}

void Discovery::rotate_addresses(const std::vector<std::size_t>& node_indexes) {
  for (std::size_t i = 1; i < node_indexes.size(); ++i) {
    std::swap(servers_[node_indexes[i - 1]].address, servers_[node_indexes[i]].address);
  }
}

discovery::PeerAddress Discovery::peer_address_of(std::size_t node_index) const {
  const Disk& disk = nodes_[node_index]->disk();
  return {.storage_id = disk.storage_id(),
          .incarnation = disk.incarnation(),
          .raft_address = servers_[node_index].address,
          .http_address = {}};
}

void Discovery::on_start(std::size_t node_index) {
  servers_[node_index].book = {};
  servers_[node_index].book.update(nodes_[node_index]->id(), peer_address_of(node_index));
}

void Discovery::query_addresses(std::size_t node_index) {
  discovery::AddressBook book;
  for (std::size_t other = 0; other < nodes_.size(); ++other) {
    if (other != node_index && can_communicate(node_index, other)) {
      discovery::PeerAddress address = peer_address_of(other);
      address.incarnation = {};  // Incarnation 0 marks an unconfirmed address.
      book.update(nodes_[other]->id(), address);
    }
  }
  if (nodes_[node_index]->running()) {
    merge(node_index, book, {});
  }
}

std::pair<std::uint64_t, std::uint64_t> Discovery::generations_of(std::size_t from,
                                                                  std::size_t to) const {
  return {nodes_[from]->generation(), nodes_[to]->generation()};
}

// Returns true if both nodes are running and not paused, and neither direction between them is cut.
bool Discovery::can_communicate(std::size_t a, std::size_t b) const {
  const auto is_responsive = [&](std::size_t node_index) {
    return nodes_[node_index]->running() && !nodes_[node_index]->paused();
  };
  return is_responsive(a) && is_responsive(b) && !network_.is_cut(a, b) && !network_.is_cut(b, a);
}

bool Discovery::is_connected(std::size_t from, std::size_t to) const {
  return servers_[from].links[to].generations == generations_of(from, to);
}

bool Discovery::can_reach(std::size_t from, std::size_t to) {
  return is_connected(from, to) || dial(from, to) || is_connected(to, from);
}

// Tries one address for `to`. Returns true and opens the link if that node responds there.
bool Discovery::dial(std::size_t from, std::size_t to) {
  const NodeId& peer = nodes_[to]->id();
  const Configuration& configuration = nodes_[from]->configuration();
  if (!configuration.contains(peer)) {
    return false;
  }
  Link& link = servers_[from].links[to];
  const std::vector<std::string> addresses =
      discovery::dial_addresses(peer, nodes_[from]->id(), configuration, servers_[from].book);
  const auto server = std::ranges::find(
      servers_, addresses[link.failed_dials % addresses.size()], &Server::address);
  const auto reached = static_cast<std::size_t>(server - servers_.begin());
  if (server == servers_.end() || reached == from || !can_communicate(from, reached)) {
    ++link.failed_dials;
    return false;
  }
  // The two nodes exchange address books even if the dial reached the wrong node.
  merge(reached, servers_[from].book, nodes_[from]->id());
  merge(from, servers_[reached].book, nodes_[reached]->id());
  if (reached != to) {
    ++link.failed_dials;
    return false;
  }
  link = {.generations = generations_of(from, to), .failed_dials = 0};
  return true;
}

// Merges `update` into the node's address book and gossips the result if it changed.
void Discovery::merge(std::size_t node_index,
                      const discovery::AddressBook& update,
                      const NodeId& sender) {
  const Node& node = *nodes_[node_index];
  const auto is_connected_to = [&](const NodeId& peer) {
    return is_connected(node_index, node_index_of(peer));
  };
  if (discovery::merge_addresses(servers_[node_index].book,
                                 update,
                                 sender,
                                 {node.id(), node.configuration(), is_connected_to})) {
    gossip(node_index);
  }
}

// Sends the node's address book to its connected peers. The links to an unreachable peer are
// closed, so that the peer gets the update in the next handshake.
void Discovery::gossip(std::size_t node_index) {
  const discovery::AddressBook update = servers_[node_index].book;
  for (std::size_t other = 0; other < servers_.size(); ++other) {
    if (other == node_index ||
        (!is_connected(node_index, other) && !is_connected(other, node_index))) {
      continue;
    }
    if (can_communicate(node_index, other)) {
      merge(other, update, {});
    } else {
      servers_[node_index].links[other].generations = {};
      servers_[other].links[node_index].generations = {};
    }
  }
}

}  // namespace graftd::sim
