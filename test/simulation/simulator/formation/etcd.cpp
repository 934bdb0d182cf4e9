#include "test/simulation/simulator/formation/etcd.hpp"

#include "test/simulation/simulator/formation/world.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace graftd::sim::life_cycle {

namespace {

using Members = std::map<std::uint64_t, UnstartedMember>;

const Members& applied_members(const EtcdFiles& files) {
  return files.log[files.committed - 1].members;
}

// Returns true if `condition` holds for the files of a majority of the voters that `leader` knows.
template <class Condition>
bool is_quorum(const EtcdFiles& leader, const std::vector<Machine*>& running, Condition condition) {
  std::size_t voters = 0;
  std::size_t votes = 0;
  for (const auto& [id, member] : applied_members(leader)) {
    const auto is_vote = [&, id = id](const Machine* other) {
      return other->etcd->member_id == id && condition(*other->etcd);
    };
    voters += member.is_learner ? 0U : 1U;
    votes += !member.is_learner && std::ranges::any_of(running, is_vote) ? 1U : 0U;
  }
  return 2 * votes > voters;
}

bool wins_election(const EtcdFiles& candidate, const std::vector<Machine*>& running) {
  const auto own = applied_members(candidate).find(candidate.member_id);
  return own != applied_members(candidate).end() && !own->second.is_learner &&
         is_quorum(candidate, running, [&](const EtcdFiles& voter) {
           return std::tuple(voter.log.back().term, voter.log.size()) <=
                  std::tuple(candidate.log.back().term, candidate.log.size());
         });
}

// Takes the next step in the life of the member on `machine`: add, start, name, promote, remove.
Members change_member(World& world, const EtcdFiles& leader, Machine& machine) {
  Members members = leader.log.back().members;
  const std::vector<std::string> urls = {"http://" + machine.settings.peer_address};
  const auto member = std::ranges::find_if(
      members, [&](const auto& other) { return other.second.peer_urls == urls; });
  if (member == members.end()) {
    members[world.rng.next() | 1] = {"", urls, world.rng.chance(500'000)};
  } else if (!machine.etcd || machine.etcd->member_id != member->first) {
    if (!machine.is_up() && machine.cluster.text.empty()) {
      const EtcdFiles empty{leader.source_id, member->first, {leader.log.front()}, 1};
      world.install(machine, {.etcd = empty});
    }
  } else if (member->second.name.empty()) {
    member->second.name = machine.host;
  } else if (member->second.is_learner) {
    member->second.is_learner = false;
  } else if (member->first != leader.member_id && world.rng.chance(400'000)) {
    members.erase(member);
  }
  int started_lead = 0;  // etcd's --strict-reconfig-check keeps a quorum within reach.
  for (const auto& [id, other] : members) {
    started_lead += other.is_learner ? 0 : other.name.empty() ? -1 : 1;
  }
  return started_lead >= 0 ? members : leader.log.back().members;
}

}  // namespace

// Each entry adds a revision, and only the last few are not compacted.
formation::EtcdLog EtcdFiles::summary() const {
  const Revision revision{committed + (has_odd_revision ? 1 : 0)};
  formation::EtcdHistory history{.revisions = {{Index{committed}, revision}},
                                 .last_index = {committed},
                                 .first_revision = {std::max<std::uint64_t>(committed, 4) - 3}};
  for (std::uint64_t past = history.first_revision.value; past <= revision.value; ++past) {
    history.digests.push_back({2 * std::min(past, committed) + (has_odd_keys ? 1 : 0)});
  }
  return {.source_id = source_id,
          .member_id = member_id,
          .last_term = log.back().term,
          .last_index = {log.size()},
          .commit_index = {committed},
          .members = log.back().members,
          .is_restored = is_restored,
          .is_convertible = is_convertible,
          .is_fenced = is_fenced,
          .checkpoint = {{committed}, revision, history.digests.back()},
          .history = std::make_shared<formation::EtcdHistory>(history)};
}

EtcdFiles make_etcd_files(std::uint64_t source_id,
                          const std::vector<UnstartedMember>& members,
                          std::size_t own) {
  EtcdEntry first{Term{1}, {}};
  for (std::size_t i = 0; i < members.size(); ++i) {
    first.members[i + 1] = members[i];
  }
  return {source_id, own + 1, {first}, 1};
}

void run_etcd_term(World& world, const std::vector<Machine*>& machines) {
  Rng& rng = world.rng;
  std::vector<Machine*> running;
  std::ranges::copy_if(machines, std::back_inserter(running), [&](const Machine* machine) {
    return !machine->is_up() && machine->etcd && !machine->etcd->is_fenced && rng.chance(850'000);
  });
  Machine* const elected = running.empty() ? nullptr : rng.pick(running);
  if (elected == nullptr || !wins_election(*elected->etcd, running)) {
    return;
  }
  EtcdFiles& leader = *elected->etcd;
  for (const Machine* machine : running) {
    leader.term = std::max(leader.term, machine->etcd->term);
  }
  leader.term = leader.term.next();
  for (Machine* machine : running) {
    machine->etcd->term = leader.term;
  }
  for (std::uint64_t steps = rng.below(6);
       steps > 0 && applied_members(leader).contains(leader.member_id);
       --steps) {
    const bool may_change =
        leader.committed == leader.log.size() && leader.log.back().term == leader.term;
    leader.log.push_back({leader.term,
                          may_change && rng.chance(400'000)
                              ? change_member(world, leader, *rng.pick(machines))
                              : leader.log.back().members});
    for (Machine* machine : running) {
      EtcdFiles& files = *machine->etcd;
      if (applied_members(leader).contains(files.member_id) && rng.chance(750'000)) {
        files.log = leader.log;
        files.committed = std::max(files.committed, leader.committed);
        files.is_convertible = rng.chance(930'000);
      }
    }
    if (is_quorum(
            leader, running, [&](const EtcdFiles& voter) { return voter.log == leader.log; })) {
      leader.committed = leader.log.size();
      world.trace(fmt::format("etcd on {} commits entry {} of term {}, with {} members",
                              elected->host,
                              leader.committed,
                              leader.term.value,
                              leader.log.back().members.size()));
      world.history.on_etcd_commit(leader);
    }
  }
}

}  // namespace graftd::sim::life_cycle
