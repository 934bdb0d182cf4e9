#include "viz/health/timeline/failure.hpp"

#include "viz/health/timeline/cause.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <utility>

namespace graftd::viz::timeline {
namespace {

using diagnosis::CauseCode;

struct FaultKind {
  std::string_view name;
  CauseCode cause = CauseCode::unknown;
  Standing standing = Standing::serving;  // The one that the fault itself gives to a member.
};

constexpr auto fault_kinds = std::to_array<FaultKind>({
    {"kill", CauseCode::process_stopped, Standing::down},
    {"pause", CauseCode::process_paused, Standing::paused},
    {"partition", CauseCode::network_partition, Standing::cut_off},
    {"isolate", CauseCode::network_partition, Standing::cut_off},
    {"delay", CauseCode::slow_link, Standing::delayed},
    {"loss", CauseCode::lossy_link},
    {"disk-slow", CauseCode::slow_disk},
});

FaultKind find_fault_kind(const std::string& name) {
  const auto found = std::ranges::find(fault_kinds, name, &FaultKind::name);
  return found == fault_kinds.end() ? FaultKind{} : *found;
}

std::int64_t end_of(const Injection& injection) {
  return injection.end ? injection.end->at_us : never_us;
}

void keep_earlier(Mark& mark, const Mark& other) {
  if (other.at_us < mark.at_us) {
    mark = other;
  }
}

const RoleChanged* role_change_in(const Observation* observation) {
  return observation == nullptr ? nullptr : std::get_if<RoleChanged>(&observation->body);
}

// Sorts the absences, the losses of quorum and the failovers into failures, in this order.
class Grouping {
 public:
  Grouping(const Records& records, const RaftHistory& history)
      : records_(records), history_(history) {
    for (const Injection& injection : records.injections) {
      if (injection.overlaps(records.read_from_us, never_us)) {
        failures_.push_back({.injection = &injection});
      }
    }
  }

  void add(Absence absence) {
    Failure* failure = find_injection(absence);
    if (failure == nullptr) {
      failure = find_continued(absence);
    }
    if (failure == nullptr) {
      failure = find_simultaneous(absence);
    }
    (failure != nullptr ? *failure : failures_.emplace_back())
        .absences.push_back(std::move(absence));
  }

  // A loss of quorum belongs to the last of the absences that were ongoing when it began.
  void add(const QuorumLoss& loss) {
    Failure* owner = nullptr;
    Mark latest;
    for (Failure& failure : failures_) {
      for (const Absence& absence : failure.absences) {
        if (absence.begin.at_us <= loss.from_us && absence.begin.at_us >= latest.at_us &&
            absence.end_us() > loss.from_us) {
          owner = &failure;
          latest = absence.begin;
        }
      }
    }
    if (owner != nullptr && !owner->quorum_loss) {
      owner->quorum_loss = loss;
      owner->quorum_loss->last_absence = latest;
    } else if (owner != nullptr) {
      owner->quorum_loss->to_us = loss.to_us;
    }
  }

  // Adds the failover with which `leadership` ended, if it has.
  void add(const Leadership& leadership) {
    Failover failover{.before = &leadership, .after = history_.successor(leadership)};
    failover.is_transfer = is_transfer(failover);
    const bool was_abandoned =
        failover.after == nullptr && &leadership != &history_.leaderships().back();
    auto [failure, absence] = find_leader_absence(failover);
    if (was_abandoned ||
        (failover.after == nullptr && leadership.end == nullptr && absence == nullptr)) {
      return;
    }
    const bool left_first = absence != nullptr && absence->begin.at_us <= handover_us(failover);
    Failure* lost_quorum = left_first ? nullptr : find_quorum_loss(failover);
    date(failover, absence, lost_quorum != nullptr ? &*lost_quorum->quorum_loss : nullptr);
    if (lost_quorum != nullptr) {
      failure = lost_quorum;
    }
    (failure != nullptr ? *failure : failures_.emplace_back()).failovers.push_back(failover);
  }

