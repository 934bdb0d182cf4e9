#include "viz/timeline/cluster.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace graftd::viz::story {

namespace {

MemberState::Is role_of(Role role) {
  switch (role) {
    case Role::follower:
      return MemberState::Is::follows;
    case Role::learner:
      return MemberState::Is::learns;
    case Role::pre_candidate:
    case Role::candidate:
      return MemberState::Is::asks;
    case Role::leader:
      return MemberState::Is::leads;
  }
  return MemberState::Is::unknown;
}

// The earlier one counts: what is told again has begun before.
void lose_leader(Member& member, const Sign& sign) {
  if (member.removed) {
    return;
  }
  std::optional<Lost>& lost = member.lost_leader;
  if (!lost || sign.when.from_us < lost->when.from_us) {
    const auto* follows = std::get_if<Follows>(&sign.body);
    lost = Lost{.when = sign.when, .proof = sign.proof};
    lost->late = follows != nullptr && follows->late;
  }
  lost->again_us = sign.inferred ? 0 : std::max(lost->again_us, sign.when.from_us);
}

void put(std::set<std::string>& faults, const Fault& fault, std::size_t most) {
  if (!fault.begins) {
    faults.erase(fault.id);
  } else if (faults.size() < most) {
    faults.insert(fault.id);
  }
}

bool stands_still(const Member& member) {
  return !member.paused_by.empty() || member.still_us != 0;
}

// A leader that stood still does not know at once that another one leads.
constexpr std::int64_t learns_in_us = 500'000;
constexpr std::int64_t node_learns_in_us = 100'000;  // it looks for a majority at once

}  // namespace

// One that names two members cuts a single link.
bool cuts_off(const Fault& fault) {
  return (fault.kind == "partition" || fault.kind == "isolate") && fault.members.size() == 1;
}

bool stops(const Fault& fault) { return fault.kind == "pause"; }

bool kills(const Fault& fault) { return fault.kind == "kill"; }

// ---- who belongs to it ----

const Member* Cluster::find(std::string_view name) const {
  const auto found = std::find_if(
      members_.begin(), members_.end(), [&](const Member& it) { return it.name == name; });
  return found == members_.end() ? nullptr : &*found;
}

Member* Cluster::member_named(std::string_view name) { return const_cast<Member*>(find(name)); }

// Null when there is none left.
Member* Cluster::place_for(const std::string& name) {
  if (name.empty()) {
    return nullptr;
  }
  Member* member = member_named(name);
  if (member == nullptr && members_.size() >= members_max_) {
    return nullptr;
  }
  if (member == nullptr) {
    member = &members_.emplace_back();
    member->name = name;
  }
  if (!member->seen && !member->removed) {
    member->belongs = told_.empty() || told_.contains(name);
    member->votes = told_voters_.empty() || told_voters_.contains(name);
  }
  return member;
}

Cluster Cluster::begun_anew() const {
  Cluster anew(members_max_);
  anew.keep_places_of(*this);
  return anew;
}

void Cluster::keep_places_of(const Cluster& other) {
  for (std::size_t place = members_.size(); place < other.members_.size(); ++place) {
    Member& member = members_.emplace_back();
    member.name = other.members_[place].name;
    member.belongs = false;
  }
}

void Cluster::forget(std::size_t place) {
  members_.erase(members_.begin() + static_cast<std::ptrdiff_t>(place));
}

void Cluster::complete(Sign& sign) const {
  if (auto* change = std::get_if<MembersChanged>(&sign.body)) {
    complete(*change);
  } else if (std::holds_alternative<HeardLeader>(sign.body) && reign_ &&
             reign_->term == sign.term) {
    sign.body = Follows{reign_->leader};
  }
}

