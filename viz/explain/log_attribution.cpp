#include "viz/explain/log_attribution.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace graftd::viz::foreign {

void Owners::Log::hear(const Told& told) {
  if (!told.terse) {
    return;
  }
  terse = true;
  known = known || told.own != 0;
  others.insert(told.peers.begin(), told.peers.end());
  names_all = names_all || leads || !told.peers.empty();
  for (const Fact& fact : told.facts) {
    commands = commands || (fact.what == What::connection && fact.a == 1);
    if (fact.what == What::follows && static_cast<Following>(fact.choice) != Following::named) {
      leaders.insert(fact.other != 0 ? fact.other : static_cast<Key>(fact.a));
    }
    if (fact.what == What::voters) {
      servers = keys_in(fact.text);
    } else if (fact.what == What::role) {
      leads = static_cast<story::Role>(fact.choice) == story::Role::leader;
    } else if (fact.what != What::follows) {
      others.insert(fact.other);
    } else if (leads) {
      itself.insert(fact.other);
    } else if (static_cast<Following>(fact.choice) != Following::named) {
      others.insert(fact.other != 0 ? fact.other : static_cast<Key>(fact.a));
    }
  }
}

void Owners::add(Log log) {
  if (log.terse && logs_.size() < logs_max) {
    log.itself.erase(0);
    log.others.erase(0);
    logs_.push_back(std::move(log));
  }
}

std::vector<Key> Owners::candidates(const Log& log, const Names& names, By by) const {
  std::set<Key> others;
  for (const Key other : log.others) {
    others.insert(names.member_of(other));
  }
  std::set<Key> fit;
  for (const Key server : log.servers.empty() ? servers_ : log.servers) {
    const Key member = names.member_of(server);
    const bool is_taken = by != By::its_words && owned_.contains(member);
    if (!others.contains(member) && !is_taken &&
        (by != By::title || names.is_called(member, log.title))) {
      fit.insert(member);
    }
  }
  return {fit.begin(), fit.end()};
}

bool Owners::find(Log& log, Names& names, By by) {
  if (log.known) {
    return false;
  }
  // "a.log" and "a.log.1" are of one server.
  const auto before = std::find_if(logs_.begin(), logs_.end(), [&](const Log& it) {
    return it.known && it.title == log.title && it.file != log.file;
  });
  const std::vector<Key> fit =
      before != logs_.end() ? std::vector<Key>{before->place} : candidates(log, names, by);
  if (fit.size() != 1) {
    return false;
  }
  names.same(fit.front(), log.place);
  log.known = true;
  owned_.insert(names.member_of(log.place));
  return true;
}

// Where all name one leader, and one log is of a leader, it is that one's.
void Owners::find_leader(Names& names) {
  std::set<Key> leaders;
  std::vector<Log*> commanding;
  for (Log& log : logs_) {
    for (const Key leader : log.leaders) {
      leaders.insert(names.member_of(leader));
    }
    if (log.commands) {
      commanding.push_back(&log);
    }
  }
  leaders.erase(0);
  if (leaders.size() != 1 || commanding.size() != 1 || commanding.front()->known) {
    return;
  }
  Log& log = *commanding.front();
  const bool is_another = std::any_of(log.others.begin(), log.others.end(), [&](const Key other) {
    return names.member_of(other) == *leaders.begin();
  });
  if (!is_another) {
    names.same(*leaders.begin(), log.place);
    log.known = true;
    owned_.insert(names.member_of(log.place));
  }
}

void Owners::settle(Names& names) {
  for (Log& log : logs_) {
    for (const Key key : log.itself) {
      names.same(log.place, key);
    }
    log.known = log.known || !log.itself.empty();
    if (log.known) {
      owned_.insert(names.member_of(log.place));
    }
    std::vector<Key> all = log.servers;
    if (all.empty() && log.known && log.names_all) {
      all.assign(log.others.begin(), log.others.end());
      all.push_back(log.place);
    }
    servers_ = all.size() > servers_.size() ? all : servers_;
  }
  find_leader(names);
  for (const By by : {By::its_words, By::title, By::what_is_left}) {
    bool found = true;
    while (found) {
      found =
          std::any_of(logs_.begin(), logs_.end(), [&](Log& log) { return find(log, names, by); });
    }
  }
}

void Clusters::note(const std::string& cluster, Key member, std::int64_t at_us) {
  if (clusters_.size() >= clusters_max && !clusters_.contains(cluster)) {
    return;
  }
  Cluster& it = clusters_[cluster];
  it.members.insert(member);
  it.last_us = std::max(it.last_us, at_us);
}

void Clusters::settle(const Names& names) {
  for (auto& [id, cluster] : clusters_) {
    std::set<Key> members;
    for (const Key member : cluster.members) {
      members.insert(names.member_of(member));
    }
    cluster.members = std::move(members);
  }
  const auto told = std::max_element(clusters_.begin(), clusters_.end(), [](auto& a, auto& b) {
    return std::tuple(a.second.members.size(), a.second.last_us) <
           std::tuple(b.second.members.size(), b.second.last_us);
  });
  for (const auto& [id, cluster] : clusters_) {
    if (id != told->first) {
      left_out_.insert(cluster.members.begin(), cluster.members.end());
    }
  }
  if (told != clusters_.end()) {
    told_ = told->first;
    for (const Key member : told->second.members) {
      left_out_.erase(member);
    }
  }
}

}  // namespace graftd::viz::foreign
