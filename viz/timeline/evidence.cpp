#include "viz/timeline/evidence.hpp"

#include <cstddef>
#include <optional>
#include <set>

namespace graftd::viz::timeline {

namespace {

// Returns true unless the member `name` is known to have been unable to respond at `at_us`.
bool was_available(const CauseInput& input, const std::string& name, std::int64_t at_us) {
  if (had_fault(input, name, at_us, "disk-full", "none")) {
    return false;  // The member cannot acknowledge anything that it would have to persist.
  }
  // Require a long silence, because a member without a leader is quiet until it campaigns.
  const std::optional<Silence> silence = input.activity.longest_silence(name, at_us, at_us + 1);
  if (silence && silence->to_us - silence->from_us > ActivityTracker::default_threshold_us) {
    return false;
  }
  const std::vector<MemberInfo>& members = input.cluster.members();
  const auto slot = static_cast<std::size_t>(
      std::find_if(members.begin(),
                   members.end(),
                   [&](const MemberInfo& member) { return member.name == name; }) -
      members.begin());
  const MemberStates* states = &input.raw.states_before;
  for (const ObservationRecord& record : input.raw.records) {
    if (record.obs.when.from_us <= at_us) {
      states = &record.states;
    }
  }
  return slot >= states->size() || !is_unavailable((*states)[slot]);
}

// Returns the last time at which `name` started an election or a pre-vote, or 0 if it did not.
std::int64_t last_campaign_us(const CauseInput& input, const std::string& name) {
  std::int64_t last_us = 0;
  for (const ObservationRecord& record : input.raw.records) {
    const auto* change = std::get_if<RoleChanged>(&record.obs.body);
    if (change != nullptr && record.obs.member == name &&
        (change->role == Role::candidate || change->role == Role::pre_candidate)) {
      last_us = record.obs.when.from_us;
    }
  }
  return last_us;
}

// Returns true if the other members elected a leader that the running old leader did not learn of.
bool missed_election(const CauseInput& input) {
  const std::optional<KnownLeader>& after = input.raw.leader_after;
  return after && after->leader != input.member &&
         last_campaign_us(input, input.member) > after->since.to_us + 200 * ms;
}

}  // namespace

const Observation* find_unlogged_exit(const RawIncident& raw, std::string_view member) {
  constexpr std::int64_t simultaneous_us = 1000;
  const auto found =
      std::find_if(raw.records.begin(), raw.records.end(), [&](const ObservationRecord& record) {
        const Observation& obs = record.obs;
        const auto* exited = std::get_if<Exited>(&obs.body);
        return exited != nullptr && exited->reason == Exited::Reason::unlogged &&
               (member.empty() || obs.member == member) &&
               obs.when.from_us - raw.from.from_us < simultaneous_us;
      });
  return found == raw.records.end() ? nullptr : &found->obs;
}

const Observation* find_step_down(const CauseInput& input) {
  return find_first_by_member<RoleChanged>(input, [](const Observation&, const RoleChanged& role) {
    return role.reason == RoleChanged::Reason::quorum_lost;
  });
}

bool was_active_between(const CauseInput& input, std::int64_t from_us, std::int64_t to_us) {
  return std::any_of(
      input.raw.records.begin(), input.raw.records.end(), [&](const ObservationRecord& record) {
        const Observation& obs = record.obs;
        return obs.member == input.member && obs.when.from_us > from_us && obs.when.to_us < to_us;
      });
}

bool had_fault(const CauseInput& input,
               const std::string& member,
               std::int64_t at_us,
               std::string_view kind,
               std::string_view detail) {
  bool is_active = false;
  for (const ObservationRecord& record : input.raw.records) {
    const Observation& obs = record.obs;
    if (obs.member != member || obs.when.from_us > at_us) {
      continue;
    }
    const auto* fault = std::get_if<Fault>(&obs.body);
    const bool is_of_kind = fault != nullptr && fault->kind == kind;
    if (std::holds_alternative<Started>(obs.body) || (is_of_kind && !fault->active)) {
      is_active = false;
    } else if (is_of_kind && (detail.empty() || fault->detail == detail)) {
      is_active = true;
    }
  }
  return is_active;
}

bool was_quorum_available(const CauseInput& input, std::int64_t at_us) {
  const std::vector<std::string>& voters = input.raw.voters;
  const auto available = std::count_if(voters.begin(), voters.end(), [&](const std::string& name) {
    return name == input.member || was_available(input, name, at_us);
  });
  return 2 * static_cast<std::size_t>(available) > voters.size();
}

bool were_peers_running(const CauseInput& input, const Observation& step_down) {
  const std::vector<std::string>& voters = input.raw.voters;
  const auto running =
      static_cast<std::size_t>(std::ranges::count_if(voters, [&](const std::string& name) {
        // was_quorum_available() rules out a silence that has ended, and this one that has not.
        return name != input.member &&
               input.activity.last_active_us(name) >= step_down.when.from_us;
      }));
  return missed_election(input) || (running > 0 && 2 * (running + 1) > voters.size());
}

bool kept_running_after(const CauseInput& input, const Observation& loss) {
  for (const ObservationRecord& record : input.raw.records) {
    const Observation& obs = record.obs;
    if (obs.member != input.member) {
      continue;
    }
    if (std::holds_alternative<Started>(obs.body) || std::holds_alternative<Exited>(obs.body)) {
      return false;
    }
    if (obs.when.from_us > loss.when.to_us + last_output_us) {
      return true;
    }
  }
  return false;
}

const Observation* find_peer_timeout(const CauseInput& input) {
  return find_first<Connection>(input, [&](const Observation& obs, const Connection& connection) {
    return !obs.member.empty() && !connection.up && connection.peer == input.member &&
           connection.loss == Connection::Loss::timeout && obs.when.from_us <= input.until_us;
  });
}

std::vector<std::string> lost_connection_evidence(const CauseInput& input) {
  std::vector<std::string> evidence;
  std::set<std::string> observers;
  for (const ObservationRecord& record : input.raw.records) {
    const auto* connection = std::get_if<Connection>(&record.obs.body);
    if (connection != nullptr && !connection->up && connection->peer == input.member &&
        !record.obs.member.empty() && connection->loss != Connection::Loss::timeout &&
        record.obs.when.from_us <= input.until_us && observers.insert(record.obs.member).second) {
      evidence.push_back(record.obs.evidence);
    }
  }
  return evidence;
}

const Observation* find_restart(const CauseInput& input) {
  return find_first_by_member<Started>(input, [&](const Observation& obs, const Started&) {
    return obs.when.from_us >= input.from_us;
  });
}

// Connections break at once when a process exits, but only after 5 s when the process or its
// machine is frozen. An earlier break after the failover proves that the process existed until
// then.
bool exited_after_failover(const CauseInput& input) {
  constexpr std::int64_t connection_timeout_us = 4'500'000;
  const Observation* started = find_restart(input);
  const Observation* disconnect =
      find_first<Connection>(input, [&](const Observation& obs, const Connection& connection) {
        return !connection.up && connection.peer == input.member &&
               connection.loss == Connection::Loss::other && obs.when.from_us > input.until_us &&
               obs.when.from_us < input.from_us + connection_timeout_us;
      });
  return started != nullptr && disconnect != nullptr &&
         disconnect->when.from_us < started->when.from_us;
}

const Observation* find_vote_reply(const CauseInput& input) {
  return find_first<VoteReplyReceived>(
      input, [&](const Observation& obs, const VoteReplyReceived& reply) {
        return reply.from == input.member && obs.when.from_us > input.from_us &&
               obs.when.from_us <= input.until_us;
      });
}

bool was_elected_without_missing(const CauseInput& input) {
  const MissingVoters& missing = input.raw.missing;
  const std::optional<KnownLeader>& after = input.raw.leader_after;
  return missing.all_down && after && after->leader != input.member &&
         find_first<Started>(input, [&](const Observation& obs, const Started&) {
           return contains_name(missing.names, obs.member) &&
                  obs.when.from_us <= after->since.to_us;
         }) == nullptr;
}

}  // namespace graftd::viz::timeline