void Cluster::complete(MembersChanged& change) const {
  if (change.members.empty() || (change.index != 0 && change.index <= members_index_)) {
    return;
  }
  if (told_.empty()) {
    // The first list that is heard. Who is new does not vote yet.
    if (change.adds && change.members.size() == change.voters.size() + 1) {
      change.added = {change.members.front()};
    }
    return;
  }
  for (const std::string& name : change.members) {
    const Member* known = find(name);
    if ((known == nullptr || !known->belongs) && !holds(change.added, name)) {
      change.added.push_back(name);
    }
    if (known != nullptr && known->belongs && !known->votes && holds(change.voters, name)) {
      change.promoted.push_back(name);
    }
  }
  for (const Member& member : members_) {
    if (member.belongs && !holds(change.members, member.name)) {
      change.removed.push_back(member.name);
    }
  }
}

void Cluster::on_members(const MembersChanged& it) {
  if (it.index != 0 && it.index <= members_index_) {
    return;
  }
  members_index_ = std::max(members_index_, it.index);
  const std::vector<std::string>& all = it.members.empty() ? it.voters : it.members;
  if (!all.empty()) {
    told_ = {all.begin(), all.end()};
  }
  if (!it.voters.empty()) {
    told_voters_ = {it.voters.begin(), it.voters.end()};
  }
  if (!told_.empty()) {
    told_.insert(it.added.begin(), it.added.end());
  }
  for (const std::string& name : it.removed) {
    told_.erase(name);
    if (Member* member = member_named(name)) {
      *member = {};
      member->name = name;
      member->belongs = false;
      member->removed = true;
    }
    for (Member& member : members_) {
      member.unreached_by.erase(name);
    }
  }
  std::vector<std::string> here = all;
  here.insert(here.end(), it.added.begin(), it.added.end());
  for (const std::string& name : here) {
    if (Member* member = place_for(name)) {
      member->belongs = true;
      member->removed = false;
      member->votes = told_voters_.empty() || told_voters_.contains(name);
    }
  }
}

// ---- what they do ----

// A process that has said farewell may still finish a sentence.
bool Cluster::is_last_word(const Member& member, const Sign& sign) {
  constexpr std::int64_t finishes_in_us = 500'000;
  return member.down && member.ended_us != 0 && !std::holds_alternative<Started>(sign.body) &&
         sign.when.from_us - member.ended_us < finishes_in_us;
}

void Cluster::take(const Sign& sign) {
  std::vector<bool> were_away;
  for (const Member& member : members_) {
    were_away.push_back(is_away(member));
  }
  hear(sign);
  for (std::size_t i = 0; i < were_away.size(); ++i) {
    if (were_away[i] && !is_away(members_[i])) {
      members_[i].up_us = sign.when.from_us;
    }
  }
}

void Cluster::hear(const Sign& sign) {
  if (const auto* change = std::get_if<MembersChanged>(&sign.body)) {
    on_members(*change);
  } else if (const auto* fault = std::get_if<Fault>(&sign.body)) {
    on_fault(*fault);
  } else if (const auto* connection = std::get_if<Connection>(&sign.body)) {
    on_connection(sign, *connection);
  }
  Member* member = place_for(sign.member);
  if (member == nullptr) {
    return;
  }
  if (!member->seen) {
    member->up_us = sign.when.from_us;
  }
  inferred_ = inferred_ || sign.inferred;
  const bool goes_on =
      std::holds_alternative<RoleTaken>(sign.body) || std::holds_alternative<Follows>(sign.body);
  if (goes_on && member->still_us != 0 && sign.when.from_us >= member->still_us) {
    member->up_us = std::exchange(member->still_us, 0);
  }
  member->speaks = member->seen = true;
  member->silent = false;
  member->down = is_last_word(*member, sign);
  member->term = std::max(member->term, sign.term);
  std::visit([&](const auto& it) { on(sign, *member, it); }, sign.body);
}

