#include "cmd/sim/discovery.hpp"

#include <algorithm>
#include <optional>

namespace graftd::sim {

Places::Places(const Nodes& nodes, const Network& network, std::size_t servers)
    : nodes_(nodes), network_(network), servers_(servers) {
  for (Server& server : servers_) {
    server.address = new_address();
    server.links.resize(servers);
  }
}

std::string Places::new_address() { return "host" + std::to_string(addresses_made_++) + ":12000"; }

void Places::move(const std::vector<std::size_t>& numbers) {
  for (const std::size_t number : numbers) {
    servers_[number].address = new_address();
  }
}

void Places::exchange(const std::vector<std::size_t>& numbers) {
  for (std::size_t i = 1; i < numbers.size(); ++i) {
    std::swap(servers_[numbers[i - 1]].address, servers_[numbers[i]].address);
  }
}

Whereabouts Places::whereabouts_of(std::size_t number) const {
  const Disk& disk = nodes_[number]->disk();
  return {.directory = disk.directory(),
          .start = disk.incarnation(),
          .raft_address = servers_[number].address,
          .http_address = {}};
}

void Places::begin(std::size_t number) {
  servers_[number].book = {};
  servers_[number].book.learn(nodes_[number]->id(), whereabouts_of(number));
}

void Places::ask_around(std::size_t number) {
  AddressBook told;
  for (std::size_t other = 0; other < nodes_.size(); ++other) {
    if (other != number && is_open(number, other)) {
      Whereabouts seen = whereabouts_of(other);
      seen.start = {};  // hearsay
      told.learn(nodes_[other]->id(), seen);
    }
  }
  if (nodes_[number]->running()) {
    learn(number, told, {});
  }
}

std::pair<std::uint64_t, std::uint64_t> Places::lives_of(std::size_t from, std::size_t to) const {
  return {nodes_[from]->life(), nodes_[to]->life()};
}

// Both run, hear each other, and can answer.
bool Places::is_open(std::size_t a, std::size_t b) const {
  const auto answers = [&](std::size_t number) {
    return nodes_[number]->running() && !nodes_[number]->paused();
  };
  return answers(a) && answers(b) && !network_.is_cut(a, b) && !network_.is_cut(b, a);
}

bool Places::is_linked(std::size_t from, std::size_t to) const {
  return servers_[from].links[to].lives == lives_of(from, to);
}

bool Places::reaches(std::size_t from, std::size_t to) {
  return is_linked(from, to) || dial(from, to) || is_linked(to, from);
}

bool Places::dial(std::size_t from, std::size_t to) {
  const NodeId& peer = nodes_[to]->id();
  const Configuration& configuration = nodes_[from]->configuration();
  if (!configuration.contains(peer)) {
    return false;
  }
  Link& link = servers_[from].links[to];
  const std::vector<std::string> places =
      places_of(peer, nodes_[from]->id(), configuration, servers_[from].book);
  const auto there =
      std::ranges::find(servers_, places[link.tried % places.size()], &Server::address);
  const auto found = static_cast<std::size_t>(there - servers_.begin());
  if (there == servers_.end() || found == from || !is_open(from, found)) {
    ++link.tried;
    return false;
  }
  // Who is somebody else tells where he is, too.
  learn(found, servers_[from].book, nodes_[from]->id());
  learn(from, servers_[found].book, nodes_[found]->id());
  if (found != to) {
    ++link.tried;
    return false;
  }
  link = {.lives = lives_of(from, to), .tried = 0};
  return true;
}

void Places::learn(std::size_t number, const AddressBook& news, const NodeId& teller) {
  const Node& node = *nodes_[number];
  const auto is_linked_to = [&](const NodeId& peer) { return is_linked(number, number_of(peer)); };
  if (take_news(
          servers_[number].book, news, teller, {node.id(), node.configuration(), is_linked_to})) {
    tell_on(number);
  }
}

// Who cannot hear it now hears it when he is greeted again.
void Places::tell_on(std::size_t number) {
  const AddressBook news = servers_[number].book;
  for (std::size_t other = 0; other < servers_.size(); ++other) {
    if (other == number || (!is_linked(number, other) && !is_linked(other, number))) {
      continue;
    }
    if (is_open(number, other)) {
      learn(other, news, {});
    } else {
      servers_[number].links[other].lives = {};
      servers_[other].links[number].lives = {};
    }
  }
}

}  // namespace graftd::sim
