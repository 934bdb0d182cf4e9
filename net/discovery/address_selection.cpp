#include "net/discovery/address_selection.hpp"

#include <algorithm>

namespace graftd {

bool is_replaced(DirectoryId directory, const Member& member) {
  return directory.value != 0 && member.directory.value != 0 && directory != member.directory;
}

std::vector<std::string> places_of(const NodeId& peer,
                                   const NodeId& self,
                                   const Configuration& configuration,
                                   const AddressBook& book) {
  const Member& member = configuration.members.at(peer);
  std::vector<std::string> places = {member.raft_address};
  const Whereabouts* seen = book.find(peer);
  if (seen != nullptr && !is_replaced(seen->directory, member) &&
      seen->raft_address != member.raft_address) {
    places.insert(seen->start.value > 0 ? places.begin() : places.end(), seen->raft_address);
  }
  // Two may have exchanged their addresses: then the peer is where this server was.
  const Member* before = configuration.find(self);
  const Whereabouts* now = book.find(self);
  if (before != nullptr && now != nullptr && before->raft_address != now->raft_address &&
      std::ranges::find(places, before->raft_address) == places.end()) {
    places.push_back(before->raft_address);
  }
  return places;
}

bool take_news(AddressBook& book,
               const AddressBook& news,
               const NodeId& teller,
               const Hearer& hearer) {
  bool learned = false;
  for (const auto& [id, seen] : news.entries()) {
    const Member* member = hearer.configuration.find(id);
    const bool is_other = member != nullptr && is_replaced(seen.directory, *member);
    const bool is_hearsay = id != teller && hearer.is_linked_to(id);
    learned = (id != hearer.self && !is_other && !is_hearsay && book.learn(id, seen)) || learned;
  }
  return learned;
}

}  // namespace graftd