void Cluster::on(const Sign& sign, Member& member, const Started& it) {
  has_beginning_ = true;
  member.ended_us = 0;
  member.role = MemberState::Is::follows;
  member.term = sign.term;
  member.follows.clear();
  member.has_followed = false;
  member.lost_leader.reset();
  member.isolated = false;
  member.unreached_by.clear();
  member.paused_by.clear();
  for (Member& other : members_) {
    if (inferred_) {
      other.unreached_by.erase(member.name);  // it knows nothing of them yet
    }
  }
  if (told_.empty() && !it.voters.empty()) {
    on_members({.added = {}, .promoted = {}, .removed = {}, .voters = it.voters, .members = {}});
  }
}

void Cluster::on(const Sign& sign, Member& member, const Ended&) {
  member.down = true;
  member.ended_us = sign.when.from_us;
}

void Cluster::on(const Sign& sign, Member& member, const RoleTaken& it) {
  member.role = role_of(it.role);
  if (it.why == RoleTaken::Why::removed) {
    member.belongs = false;
  }
  if (it.role == Role::leader) {
    member.follows = member.name;
    member.belongs = true;  // also when its removal was stored before: who elected it had not heard
    member.lost_leader.reset();
    member.isolated = false;
    see_leader(sign, member.name, member.term);
  } else if (it.role == Role::pre_candidate || it.role == Role::candidate) {
    member.follows.clear();
    lose_leader(member, sign);
  } else if (it.why == RoleTaken::Why::leader_heard) {
    member.lost_leader.reset();
    member.isolated = false;
  } else {
    member.follows.clear();
  }
}

void Cluster::on(const Sign& sign, Member& member, const Follows& it) {
  member.follows = it.leader;
  if (it.leader.empty()) {
    // No leader waits for another one; so it does not lead any more, if it did.
    member.role = member.role == MemberState::Is::leads ? MemberState::Is::follows : member.role;
    lose_leader(member, sign);
    return;
  }
  member.has_followed = true;
  member.lost_leader.reset();
  member.isolated = false;
  if (member.role != MemberState::Is::learns) {
    member.role = it.leader == member.name ? MemberState::Is::leads : MemberState::Is::follows;
  }
  see_leader(sign, it.leader, sign.term == 0 ? member.term : sign.term);
  if (told_.empty() && !it.voters.empty()) {  // last: members may be moved
    on_members({.added = {}, .promoted = {}, .removed = {}, .voters = it.voters, .members = {}});
  }
}

void Cluster::on(const Sign& sign, Member& member, const StoodStill& it) {
  member.still_us = sign.when.from_us + it.for_us;
}

// A leader whose own log is missing is known by those who follow it.
void Cluster::see_leader(const Sign& sign, const std::string& name, std::uint64_t term) {
  Member* leader = place_for(name);
  if (leader == nullptr || (reign_ && term < reign_->term)) {
    return;
  }
  leader->seen = true;
  if (!leader->speaks || leader->role == MemberState::Is::unknown || leader->term < term) {
    leader->role = MemberState::Is::leads;
  }
  leader->term = std::max(leader->term, term);
  if (!reign_ || term > reign_->term) {
    const auto* follows = std::get_if<Follows>(&sign.body);
    const std::int64_t ago_us = reign_ || follows == nullptr ? 0 : follows->for_us;
    const When since{sign.when.from_us - ago_us, sign.when.to_us - ago_us};
    reign_ = Reigned{.leader = name, .term = term, .since = since, .proof = sign.proof};
  } else if (sign.member == name && reign_->leader == name && reign_->proof.empty()) {
    reign_->proof = sign.proof;
  }
}

// Somebody else's word about a member; nobody's, when it has fallen silent.
void Cluster::on_connection(const Sign& sign, const Connection& it) {
  const Member* teller = find(sign.member);
  Member* peer = sign.member.empty() ? member_named(it.peer) : place_for(it.peer);
  if (peer == nullptr || (teller != nullptr && teller->removed)) {
    return;
  }
  if (sign.member.empty()) {
    peer->silent = !it.up;
    return;
  }
  if (it.up) {
    peer->unreached_by.erase(sign.member);
    peer->seen = true;
    peer->down = peer->down && peer->speaks;
    return;
  }
  peer->seen = peer->seen || it.had;
  Lost lost{.when = sign.when, .proof = sign.proof, .how = it.loss, .again_us = 0, .had = it.had};
  const auto [known, added] = peer->unreached_by.try_emplace(sign.member, lost);
  const Connection::Loss before = known->second.how;
  if (!added && (before == Connection::Loss::other || before == Connection::Loss::closed)) {
    lost.had = lost.had || known->second.had;
    known->second = lost;
  }
  if (it.loss == Connection::Loss::refused || it.loss == Connection::Loss::broke_off) {
    peer->down = true;
  }
}

