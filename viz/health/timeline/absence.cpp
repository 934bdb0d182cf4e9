#include "viz/health/timeline/absence.hpp"

#include <algorithm>
#include <map>

namespace graftd::viz::timeline {
namespace {

// Returns the standing of `member` at `moment`, where a former member counts as serving.
Standing standing_at(const Moment& moment, const std::string& member) {
  const auto found = moment.members.find(member);
  if (found != moment.members.end()) {
    return found->second;
  }
  return moment.voters.empty() ? Standing::unreported : Standing::serving;
}

// Peers first lose their connections to a process that has exited, and are then refused.
bool is_refined(const Absence& absence, Standing standing, const Mark& mark) {
  constexpr std::int64_t redial_us = 1'000'000;
  return absence.standing == Standing::unreachable && standing == Standing::down &&
         mark.at_us - absence.begin.at_us < redial_us;
}

// Only a leader reports a member as unreachable, so the loss of the leader is no sign of a return.
bool continues(const Absence& absence, Standing standing, const Moment& moment) {
  if (absence.standing == Standing::unreachable && moment.leader.empty() &&
      (standing == Standing::leaderless || standing == Standing::serving)) {
    return true;
  }
  return standing == absence.standing || standing == Standing::unreported;
}

std::vector<Absence> read_absences(const Moments& moments) {
  std::vector<Absence> absences;
  std::map<std::string, std::size_t> open;  // Indexes into `absences`, by member.
  for (const auto& moment : moments) {
    for (auto entry = open.begin(); entry != open.end();) {
      Absence& absence = absences[entry->second];
      const Standing standing = standing_at(*moment, absence.member);
      if (is_refined(absence, standing, moment->mark)) {
        absence.standing = standing;
      }
      if (continues(absence, standing, *moment)) {
        ++entry;
      } else {
        absence.end = moment->mark;
        entry = open.erase(entry);
      }
    }
    for (const auto& [member, standing] : moment->members) {
      if (diagnosis::is_absent(standing) && !open.contains(member)) {
        open[member] = absences.size();
        absences.push_back({member, standing, moment->mark});
      }
    }
  }
  return absences;
}

// A member may be added just before it listens, and may exit just before its removal is reported.
bool is_part_of_change(const Absence& absence, const Records& records, const RaftHistory& history) {
  return std::ranges::any_of(history.member_changes(), [&](const MemberChange& change) {
    const std::int64_t at_us = change.mark.at_us;
    const bool is_prompt = absence.end_us() <= at_us + records.reaction_us();
    if (change.kind == MemberChange::Kind::removed) {
      return change.member == absence.member && is_prompt && absence.begin.at_us >= at_us;
    }
    return change.kind == MemberChange::Kind::added && change.member == absence.member &&
           is_prompt && absence.begin.at_us >= at_us - records.election_timeout_us &&
           history.role_at(absence.member, absence.begin.at_us).term == 0;
  });
}

// A command ends the faults of a member one by one, so a delay can outlast the fault that hid it
// for a moment. Such a remainder says nothing new.
bool is_remainder(const Absence& absence, const Moments& moments) {
  constexpr std::int64_t command_us = 1'000'000;
  const Moment& before = *moments[moment_index_at(moments, absence.begin.at_us - 1)];
  return absence.standing == Standing::delayed &&
         absence.end_us() - absence.begin.at_us < command_us &&
         standing_at(before, absence.member) <= Standing::cut_off && !before.faults.empty();
}

}  // namespace

std::vector<Absence> find_absences(const Records& records, const RaftHistory& history) {
  std::vector<Absence> absences = read_absences(records.moments);
  std::erase_if(absences, [&](const Absence& absence) {
    return is_part_of_change(absence, records, history) || is_remainder(absence, records.moments);
  });
  for (const Observation* restart : history.restarts()) {
    const std::int64_t at_us = restart->mark.at_us;
    const bool was_noticed = std::ranges::any_of(absences, [&](const Absence& absence) {
      return absence.member == restart->member && absence.standing != Standing::cut_off &&
             absence.begin.at_us <= at_us + records.election_timeout_us &&
             absence.end_us() >= at_us - records.election_timeout_us;
    });
    if (!was_noticed) {
      absences.push_back({restart->member, Standing::starting, restart->mark, restart->mark});
    }
  }
  std::ranges::stable_sort(
      absences, {}, [](const Absence& absence) { return absence.begin.at_us; });
  return absences;
}

std::vector<QuorumLoss> find_quorum_losses(const Moments& moments) {
  std::vector<QuorumLoss> losses;
  for (const auto& moment : moments) {
    diagnosis::Standings missing;
    for (const std::string& voter : moment->voters) {
      if (const Standing standing = standing_at(*moment, voter); diagnosis::is_absent(standing)) {
        missing[voter] = standing;
      }
    }
    const bool is_open = !losses.empty() && losses.back().to_us == never_us;
    const bool is_lost = !missing.empty() && 2 * missing.size() >= moment->voters.size() &&
                         moment->writes != diagnosis::Writes::available;
    if (is_lost && !is_open) {
      losses.push_back({.from_us = moment->mark.at_us});
    }
    if (is_lost && missing.size() >= losses.back().missing.size()) {
      losses.back().voter_count = moment->voters.size();
      losses.back().missing = std::move(missing);
    }
    if (!is_lost && is_open && !moment->voters.empty()) {
      losses.back().to_us = moment->mark.at_us;
    }
  }
  return losses;
}

}  // namespace graftd::viz::timeline