  std::vector<Failure> finish() && {
    for (Failure& failure : failures_) {
      if (Failure* injected = failure.injection == nullptr ? find_only_fault(failure) : nullptr) {
        merge(*injected, std::exchange(failure, {}));
      }
    }
    std::erase_if(failures_, [](const Failure& failure) {
      return failure.injection == nullptr && failure.absences.empty() && failure.failovers.empty();
    });
    separate_late_outages();
    for (Failure& failure : failures_) {
      failure.faults = list_faults(failure);
    }
    std::ranges::stable_sort(failures_, {}, [](const Failure& each) { return each.begin().at_us; });
    return std::move(failures_);
  }

 private:
  template <class Predicate>
  Failure* find_newest(Predicate matches) {
    const auto found = std::find_if(failures_.rbegin(), failures_.rend(), matches);
    return found == failures_.rend() ? nullptr : &*found;
  }

  // Returns the one failure that `matches`, or null if there are none or several.
  template <class Predicate>
  Failure* find_only(Predicate matches) {
    return std::ranges::count_if(failures_, matches) == 1 ? find_newest(matches) : nullptr;
  }

  // Returns the faults that can affect the members and were active from `from_us` to `to_us`.
  Injections faults_between(std::int64_t from_us, std::int64_t to_us) const {
    Injections faults;
    for (const Injection& injection : records_.injections) {
      if (injection.overlaps(from_us, to_us) && injection.affects_members()) {
        faults.push_back(&injection);
      }
    }
    return faults;
  }

  Injections faults_at(std::int64_t at_us) const { return faults_between(at_us, at_us); }

  // Returns the group of the only active fault that gives the member its standing. A moment is
  // never earlier than the event of the fault that it reflects. A member can also be cut off by the
  // fault of a peer.
  Failure* find_injection(const Absence& absence) {
    const auto gives_standing = [&](const Failure& failure) {
      const Injection* injection = failure.injection;
      return injection != nullptr &&
             injection->overlaps(absence.begin.at_us, absence.begin.at_us) &&
             find_fault_kind(injection->kind).standing == absence.standing &&
             !injection->is_mild(records_.election_timeout_us);
    };
    Failure* own = find_only([&](const Failure& failure) {
      return gives_standing(failure) && failure.injection->members.contains(absence.member);
    });
    return own == nullptr && absence.standing == Standing::cut_off ? find_only(gives_standing)
                                                                   : own;
  }

  // After a fault has ended, the other members need a moment to reach its target again.
  Failure* find_continued(const Absence& absence) {
    return find_newest([&](const Failure& failure) {
      const bool may_continue =
          failure.injection == nullptr || absence.standing == Standing::unreachable;
      return may_continue && std::ranges::any_of(failure.absences, [&](const Absence& earlier) {
               return earlier.member == absence.member &&
                      absence.begin.at_us - earlier.end_us() <= records_.election_timeout_us;
             });
    });
  }

  // Absences are separate if a fault was injected between their beginnings.
  Failure* find_simultaneous(const Absence& absence) {
    const std::int64_t at_us = absence.begin.at_us;
    return find_newest([&](const Failure& failure) {
      const std::int64_t from_us = failure.begin().at_us;
      return failure.injection == nullptr && at_us - from_us <= records_.reaction_us() &&
             (at_us <= failure.end_us() || absence.standing == Standing::starting) &&
             faults_between(from_us, at_us) == faults_at(from_us);
    });
  }

  static bool is_transfer(const Failover& failover) {
    if (failover.after == nullptr || failover.after->leader == failover.before->leader) {
      return false;
    }
    return std::ranges::any_of(failover.after->candidacies, [&](const Observation* candidacy) {
      return candidacy->member == failover.after->leader &&
             candidacy->term == failover.after->term &&
             role_change_in(candidacy)->reason == RoleChanged::Reason::transfer;
    });
  }