void Cluster::on_fault(const Fault& it) {
  for (const std::string& name : it.members) {
    Member* member = member_named(name);
    if (member == nullptr) {
      continue;
    }
    if (cuts_off(it)) {
      put(member->cut_by, it, faults_max);
    } else if (stops(it)) {
      put(member->paused_by, it, faults_max);
    } else if (kills(it) && it.begins) {
      member->down = true;
    }
  }
}

void Cluster::pass(std::int64_t now_us) {
  // By then it is known whether the leader is silent itself.
  constexpr std::int64_t long_us = 1'500'000;
  constexpr std::int64_t says_so_again_us = 1'500'000;
  const Member* leader = reign_ ? find(reign_->leader) : nullptr;
  const std::int64_t leads_since_us =
      leader == nullptr ? 0 : std::max(reign_->since.to_us, leader->up_us);
  for (Member& member : members_) {
    if (member.still_us != 0 && now_us >= goes_on_us(member)) {
      member.up_us = std::exchange(member.still_us, 0);
    }
    if (!member.lost_leader) {
      continue;
    }
    if (member.lost_leader->again_us != 0 &&
        now_us - member.lost_leader->again_us > says_so_again_us) {
      member.lost_leader.reset();
      member.isolated = false;
    } else if (now_us - std::max(member.lost_leader->when.to_us, leads_since_us) > long_us &&
               !is_away(member) && is_led()) {
      member.isolated = true;
    }
  }
}

// ---- Availability, leadership and quorum ----

// It leads a term that is over, and has not heard of it.
bool Cluster::is_deposed(const Member& member) const {
  return member.role == MemberState::Is::leads && reign_ && member.term < reign_->term;
}

bool Cluster::is_away(const Member& member) const {
  const bool needs_others = !member.votes || voters() > 1;
  return member.belongs && member.seen &&
         (member.down || member.silent || member.isolated || is_deposed(member) ||
          (!member.cut_by.empty() && needs_others) || !member.paused_by.empty() ||
          member.still_us != 0 || is_unheard(member));
}

bool Cluster::is_heard(const Member& member) {
  return member.belongs && member.speaks && !member.down && !member.silent;
}

std::size_t Cluster::heard() const {
  return static_cast<std::size_t>(std::count_if(members_.begin(), members_.end(), is_heard));
}

bool Cluster::is_led() const {
  const Member* leader = reign_ ? find(reign_->leader) : nullptr;
  return leader != nullptr && leader->belongs && !is_away(*leader) && !is_missed(*leader) &&
         (!leader->speaks ||
          (leader->role == MemberState::Is::leads && leader->term == reign_->term));
}

std::size_t Cluster::voters() const {
  return static_cast<std::size_t>(std::count_if(
      members_.begin(), members_.end(), [](auto& it) { return it.belongs && it.votes; }));
}

std::vector<std::string> Cluster::voter_names() const {
  std::vector<std::string> names;
  for (const Member& member : members_) {
    if (member.belongs && member.votes) {
      names.push_back(member.name);
    }
  }
  return names;
}

Missed Cluster::voters_missing() const {
  Missed missed;
  for (const Member& member : members_) {
    if (member.votes && is_away(member) && is_vouched(member)) {
      missed.names.push_back(member.name);
      missed.all_down = missed.all_down && member.down;
      missed.all_cut_off = missed.all_cut_off && !member.cut_by.empty();
      missed.all_still = missed.all_still && !member.down && stands_still(member);
    }
  }
  return missed;
}

