#include "core/cluster/service_state.hpp"

#include <algorithm>
#include <array>
#include <bit>

namespace graftd {
namespace {

using enum ServiceState;

struct Admission {
  ConnectionPolicy connections;
  AdmittedCalls calls;
};

constexpr Admission unlimited{ConnectionPolicy::accept, AdmittedCalls::all};
constexpr Admission withdrawn{ConnectionPolicy::refuse, AdmittedCalls::all};
constexpr Admission loading{ConnectionPolicy::defer, AdmittedCalls::health};
constexpr Admission catching_up{ConnectionPolicy::defer, AdmittedCalls::diagnostics};

enum class Health : std::uint8_t { passes, fails };

struct Row {
  ServiceState state;
  std::string_view name;
  Health grpc_health;
  std::optional<Admission> admission;  // If nullopt, the next state that applies decides.
  std::string_view reason;
};

constexpr auto state_rows = std::to_array<Row>({
    {excluded,
     "excluded",
     Health::fails,
     withdrawn,
     "this member serves no data: it is excluded, because it has needed too many repairs in a row; "
     "use another member"},
    {reloading,
     "reloading",
     Health::fails,
     withdrawn,
     "this member serves no data: it is reloading its state from disk after damage; use another "
     "member"},
    {repairing,
     "repairing",
     Health::fails,
     withdrawn,
     "this member serves no data: it is repairing its state, which was damaged or differed from "
     "the majority; use another member"},
    {verifying,
     "verifying",
     Health::fails,
     withdrawn,
     "this member serves no data: it is verifying its state with the other voters after damage; "
     "use another member"},
    {starting,
     "starting",
     Health::fails,
     loading,
     "this node is starting: it is loading its data or waiting for its cluster; see its log for "
     "details"},
    {stopping,
     "stopping",
     Health::fails,
     std::nullopt,
     "this server is shutting down; try another endpoint"},
    {log_unwritable,
     "log_unwritable",
     Health::fails,
     withdrawn,
     "this member serves no data: it cannot store the entries that the leader commits, because its "
     "disk is full or its files were deleted; use another member"},
    {blocked,
     "blocked",
     Health::fails,
     unlimited,
     "this member cannot apply a log entry, because no member has supplied a damaged value that "
     "the entry needs; see its log"},
    {awaiting_leader,
     "awaiting_leader",
     Health::fails,
     catching_up,
     "this member is recovering: it serves no data after a start until a leader has brought it up "
     "to date; it has no leader, so check that a majority of the voters is running"},
    {joining,
     "joining",
     Health::passes,
     std::nullopt,
     "this member is joining the cluster, and does not vote yet"},
    {awaiting_voters,
     "awaiting_voters",
     Health::passes,
     unlimited,
     "this member is waiting for added voters to catch up; check that they are running"},
    {recovering,
     "recovering",
     Health::fails,
     catching_up,
     "this member is recovering: it serves no data after a start until a leader has brought it up "
     "to date; try again later"},
    {outside, "outside", Health::passes, std::nullopt, "this node is not a member of the cluster"},
    {no_leader,
     "no_leader",
     Health::passes,
     std::nullopt,
     "this node has no leader; check that a majority of the voters is running and reachable"},
    {electing,
     "electing",
     Health::passes,
     std::nullopt,
     "this node has no leader at the moment; an election is in progress"},
    {backlog,
     "backlog",
     Health::passes,
     std::nullopt,
     "committed entries wait longer to be applied than a request may take"},
    {lagging,
     "lagging",
     Health::passes,
     std::nullopt,
     "this node lacks entries that the leader has committed"},
    {corrupt_alarm, "corrupt_alarm", Health::passes, std::nullopt, "alarm activated: CORRUPT"},
    {nospace_alarm,
     "nospace_alarm",
     Health::passes,
     std::nullopt,
     "the NOSPACE alarm is active, so writes that add data are rejected"},
    {disk_full,
     "disk_full",
     Health::passes,
     std::nullopt,
     "this member, or a voter that it needs for a quorum, cannot write: it has no disk space, or "
     "its files were deleted"},
    {disk_stalled, "disk_stalled", Health::passes, std::nullopt, "the disk has stalled"},
    {duplicate_peer,
     "duplicate_peer",
     Health::passes,
     std::nullopt,
     "two processes run as one of the other members"},
    {degraded,
     "degraded",
     Health::passes,
     std::nullopt,
     "this member cannot serve some damaged values, which no other member has supplied"},
    {learner, "learner", Health::passes, std::nullopt, "not supported for learner"},
    {serving, "serving", Health::passes, unlimited, ""},
});

constexpr auto states = [] {
  std::array<ServiceState, static_cast<std::size_t>(serving) + 1> all{};
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i] = static_cast<ServiceState>(i);
  }
  return all;
}();
static_assert(std::ranges::equal(state_rows, states, {}, &Row::state), "each state has its row");