  // Returns when the old leader gave up its role or the new one was elected, whichever came first.
  static std::int64_t handover_us(const Failover& failover) {
    const Observation* end = failover.before->end;
    return std::min(end != nullptr ? end->mark.at_us : never_us, failover.end_us());
  }

  // The verdict on an old leader can follow the election, because the new leader reports it.
  bool explains(const Absence& absence, const Failure& failure, const Failover& failover) const {
    const std::int64_t handover = handover_us(failover);
    if (absence.member != failover.before->leader ||
        absence.begin.at_us < failover.before->begin.at_us) {
      return false;
    }
    if (absence.begin.at_us <= handover) {
      return handover == never_us ? !absence.end
                                  : absence.end_us() >= handover - records_.election_timeout_us;
    }
    const bool has_stepped_down = role_change_in(failover.before->end) != nullptr;
    const bool has_exited = records_.observations.find<Exited>(
                                absence.member, handover, absence.begin.at_us) != nullptr;
    const bool fits =
        failover.is_transfer ? has_exited : absence.standing != Standing::down || !has_stepped_down;
    // The reports may begin long after the failover, from which the old leader has not returned.
    const MemberState state = history_.role_at(absence.member, absence.begin.at_us);
    const bool is_timely = absence.begin.at_us <= failover.end_us() + records_.reaction_us() ||
                           (state.role == Role::leader && state.term == failover.before->term);
    // A leader is called delayed only once it has lost its role. Other faults show at once.
    const bool was_in_effect =
        failure.injection == nullptr ||
        (absence.standing == Standing::delayed && failure.injection->begin.at_us <= handover);
    return fits && was_in_effect && failure.absences.front().standing == absence.standing &&
           is_timely;
  }

  std::pair<Failure*, const Absence*> find_leader_absence(const Failover& failover) {
    std::pair<Failure*, const Absence*> first{};
    for (Failure& failure : failures_) {
      for (const Absence& absence : failure.absences) {
        if (explains(absence, failure, failover) &&
            (first.second == nullptr || absence.begin.at_us < first.second->begin.at_us)) {
          first = {&failure, &absence};
        }
      }
    }
    return first;
  }

  Failure* find_quorum_loss(const Failover& failover) {
    return find_newest([&](const Failure& failure) {
      return !failover.is_transfer && failure.quorum_loss &&
             failure.quorum_loss->from_us <= failover.end_us() &&
             failure.quorum_loss->to_us >= handover_us(failover) - records_.election_timeout_us;
    });
  }

  // Returns the beginning of the verdicts that writes were unavailable, if they held at `at_us`.
  std::optional<Mark> unavailable_since(std::int64_t at_us) const {
    const Moments& moments = records_.moments;
    std::optional<Mark> since;
    for (std::size_t end = moments.empty() ? 0 : moment_index_at(moments, at_us) + 1;
         end > 0 && moments[end - 1]->writes == diagnosis::Writes::unavailable;
         --end) {
      since = moments[end - 1]->mark;
    }
    return since;
  }

  // Returns the mark of the last heartbeat that set the timer of `candidacy`. The leader still
  // worked then, so a fault that followed before the next heartbeat was due is the better mark.
  Mark last_contact(const Observation& candidacy, std::int64_t handover_us) const {
    const std::int64_t set_us = role_change_in(&candidacy)->timer_set_us;
    const std::int64_t due_us = std::min(set_us + records_.election_timeout_us / 2, handover_us);
    Mark next_fault{never_us};
    for (const Injection* fault : faults_between(set_us, due_us)) {
      if (fault->begin.at_us > set_us) {
        keep_earlier(next_fault, fault->begin);
      }
    }
    return {next_fault.at_us != never_us ? next_fault.at_us : set_us, candidacy.mark.evidence};
  }