// Logs that begin in the middle may not say how many there are: then one who is there may be
// enough.
bool Cluster::has_majority() const {
  const std::size_t there = voters() - voters_missing().names.size();
  const bool may_be_more = inferred_ && told_voters_.empty() && !has_beginning_;
  return there > (may_be_more ? 0 : voters() / 2);
}

MemberState Cluster::state_of(const Member& member) const {
  MemberState state{.is = member.role,
                    .term = member.term,
                    .cut_off = member.isolated || is_deposed(member) || !member.cut_by.empty() ||
                               is_unheard(member),
                    .stands_still = stands_still(member)};
  if (!member.belongs) {
    return {.is = MemberState::Is::absent};
  }
  if (member.down || member.silent) {
    return {.is = MemberState::Is::down, .term = member.term};
  }
  if (!member.seen) {
    state.is = MemberState::Is::absent;
  }
  return state;
}

States Cluster::states() const {
  States states;
  for (const Member& member : members_) {
    states.push_back(state_of(member));
  }
  return states;
}

// ---- Members that are silent or whose logs are missing ----

bool Cluster::can_tell(const Member& member) const {
  return member.speaks && member.belongs && !member.down && member.still_us == 0;
}

// All others that can tell have lost the connection with it, and not with most of those that ran.
bool Cluster::is_unheard(const Member& member) const {
  if (!inferred_ || member.unreached_by.empty()) {
    return false;
  }
  bool any = false;
  for (const Member& other : members_) {
    if (other.name == member.name || !can_tell(other)) {
      continue;
    }
    const auto lost = member.unreached_by.find(other.name);
    if (lost == member.unreached_by.end() || !lost->second.had ||
        lost->second.how != Connection::Loss::silence) {
      return false;
    }
    const auto misses = static_cast<std::size_t>(
        std::count_if(members_.begin(), members_.end(), [&](const Member& it) {
          return it.belongs && it.still_us == 0 && it.unreached_by.contains(other.name);
        }));
    // One that has lost its leader as well may be cut off itself.
    any = any || (misses <= std::max<std::size_t>(1, (voters() - 1) / 2) &&
                  (is_witnessed() || !other.follows.empty()));
  }
  return any;
}

// Of a leader without a log only the others know that it leads.
bool Cluster::is_missed(const Member& leader) const {
  if (!inferred_ || leader.speaks) {
    return false;
  }
  bool any = false;
  for (const Member& member : members_) {
    if (can_tell(member) && member.follows == leader.name) {
      return false;
    }
    // Who is in a later term does not hear it any more, unless it has only begun.
    any = any || (can_tell(member) &&
                  (member.lost_leader || (member.has_followed && member.term > leader.term)));
  }
  return any;
}

// A member without a log is only known to be away while somebody can tell it.
bool Cluster::is_vouched(const Member& member) const {
  return !inferred_ || member.speaks ||
         std::any_of(members_.begin(), members_.end(), [&](const Member& other) {
           return can_tell(other) && member.unreached_by.contains(other.name);
         });
}

bool Cluster::is_witnessed() const {
  const auto tell = static_cast<std::size_t>(std::count_if(
      members_.begin(), members_.end(), [](auto& it) { return it.belongs && it.speaks; }));
  return !inferred_ || tell > voters() / 2;
}

std::int64_t Cluster::goes_on_us(const Member& member) const {
  const bool leads = reign_ && reign_->leader == member.name;
  return member.still_us + (!leads ? 0 : inferred_ ? learns_in_us : node_learns_in_us);
}

std::optional<std::int64_t> Cluster::due_us() const {
  std::optional<std::int64_t> due;
  for (const Member& member : members_) {
    if (member.still_us != 0) {
      due = std::min(due.value_or(goes_on_us(member)), goes_on_us(member));
    }
  }
  return due;
}

}  // namespace graftd::viz::story