const Row& row_of(ServiceState state) { return state_rows.at(static_cast<std::size_t>(state)); }

ServiceState state_of(Condition condition) {
  switch (condition) {
    case Condition::intact:
      break;
    case Condition::degraded:
      return degraded;
    case Condition::repairing:
      return repairing;
    case Condition::reloading:
      return reloading;
    case Condition::verifying:
      return verifying;
    case Condition::excluded:
      return excluded;
  }
  return serving;
}

// While a new member catches up, it passes through configurations from before it was added.
ServiceState state_of(ServiceFacts::Membership membership, bool has_recovered) {
  switch (membership) {
    case ServiceFacts::Membership::none:
      return has_recovered ? outside : joining;
    case ServiceFacts::Membership::future_voter:
      return joining;
    case ServiceFacts::Membership::learner:
      return learner;
    case ServiceFacts::Membership::voter:
      break;
  }
  return serving;
}

}  // namespace

Service assess_service(const ServiceFacts& facts) {
  if (!facts.is_store_open) {
    return {state_of(facts.condition), starting};
  }
  Service service{state_of(facts.condition), state_of(facts.membership, facts.has_recovered)};
  const auto add_if = [&service](bool applies, ServiceState state) {
    if (applies) {
      service.add(state);
    }
  };
  const bool is_leader_lost = facts.leader_contact == LeaderContact::lost;
  // A member that waits for an added voter must let clients remove that voter.
  const bool lacks_only_voters = facts.awaits_voters && facts.has_caught_up;
  const bool has_no_space = facts.disk_space == DiskSpace::none;
  add_if(facts.is_stopping, stopping);
  // Without a leader, the member may have the only copy of the data, and must let clients save it.
  add_if(has_no_space && facts.lacks_committed_entries && !is_leader_lost, log_unwritable);
  add_if(facts.is_entry_blocked, blocked);
  add_if(!facts.has_recovered && is_leader_lost, awaiting_leader);
  add_if(lacks_only_voters, awaiting_voters);
  add_if(!facts.has_recovered, recovering);
  add_if(is_leader_lost, no_leader);
  add_if(facts.leader_contact == LeaderContact::absent, electing);
  add_if(facts.apply_wait >= default_request_timeout, backlog);
  add_if(!facts.is_caught_up, lagging);
  add_if(facts.has_corrupt_alarm, corrupt_alarm);
  add_if(facts.has_nospace_alarm, nospace_alarm);
  add_if(facts.disk_space != DiskSpace::enough, disk_full);
  // A write that waits for space is no sign of a slow device.
  add_if(facts.is_disk_stalled && !has_no_space, disk_stalled);
  add_if(facts.sees_duplicate, duplicate_peer);
  return service;
}

ServiceState Service::state() const { return static_cast<ServiceState>(std::countr_zero(states_)); }

ServiceState Service::admission_state() const {
  Service rest = *this;
  while (!row_of(rest.state()).admission) {
    rest.states_ &= ~bit_of(rest.state());
  }
  return rest.state();
}

ConnectionPolicy Service::connections() const {
  return row_of(admission_state()).admission.value().connections;
}

AdmittedCalls Service::admitted_calls() const {
  return row_of(admission_state()).admission.value().calls;
}

bool Service::is_serving() const {
  return std::ranges::none_of(state_rows, [this](const Row& row) {
    return has(row.state) && row.grpc_health == Health::fails;
  });
}

LeaderContact Service::leader_contact() const {
  if (has(no_leader)) {
    return LeaderContact::lost;
  }
  return has(electing) ? LeaderContact::absent : LeaderContact::present;
}

std::span<const ServiceState> all_service_states() { return states; }

std::string_view name_of(ServiceState state) { return row_of(state).name; }

std::optional<ServiceState> parse_service_state(std::string_view name) {
  const auto found = std::ranges::find(state_rows, name, &Row::name);
  return found == state_rows.end() ? std::nullopt : std::optional(found->state);
}

std::string_view reason_for(ServiceState state) { return row_of(state).reason; }

}  // namespace graftd