  // Sets `begin` and `is_outage`. `absence` is the old leader's, and either pointer may be null.
  void date(Failover& failover, const Absence* absence, const QuorumLoss* loss) const {
    const Leadership& before = *failover.before;
    const std::int64_t handover = handover_us(failover);
    Mark& begin = failover.begin;
    begin = failover.after != nullptr ? failover.after->begin : Mark{never_us};
    if (before.end != nullptr) {
      keep_earlier(begin, before.end->mark);
    }
    if (failover.is_transfer) {
      keep_earlier(begin, before.transfer != nullptr ? before.transfer->mark : begin);
      return;
    }
    if (absence != nullptr) {
      keep_earlier(begin, absence->begin);
    }
    if (const std::optional<Mark> since = unavailable_since(handover)) {
      keep_earlier(begin, *since);
    }
    // A follower's timer is set by the last heartbeat, which can be well before a known failure.
    bool is_witnessed = absence != nullptr && absence->standing <= Standing::cut_off &&
                        absence->begin.at_us <= handover;
    // A leader notices only after a timeout that an injected fault has taken its quorum.
    if (loss != nullptr && loss->last_absence.at_us <= handover &&
        loss->last_absence.at_us >= handover - records_.reaction_us() &&
        !faults_at(loss->last_absence.at_us).empty()) {
      keep_earlier(begin, loss->last_absence);
      is_witnessed = true;
    }
    // A term whose candidates are unknown may have had a leader.
    std::set<std::uint64_t> terms;
    if (failover.after != nullptr) {
      for (const Observation* candidacy : failover.after->candidacies) {
        terms.insert(candidacy->term);
        if (role_change_in(candidacy)->timer_set_us != 0 && !is_witnessed) {
          keep_earlier(begin, last_contact(*candidacy, handover));
        }
      }
    }
    const std::int64_t served_us = std::max(
        before.begin.at_us, records_.observations.last_commit_us(before.cluster_id, before.term));
    begin.at_us = std::min(std::max(begin.at_us, served_us), failover.end_us());
    // Nothing shows when a leader stopped if only its restart is known.
    const bool is_begin_known = absence == nullptr || absence->standing != Standing::starting;
    failover.is_outage = is_begin_known && (failover.after != nullptr
                                                ? terms.size() == failover.after->term - before.term
                                                : unavailable_since(never_us).has_value());
  }

  Injections list_faults(const Failure& failure) const {
    if (failure.injection != nullptr && !failure.has_outage()) {
      return {failure.injection};
    }
    const std::int64_t begin_us =
        failure.failovers.empty() ? failure.begin().at_us : failure.failovers.front().begin.at_us;
    const std::int64_t loss_us =
        failure.quorum_loss ? failure.quorum_loss->last_absence.at_us : begin_us;
    Injections faults;
    for (const Injection& injection : records_.injections) {
      const bool was_active =
          injection.overlaps(begin_us, begin_us) || injection.overlaps(loss_us, loss_us);
      if (&injection == failure.injection || (was_active && injection.affects_members())) {
        faults.push_back(&injection);
      }
    }
    return faults;
  }

  // A loss, a slow disk or a kernel fault gives no member a standing. Returns the group of such a
  // fault if no other one was active, and the members have measured it as the cause of `effects`.
  Failure* find_only_fault(const Failure& effects) {
    const Injections faults = list_faults(effects);
    if (faults.size() != 1 || !is_measurable(cause_of_fault(faults.front()->kind)) ||
        find_observed_cause(effects, records_).code != cause_of_fault(faults.front()->kind)) {
      return nullptr;
    }
    return find_newest([&](const Failure& failure) { return failure.injection == faults.front(); });
  }

  // An incident is dated by its fault, so an outage that came long after it is one of its own.
  void separate_late_outages() {
    std::vector<Failure> faults;
    for (Failure& failure : failures_) {
      if (failure.injection == nullptr || !failure.has_outage()) {
        continue;
      }
      const Injection* injection = std::exchange(failure.injection, nullptr);
      if (failure.begin().at_us - injection->begin.at_us > 2 * records_.reaction_us()) {
        faults.push_back({.injection = injection});
      } else {
        failure.injection = injection;
      }
    }
    failures_.append_range(faults);
  }

