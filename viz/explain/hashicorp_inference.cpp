#include "viz/explain/hashicorp_inference.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::foreign {

namespace {

using story::Role;

// Lines that a server writes one after the other.
constexpr std::int64_t in_a_row_us = 100'000;
// A leader hears of its successor at once, unless it does not run, or nothing reaches it.
constexpr std::int64_t unaware_us = 1'000'000;

bool tells_of_silence(const Fact& fact) {
  return static_cast<story::Connection::Loss>(fact.choice) == story::Connection::Loss::silence;
}

}  // namespace

void Unsaid::take(const Fact& fact) {
  if (!fact.terse) {
    return note(fact);
  }
  const Key speaker = names_->member_of(fact.speaker);
  Server& server = servers_[speaker];
  const bool stands = fact.what == What::role && static_cast<Role>(fact.choice) == Role::candidate;
  if (server.misses && !stands) {
    miss(server, 0);
  }
  server.speaks = true;
  add(fact, speaker, server);
  server.spoke_us = fact.told_us;
}

// Where a log begins in the middle, the first word of a leader may be that it is lost.
void Unsaid::note(const Fact& fact) {
  if (fact.what == What::follows && fact.other == 0 && fact.a != 0 && reign_.leader == 0) {
    Fact followed = fact;
    followed.other = static_cast<Key>(fact.a);
    followed.when = {fact.when.from_us - 1, fact.when.from_us - 1};
    take_(followed);
  }
  if (fact.what == What::follows && fact.other != 0) {
    reign_.leader = fact.other;
  }
  take_(fact);
}

void Unsaid::finish() {
  for (auto& [key, server] : servers_) {
    if (server.misses) {
      miss(server, 0);
    }
  }
}

void Unsaid::add(const Fact& fact, Key speaker, Server& server) {
  if (fact.what == What::began) {
    server =
        Server{.speaks = true, .role = Role::follower, .since_us = fact.when.to_us, .misses = {}};
  } else if (fact.what == What::role) {
    return on_role(fact, speaker, server);
  } else if (fact.what == What::follows) {
    return on_follows(fact, speaker, server);
  } else if (fact.what == What::no_majority || fact.what == What::higher_term) {
    return on_reason(fact, speaker, server);
  } else if (fact.what == What::connection && tells_of_silence(fact)) {
    return on_silence(fact, speaker, server);
  } else if (fact.what == What::connected) {
    return on_connected(fact, speaker, server);
  }
  take_(fact);
}

// ---- roles ----

void Unsaid::on_role(const Fact& fact, Key speaker, Server& server) {
  const auto role = static_cast<Role>(fact.choice);
  Fact told = fact;
  if (role == Role::candidate) {
    if (server.misses) {
      miss(server, fact.term - 1);
    } else if (server.role == Role::follower && tells_patience_) {
      // There is one other way to stand for election: the leader says so.
      told.what = What::told_to_stand;
      told.other = server.follows;
      take_(std::exchange(told, fact));
    }
    server.term = fact.term;
    server.follows = 0;
  } else if (role == Role::leader) {
    server.term = fact.term == 0 ? server.term : fact.term;
    server.follows = speaker;
    server.since_us = server.won_us = fact.when.from_us;
    reign_ = {speaker, server.term, fact.when.from_us};
  } else if (is_fresh(fact, server)) {
    told.when = {server.heard_us, server.heard_us};
  }
  server.role = role;
  take_(told);
}

// It has told just now whom it does not reach.
bool Unsaid::is_fresh(const Fact& fact, const Server& server) const {
  return server.heard_us != 0 && fact.told_us - server.heard_told_us < in_a_row_us;
}

// Why a leader gives up.
void Unsaid::on_reason(const Fact& fact, Key speaker, Server& server) {
  lead(fact, speaker, server);
  // It looks more often than that whether a majority is there; so it did not run.
  const bool is_late = fact.what == What::no_majority
                           ? !is_fresh(fact, server)
                           : reign_.leader != speaker && reign_.term > server.term &&
                                 fact.told_us - reign_.since_us > unaware_us;
  if (server.role == Role::leader && is_late && server.missed_us > server.spoke_us) {
    Fact still = fact;
    still.what = What::stood_still;
    still.when = {server.missed_us, server.missed_us};
    still.a =
        static_cast<std::uint64_t>(std::max<std::int64_t>(fact.told_us - server.missed_us, 0));
    take_(still);
  }
  take_(fact);
}

// Only a leader says this. Where its log begins in the middle, nothing else does.
void Unsaid::lead(const Fact& fact, Key speaker, Server& server) {
  if (server.role) {
    return;
  }
  server.role = Role::leader;
  server.since_us = fact.when.from_us - 1;
  if (reign_.leader == 0) {
    Fact leads = fact;
    leads.when = {server.since_us, server.since_us};
    follow(leads, speaker, 0, server);
  }
}

