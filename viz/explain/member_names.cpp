#include "viz/explain/member_names.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <utility>

namespace graftd::viz::foreign {

std::string_view address_in(std::string_view url) {
  if (const std::size_t scheme = url.find("://"); scheme != std::string_view::npos) {
    url.remove_prefix(scheme + 3);
  }
  return url.substr(0, url.find_first_of("/,] \""));
}

Key Names::key(Kind kind, std::string_view text) {
  if (kind == Kind::address) {
    text = address_in(text);
  }
  if (text.empty() || text.size() > name_bytes_max) {
    return 0;
  }
  if (const auto known = keys_.find(text); known != keys_.end()) {
    return known->second;
  }
  if (members_.size() > keys_max) {
    return 0;
  }
  const Key added = static_cast<Key>(members_.size());
  keys_.emplace(text, added);
  members_.push_back({.parent = added, .has_id = kind == Kind::id, .names = {}, .rank = 0});
  if (kind != Kind::place) {
    call(added, kind == Kind::id ? Rank::id : Rank::address, text);
  }
  return added;
}

Key Names::member_of(Key key) const {
  while (members_[key].parent != key) {
    key = members_[key].parent;
  }
  return key;
}

void Names::same(Key one, Key other) {
  const Key into = member_of(one);
  const Key from = member_of(other);
  if (into == 0 || from == 0 || into == from || (members_[into].has_id && members_[from].has_id)) {
    return;
  }
  members_[from].parent = into;
  members_[into].has_id = members_[into].has_id || members_[from].has_id;
  for (std::size_t rank = 0; rank < ranks; ++rank) {
    if (members_[into].names[rank].empty()) {
      members_[into].names[rank] = std::move(members_[from].names[rank]);
    }
  }
}

void Names::call(Key member, Rank rank, std::string_view name) {
  if (member != 0 && !name.empty() && name.size() <= name_bytes_max) {
    members_[member_of(member)].names[static_cast<std::size_t>(rank)] = name;
  }
}

bool Names::is_server(Key key) const {
  const Member& member = members_[member_of(key)];
  return member.has_id || !member.names[static_cast<std::size_t>(Rank::address)].empty();
}

bool Names::is_called(Key key, std::string_view word) const {
  const auto ends = [](std::string_view text, std::size_t at) {
    return at >= text.size() || std::isalnum(static_cast<unsigned char>(text[at])) == 0;
  };
  const Member& member = members_[member_of(key)];
  return !word.empty() &&
         std::any_of(member.names.begin(), member.names.end(), [&](const auto& it) {
           const std::size_t at = it.find(word);
           return at != std::string::npos && ends(it, at + word.size()) &&
                  (at == 0 || ends(it, at - 1));
         });
}

const std::string& Names::name_of(Key key) const {
  const Member& member = members_[member_of(key)];
  return member.names[member.rank];
}

// A file or a pod that is called like a server is that server's, when its lines do not say whose
// they are: "node0.log" and the id "node0". A server that others only call by its name, too, as
// Consul's do: "New leader elected: consul-1" and "consul-1.log".
void Names::join_places() {
  std::map<std::string, Key> servers;
  for (Key key = 1; key < members_.size(); ++key) {
    const Member& member = members_[key];
    if (member.parent == key) {
      servers.emplace(member.names[static_cast<std::size_t>(Rank::id)], key);
      servers.emplace(member.names[static_cast<std::size_t>(Rank::name)], key);
    }
  }
  for (Key key = 1; key < members_.size(); ++key) {
    const Member& member = members_[key];
    for (const Rank rank : {Rank::speaker, Rank::file}) {
      const std::string& title = member.names[static_cast<std::size_t>(rank)];
      const auto named = member.parent == key ? servers.find(title) : servers.end();
      if (!title.empty() && named != servers.end() && !is_server(named->second)) {
        same(key, named->second);
      }
    }
  }
  for (Key key = 1; key < members_.size(); ++key) {
    if (members_[key].parent != key || members_[key].has_id) {
      continue;
    }
    for (const Rank rank : {Rank::speaker, Rank::file}) {
      const std::string& name = members_[key].names[static_cast<std::size_t>(rank)];
      const auto server = name.empty() ? servers.end() : servers.find(name);
      if (server != servers.end()) {
        same(server->second, key);
        break;
      }
    }
  }
}

// Gives it the next name that is less good; false when there is none.
bool Names::lower(Key key) {
  Member& member = members_[key];
  for (std::size_t rank = member.rank; rank > 0; --rank) {
    if (!member.names[rank - 1].empty()) {
      member.rank = rank - 1;
      return true;
    }
  }
  return false;
}

void Names::settle() {
  join_places();
  std::vector<Key> open;
  for (Key key = 1; key < members_.size(); ++key) {
    if (members_[key].parent == key) {
      members_[key].rank = ranks;
      if (lower(key)) {
        open.push_back(key);
      } else {
        members_[key].rank = 0;
      }
    }
  }
  // A server that replaced another one at its address is called the same, as people do.
  const auto called = [&](Key key) {
    const Member& member = members_[key];
    const bool by_name = member.rank == static_cast<std::size_t>(Rank::name);
    return std::pair(member.names[member.rank],
                     by_name ? member.names[static_cast<std::size_t>(Rank::address)] : "");
  };
  for (std::size_t round = 0; round < ranks && !open.empty(); ++round) {
    std::map<std::string, std::map<std::string, std::vector<Key>>> by_name;
    for (const Key key : open) {
      const auto [name, address] = called(key);
      by_name[name][address].push_back(key);
    }
    open.clear();
    for (const auto& [name, by_address] : by_name) {
      for (const auto& [address, keys] : by_address) {
        const bool alone = by_address.size() == 1 && (keys.size() == 1 || !address.empty());
        if (!alone) {
          std::copy_if(keys.begin(), keys.end(), std::back_inserter(open), [&](Key key) {
            return lower(key);
          });
        }
      }
    }
  }
}

}  // namespace graftd::viz::foreign