  static void merge(Failure& into, Failure from) {
    into.absences.insert(into.absences.end(), from.absences.begin(), from.absences.end());
    into.failovers.insert(into.failovers.end(), from.failovers.begin(), from.failovers.end());
    std::ranges::stable_sort(into.absences, {}, [](const auto& each) { return each.begin.at_us; });
    std::ranges::stable_sort(into.failovers, {}, [](const auto& each) { return each.begin.at_us; });
    if (!into.quorum_loss) {
      into.quorum_loss = std::move(from.quorum_loss);
    }
  }

  const Records& records_;
  const RaftHistory& history_;
  std::vector<Failure> failures_;
};

}  // namespace

Mark Failure::begin() const {
  if (injection != nullptr) {
    return injection->begin;
  }
  Mark first{never_us};
  if (!absences.empty()) {
    first = absences.front().begin;
  }
  if (!failovers.empty()) {
    keep_earlier(first, failovers.front().begin);
  }
  return first;
}

std::int64_t Failure::end_us() const {
  std::int64_t last_us = injection != nullptr ? end_of(*injection) : 0;
  for (const Absence& absence : absences) {
    last_us = std::max(last_us, absence.end_us());
  }
  for (const Failover& failover : failovers) {
    last_us = std::max(last_us, failover.end_us());
  }
  return last_us;
}

bool Failure::has_outage() const {
  return quorum_loss || std::ranges::contains(failovers, false, &Failover::is_transfer);
}

std::vector<std::string> Failure::members() const {
  std::vector<std::string> names;
  const auto add = [&](const std::string& name) {
    if (!std::ranges::contains(names, name)) {
      names.push_back(name);
    }
  };
  for (const Failover& failover : failovers) {
    add(failover.before->leader);
  }
  for (const Absence& absence : absences) {
    add(absence.member);
  }
  return names;
}

std::vector<std::string> Failure::suspects() const {
  return failovers.empty() || quorum_loss ? members()
                                          : std::vector{failovers.front().before->leader};
}

std::vector<Failure> find_failures(const Records& records, const RaftHistory& history) {
  Grouping grouping(records, history);
  for (Absence& absence : find_absences(records, history)) {
    grouping.add(std::move(absence));
  }
  for (const QuorumLoss& loss : find_quorum_losses(records.moments)) {
    grouping.add(loss);
  }
  for (const Leadership& leadership : history.leaderships()) {
    grouping.add(leadership);
  }
  return std::move(grouping).finish();
}

const diagnosis::Finding* find_finding(const Records& records,
                                       const Failure& failure,
                                       std::initializer_list<CauseCode> causes) {
  const std::vector<std::string> members = failure.suspects();
  for (const diagnosis::Finding& finding : records.findings) {
    const bool is_decisive = finding.severity == diagnosis::Severity::critical ||
                             finding.cause == CauseCode::process_paused ||
                             finding.cause == CauseCode::process_stopped;
    if (is_decisive && std::ranges::contains(causes, finding.cause) &&
        std::ranges::find_first_of(finding.members, members) != finding.members.end() &&
        occurred_between(
            finding, failure.begin().at_us, failure.end_us() + records.election_timeout_us)) {
      return &finding;
    }
  }
  return nullptr;
}

bool occurred_between(const diagnosis::Finding& finding, std::int64_t from_us, std::int64_t to_us) {
  return std::ranges::any_of(finding.episodes, [&](const diagnosis::Episode& episode) {
    return episode.from_us <= to_us && episode.to_us >= from_us;
  });
}

CauseCode cause_of_fault(const std::string& kind) { return find_fault_kind(kind).cause; }

CauseCode cause_of_standing(Standing standing) {
  const auto found = std::ranges::find(fault_kinds, standing, &FaultKind::standing);
  return found == fault_kinds.end() ? CauseCode::unknown : found->cause;
}

}  // namespace graftd::viz::timeline