// ---- who follows whom ----

// A server with a log of its own leads when it says so.
bool Unsaid::may_lead(Key server) const {
  const auto known = servers_.find(server);
  return known == servers_.end() || !known->second.speaks || !known->second.role ||
         known->second.role == Role::leader;
}

void Unsaid::follow(Fact fact, Key leader, std::uint64_t term, Server& server) {
  fact.what = What::follows;
  fact.choice = static_cast<std::uint8_t>(Following::begins);
  fact.other = leader;
  fact.term = term;
  server.follows = leader;
  server.term = std::max(server.term, term);
  server.since_us = fact.when.from_us;
  if (reign_.leader == 0 || term > reign_.term) {
    reign_ = {leader, term, fact.when.from_us};
  }
  take_(fact);
}

void Unsaid::on_follows(const Fact& fact, Key speaker, Server& server) {
  const auto how = static_cast<Following>(fact.choice);
  if (how == Following::misses) {
    tells_patience_ = true;
    server.misses = fact;
    return;
  }
  const Key leader = names_->member_of(fact.other);
  if (leader == 0) {
    Fact told = fact;
    if (is_fresh(fact, server)) {
      told.when = {server.heard_us, server.heard_us};
    }
    server.follows = 0;
    return take_(told);
  }
  const bool is_known =
      server.role == Role::leader || leader == speaker || server.follows == leader;
  const bool is_nobody = how == Following::named && !names_->is_server(leader);
  const std::uint64_t term = reign_.leader == leader ? reign_.term : server.term;
  if (how == Following::named && !is_known && term == 0) {
    name_leader(fact, leader, server);
  }
  if (is_known || is_nobody || !may_lead(leader) || term == 0) {
    return;  // it says so when it misses that leader
  }
  Fact told = fact;
  if (how == Following::goes_on && server.since_us != 0) {
    told.when.from_us = std::min(server.since_us + 1, told.when.to_us);
  }
  follow(told, leader, term, server);
}

// Where neither log is there, all that is known is that another one leads, or the same one anew.
void Unsaid::name_leader(const Fact& fact, Key leader, Server& server) {
  const Key before = std::exchange(server.named, leader);
  const auto known = servers_.find(leader);
  if (before != 0 && (known == servers_.end() || !known->second.speaks)) {
    Fact told = fact;
    told.what = What::succeeds;
    told.other = leader;
    told.a = before;
    take_(told);
  }
}

// It followed until now whom it misses, in the term before the one that it stands in. 0: not known.
void Unsaid::miss(Server& server, std::uint64_t term) {
  Fact fact = *std::exchange(server.misses, std::nullopt);
  const Key leader = names_->member_of(static_cast<Key>(fact.a));
  const std::int64_t since_us = std::max(fact.when.from_us - patience_us_min, server.since_us + 1);
  fact.when = {since_us, std::max(since_us, fact.when.to_us - patience_us_min)};
  if (leader != 0 && server.follows != leader && may_lead(leader)) {
    Fact followed = fact;
    followed.when.from_us = server.since_us == 0 ? since_us - 1 : server.since_us;
    followed.when.to_us = std::max(followed.when.from_us, since_us - 1);
    follow(followed, leader, reign_.leader == leader ? reign_.term : term, server);
  }
  server.follows = 0;
  server.since_us = since_us;
  if (leader != 0) {
    Server& its = servers_[leader];
    its.missed_us = its.missed_us > its.spoke_us ? its.missed_us : since_us;
  }
  take_(fact);
}

// ---- connections ----

// That a candidate reaches nobody says nothing of the others, but why it is not elected.
void Unsaid::on_silence(Fact fact, Key speaker, Server& server) {
  if (fact.a == 1) {
    lead(fact, speaker, server);
    // Who was not heard since the election may have been away before.
    fact.b = fact.when.from_us - server.won_us > in_a_row_us ? 1 : 0;
  }
  if (server.role != Role::leader) {
    fact.what = What::unanswered;
    return take_(fact);
  }
  const bool more = fact.told_us - server.heard_told_us < in_a_row_us;
  server.heard_us = more ? std::max(server.heard_us, fact.when.from_us) : fact.when.from_us;
  server.heard_told_us = fact.told_us;
  take_(fact);
}

// Who takes entries from a leader follows it.
void Unsaid::on_connected(const Fact& fact, Key speaker, Server& server) {
  lead(fact, speaker, server);
  take_(fact);
  const auto peer = servers_.find(names_->member_of(fact.other));
  if (peer == servers_.end() || !peer->second.speaks || peer->second.follows == speaker ||
      server.role != Role::leader || server.term == 0) {
    return;
  }
  Fact followed = fact;
  followed.speaker = fact.other;
  peer->second.role = Role::follower;
  follow(followed, speaker, server.term, peer->second);
}

}  // namespace graftd::viz::foreign
