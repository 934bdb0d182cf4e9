#include "viz/timeline/detector.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::timeline {

namespace {

// Returns the first record after `since_us` that shows a leadership transfer: the leader's own
// report, or the target's campaign. Returns null if there is none or the transfer failed.
const ObservationRecord* find_transfer_start(const std::deque<ObservationRecord>& recent,
                                             const KnownLeader& known_leader,
                                             std::int64_t since_us) {
  const ObservationRecord* start = nullptr;
  for (const ObservationRecord& record : recent) {
    const Observation& obs = record.obs;
    const auto* transfer = std::get_if<LeadershipTransfer>(&obs.body);
    const auto* role = std::get_if<RoleChanged>(&obs.body);
    const bool is_from_leader = transfer != nullptr && obs.member == known_leader.leader;
    const bool is_campaign = role != nullptr &&
                             role->reason == RoleChanged::Reason::transfer_requested &&
                             obs.term > known_leader.term;
    if (is_from_leader && transfer->phase == LeadershipTransfer::Phase::failed) {
      start = nullptr;
    } else if (start == nullptr && (is_from_leader || is_campaign) && obs.when.from_us > since_us) {
      start = &record;
    }
  }
  return start;
}

// Members that become unavailable within this time of each other form one incident.
constexpr std::int64_t merge_window_us = 1 * second;
// A member's observations within this time after its recovery still belong to the incident.
constexpr std::int64_t recovery_window_us = 10 * second;

void add_unique(std::vector<std::string>& names, const std::string& name) {
  if (!name.empty() && !contains_name(names, name)) {
    names.push_back(name);
  }
}

// Returns true if the prompt election of a successor shows that the voters which were presumed to
// be missing had already returned when the leader failed.
bool is_quorum_loss_refuted(const RawIncident& raw) {
  constexpr std::int64_t prompt_election_us = 5 * second;
  return raw.category == RawIncident::Category::leader && raw.quorum_restored_at &&
         raw.leader_after && raw.missing.presumed > 0 &&
         contains_name(raw.missing.names, raw.leader_before->leader) &&
         2 * (raw.missing.names.size() - raw.missing.presumed) < raw.voters.size() &&
         raw.leader_after->leader != raw.leader_before->leader &&
         raw.leader_after->since.to_us - raw.from.from_us < prompt_election_us;
}

bool mentions(const Observation& obs, const std::set<std::string>& members) {
  if (members.contains(obs.member)) {
    return true;
  }
  if (const auto* connection = std::get_if<Connection>(&obs.body)) {
    return members.contains(connection->peer);
  }
  if (const auto* vote = std::get_if<VoteCast>(&obs.body)) {
    return members.contains(vote->candidate);
  }
  if (const auto* fault = std::get_if<Fault>(&obs.body)) {
    return std::any_of(fault->members.begin(), fault->members.end(), [&](const auto& name) {
      return members.contains(name);
    });
  }
  return false;
}

// Returns true if `obs` is of a type that a member may report only after it has recovered.
bool is_recovery_event(const Observation& obs) {
  return std::holds_alternative<LogTruncated>(obs.body) ||
         std::holds_alternative<SnapshotInstalled>(obs.body) ||
         std::holds_alternative<Exited>(obs.body) || std::holds_alternative<Paused>(obs.body) ||
         std::holds_alternative<SlowDisk>(obs.body);
}

// A member that joins within this time of the bootstrap or of the previous join is reported as part
// of the bootstrap.
constexpr std::int64_t bootstrap_window_us = 5 * second;
// Minor events of one type that a member repeats within this time form one incident.
constexpr std::int64_t repeat_window_us = 10 * second;

// Returns true if `obs` becomes an incident of its own when it belongs to no other incident.
bool is_minor_event(const Observation& obs) {
  return std::holds_alternative<LogTruncated>(obs.body) ||
         std::holds_alternative<SnapshotInstalled>(obs.body) ||
         std::holds_alternative<EventGap>(obs.body) ||
         std::holds_alternative<InvariantViolated>(obs.body);
}

}  // namespace

void IncidentDetector::observe(Observation obs) {
  if (route_to_other_cluster(obs)) {
    return;
  }
  cluster_.fill_in(obs);
  advance_to_resumes(obs.when.from_us - 1);
  advance(obs.when.from_us);
  const PriorState before = capture_state(obs);
  cluster_.observe(obs);
  const ObservationRecord record{std::move(obs), cluster_.states()};
  detect_changes(before, record.obs);
  assign(record);
  record_minor_event(before, record);
  add_recent(record);
  close_recovered(record.obs.when);
  align_slots();
  choose_cluster(record.obs.when);
}

void IncidentDetector::advance(std::int64_t now_us) {
  now_us_ = std::max(now_us_, now_us);
  const PriorState before = capture_state(Observation{});
  cluster_.advance(now_us_);
  for (const std::string& name : unavailable_members()) {
    const MemberInfo& member = *cluster_.find(name);
    if (!contains_name(before.unavailable, name) && member.leader_loss) {
      Observation obs;
      obs.when = member.leader_loss->when;
      obs.evidence = member.leader_loss->evidence;
      for (const auto& [other, loss] : member.unreachable_from) {
        if (loss.kind == Connection::Loss::timeout && loss.when.from_us < obs.when.from_us) {
          obs.when = loss.when;
          obs.evidence = loss.evidence;
        }
      }
      on_member_unavailable(before, obs, name);
    }
  }
  close_recovered({now_us_, now_us_});
}

void IncidentDetector::erase_member(std::size_t slot) {
  const auto erase_slot = [slot](MemberStates& states) {
    if (slot < states.size()) {
      states.erase(states.begin() + static_cast<std::ptrdiff_t>(slot));
    }
  };
  cluster_.erase_member(slot);
  for (OtherCluster& other : other_clusters_) {
    other.cluster.erase_member(slot);
    for (ObservationRecord& record : other.recent) {
      erase_slot(record.states);
    }
  }
  erase_slot(states_before_recent_);
  for (ObservationRecord& record : recent_) {
    erase_slot(record.states);
  }
  for (FaultRecord& fault : faults_) {
    erase_slot(fault.start.states);
    if (fault.end) {
      erase_slot(fault.end->states);
    }
  }
  for (RawIncident& raw : incidents_) {
    erase_slot(raw.states_before);
    for (ObservationRecord& record : raw.records) {
      erase_slot(record.states);
    }
  }
}

// ---- Comparing the cluster state before and after an observation ----

IncidentDetector::PriorState IncidentDetector::capture_state(const Observation& obs) const {
  return {.states = cluster_.states(),
          .known_leader = cluster_.known_leader(),
          .has_leader = cluster_.has_leader(),
          .unavailable = unavailable_members(),
          .loss = earliest_leader_loss(obs)};
}

void IncidentDetector::detect_changes(const PriorState& before, const Observation& obs) {
  const std::optional<KnownLeader>& known_leader = cluster_.known_leader();
  if (known_leader && !before.known_leader) {
    start_leadership(*known_leader);
    on_first_leader(before, obs);
  } else if (known_leader && known_leader->term > before.known_leader->term) {
    end_leadership(before.loss.when);
    start_leadership(*known_leader);
    on_new_leader(before, obs);
  } else if (before.has_leader && !cluster_.has_leader()) {
    end_leadership(before.loss.when);
    on_leader_lost(before, *known_leader);
  }
  for (const std::string& name : unavailable_members()) {
    if (!contains_name(before.unavailable, name) || end_partition_at_exit(before, obs, name)) {
      on_member_unavailable(before, obs, name);
    }
  }
  update_quorum(obs.when);
}

void IncidentDetector::start_leadership(const KnownLeader& known_leader) {
  periods_.push_back({.from_us = known_leader.since.from_us,
                      .to_us = 0,
                      .leader = known_leader.leader,
                      .term = known_leader.term});
  if (periods_.size() > periods_max) {
    periods_.pop_front();
  }
}

void IncidentDetector::end_leadership(const TimeRange& when) {
  if (!periods_.empty() && periods_.back().to_us == 0) {
    periods_.back().to_us = std::max(periods_.back().from_us, when.from_us);
  }
}

std::vector<std::string> IncidentDetector::unavailable_members() const {
  std::vector<std::string> names;
  for (const MemberInfo& member : cluster_.members()) {
    if (cluster_.is_unavailable(member)) {
      names.push_back(member.name);
    }
  }
  return names;
}

// Returns the earliest evidence, up to `obs`, that the known leader stopped serving: a member lost
// contact with the leader, or a leadership transfer began. Falls back to `obs` itself.
ContactLoss IncidentDetector::earliest_leader_loss(const Observation& obs) const {
  ContactLoss first{.when = obs.when, .evidence = obs.evidence};
  if (!cluster_.known_leader() || obs.when.from_us == 0) {
    return first;
  }
  const KnownLeader& known_leader = *cluster_.known_leader();
  constexpr std::int64_t related_window_us = 15 * second;
  const auto consider = [&](const ContactLoss& loss) {
    const bool is_first = loss.when.from_us < first.when.from_us;
    if (is_first && loss.when.to_us >= known_leader.since.from_us &&
        loss.when.from_us >= obs.when.from_us - related_window_us) {
      first = loss;
    }
  };
  // A graftd node wins only after a majority has lost the leader, so prefer the winner's time of
  // loss. Other members may have been partitioned earlier.
  const auto* role = std::get_if<RoleChanged>(&obs.body);
  const MemberInfo* elected =
      role != nullptr && role->role == Role::leader ? cluster_.find(obs.member) : nullptr;
  const bool lost_leader = elected != nullptr && elected->leader_loss;
  for (const MemberInfo& member : cluster_.members()) {
    // Ignore removed members, for which having no leader is normal.
    if (member.leader_loss && member.in_cluster && member.name != known_leader.leader &&
        !cluster_.is_unavailable(member) && (!lost_leader || &member == elected)) {
      consider(*member.leader_loss);
    }
    if (member.name == known_leader.leader) {
      for (const auto& [name, loss] : member.unreachable_from) {
        const MemberInfo* observer = cluster_.find(name);
        if (observer == nullptr || (observer->in_cluster && !cluster_.is_unavailable(*observer))) {
          consider(loss);
        }
      }
    }
  }
  if (const ObservationRecord* start =
          find_transfer_start(recent_, known_leader, obs.when.from_us - 5 * second)) {
    consider({.when = start->obs.when, .evidence = start->obs.evidence});
  }
  return first;
}

// ---- Recent observations and faults ----

void IncidentDetector::add_recent(const ObservationRecord& record) {
  // A restart ends the faults that the process reported. The new process reports those that remain.
  for (FaultRecord& fault : faults_) {
    if (std::holds_alternative<Started>(record.obs.body) && !fault.end &&
        fault.start.obs.member == record.obs.member) {
      fault.end = record;
    }
  }
  if (const auto* fault = std::get_if<Fault>(&record.obs.body)) {
    record_fault(record, *fault);
  } else {
    recent_.push_back(record);
  }
  while (recent_.size() > recent_max ||
         (!recent_.empty() && end_time_us(recent_.front().obs) < now_us_ - recent_window_us)) {
    states_before_recent_ = std::move(recent_.front().states);
    recent_.pop_front();
  }
}

void IncidentDetector::record_fault(const ObservationRecord& record, const Fault& fault) {
  std::erase_if(faults_, [&](const FaultRecord& tracked) {
    return tracked.end && tracked.end->obs.when.from_us < now_us_ - recent_window_us;
  });
  const auto known = std::find_if(faults_.begin(), faults_.end(), [&](const FaultRecord& tracked) {
    // Several members can have a fault with the same ID.
    const Observation& start = tracked.start.obs;
    return !tracked.end && start.member == record.obs.member &&
           std::get<Fault>(start.body).id == fault.id;
  });
  if (!fault.active && known != faults_.end()) {
    known->end = record;
  }
  if (!fault.active || known != faults_.end()) {
    return;
  }
  if (faults_.size() >= faults_max) {
    const auto ended =
        std::find_if(faults_.begin(), faults_.end(), [](auto& tracked) { return tracked.end; });
    faults_.erase(ended == faults_.end() ? faults_.begin() : ended);
  }
  faults_.push_back({record, std::nullopt});
}

// ---- Opening, extending and closing incidents ----

void append_record(RawIncident& raw, const ObservationRecord& record) {
  if (raw.records.size() < RawIncident::records_max) {
    raw.records.push_back(record);
  }
}

std::int64_t end_time_us(const Observation& obs) {
  if (const auto* slow = std::get_if<SlowDisk>(&obs.body)) {
    return obs.when.to_us + slow->duration_us;
  }
  if (const auto* paused = std::get_if<Paused>(&obs.body)) {
    return obs.when.to_us + paused->duration_us;
  }
  return obs.when.to_us;
}

// ---- Opening incidents ----

// Opens an incident that starts at `first`, and gives it the active faults and the recent
// observations that reach into it.
RawIncident& IncidentDetector::open_incident(RawIncident::Category category,
                                             const PriorState& before,
                                             const ContactLoss& first) {
  if (incidents_.size() >= 2 * incidents_max) {
    incidents_.erase(incidents_.begin());
  }
  RawIncident raw{.id = first.evidence,
                  .category = category,
                  .from = first.when,
                  .to = {},
                  .leader_before = before.known_leader,
                  .leader_after = {},
                  .quorum_lost_at = {},
                  .quorum_restored_at = {},
                  .awaited = {},
                  .members = {},
                  .voters = cluster_.voter_names(),
                  .missing = {},
                  .states_before = states_before_recent_,
                  .records = {}};
  for (const FaultRecord& fault : faults_) {
    if (!fault.end || fault.end->obs.when.from_us >= first.when.from_us) {
      append_record(raw, fault.start);
    }
    if (fault.end && fault.end->obs.when.from_us >= first.when.from_us) {
      append_record(raw, *fault.end);
    }
  }
  for (const ObservationRecord& record : recent_) {
    if (record.obs.when.from_us < first.when.from_us) {
      raw.states_before = record.states;
    }
    if (end_time_us(record.obs) >= first.when.from_us) {
      append_record(raw, record);
    }
  }
  incidents_.push_back(std::move(raw));
  return incidents_.back();
}

// Handles the first known leader. If no start or election was observed, the input merely begins
// mid-run, and no incident is opened.
void IncidentDetector::on_first_leader(const PriorState& before, const Observation& obs) {
  const auto started =
      std::find_if(recent_.begin(), recent_.end(), [](const ObservationRecord& record) {
        return std::holds_alternative<Started>(record.obs.body);
      });
  if (!is_initial_election(obs)) {
    return;
  }
  const Observation& first = started == recent_.end() ? obs : started->obs;
  RawIncident& raw = open_incident(RawIncident::Category::first_leader,
                                   before,
                                   {.when = first.when, .evidence = first.evidence});
  raw.leader_after = cluster_.known_leader();
  raw.to = obs.when;
  raw.single_bootstrap = cluster_.voter_count() <= 1;
}

void IncidentDetector::on_new_leader(const PriorState& before, const Observation& obs) {
  RawIncident* raw = find_leaderless_incident();
  const bool unobserved = is_election_unobserved(obs);
  if (raw == nullptr) {
    raw = &open_incident(RawIncident::Category::leader, before, before.loss);
  }
  const std::string& old_leader = before.known_leader->leader;
  raw->leader_after = cluster_.known_leader();
  raw->election_unobserved = unobserved;
  if (!raw->quorum_lost_at) {
    add_unique(raw->members, old_leader);
  }
  if (old_leader != cluster_.known_leader()->leader) {
    raw->awaited.insert(old_leader);
  }
  raw->awaited.erase(cluster_.known_leader()->leader);
}

// Opens a leader incident, unless the leader was lost because a quorum of followers was. In that
// case the follower incident becomes the leader incident.
void IncidentDetector::on_leader_lost(const PriorState& before, const KnownLeader& leader) {
  if (find_leaderless_incident() != nullptr) {
    return;
  }
  const auto quorum_incident =
      std::find_if(incidents_.rbegin(), incidents_.rend(), [&](const RawIncident& incident) {
        const bool simultaneous =
            !cluster_.has_quorum() &&
            incident.from.from_us > before.loss.when.from_us - merge_window_us;
        return incident.category == RawIncident::Category::followers && !incident.to &&
               ((incident.quorum_lost_at && !incident.quorum_restored_at) || simultaneous);
      });
  if (quorum_incident != incidents_.rend()) {
    quorum_incident->category = RawIncident::Category::leader;
    quorum_incident->leader_before = leader;
    quorum_incident->leader_after.reset();
    return;
  }
  RawIncident& raw = open_incident(RawIncident::Category::leader, before, before.loss);
  raw.leader_before = leader;
  add_unique(raw.members, leader.leader);
}

// Returns the open incident that is waiting for a leader, or null. Everything that happens while
// there is no leader belongs to that incident.
RawIncident* IncidentDetector::find_leaderless_incident() {
  const auto found =
      std::find_if(incidents_.rbegin(), incidents_.rend(), [](const RawIncident& incident) {
        return incident.category == RawIncident::Category::leader && !incident.to &&
               !incident.leader_after;
      });
  return found == incidents_.rend() ? nullptr : &*found;
}

RawIncident* IncidentDetector::find_follower_incident(std::int64_t since_us) {
  const auto found =
      std::find_if(incidents_.rbegin(), incidents_.rend(), [&](const RawIncident& incident) {
        return incident.category == RawIncident::Category::followers && !incident.to &&
               incident.from.from_us >= since_us;
      });
  return found == incidents_.rend() ? nullptr : &*found;
}

// Reopens and returns the incident since `since_us` in which `leader` lost leadership, or returns
// null. A leader that transfers leadership and then exits was shut down, which is one incident.
RawIncident* IncidentDetector::reopen_leader_incident(const std::string& leader,
                                                      std::int64_t since_us) {
  const auto found =
      std::find_if(incidents_.rbegin(), incidents_.rend(), [&](const RawIncident& incident) {
        return incident.category == RawIncident::Category::leader && incident.leader_before &&
               incident.leader_before->leader == leader && incident.from.from_us >= since_us;
      });
  if (found == incidents_.rend()) {
    return nullptr;
  }
  found->to.reset();
  return &*found;
}

void IncidentDetector::on_member_unavailable(const PriorState& before,
                                             const Observation& obs,
                                             const std::string& name) {
  for (const RawIncident& raw : incidents_) {
    if (!raw.to && raw.awaited.contains(name)) {
      return;
    }
  }
  RawIncident* raw = find_leaderless_incident();
  const auto* exited = std::get_if<Exited>(&obs.body);
  if (raw == nullptr && exited != nullptr && exited->reason != Exited::Reason::unlogged) {
    raw = reopen_leader_incident(name, obs.when.from_us - recovery_window_us);
  }
  if (raw == nullptr) {
    raw = find_follower_incident(obs.when.from_us - merge_window_us);
  }
  if (raw == nullptr) {
    raw = &open_incident(
        RawIncident::Category::followers, before, {.when = obs.when, .evidence = obs.evidence});
  }
  raw->awaited.insert(name);
  add_unique(raw->members, name);
}

// If `obs` shows the exit of a follower that has been partitioned for a while, removes the follower
// from that incident and returns true.
bool IncidentDetector::end_partition_at_exit(const PriorState& before,
                                             const Observation& obs,
                                             const std::string& name) {
  const MemberInfo* member = cluster_.find(name);
  const auto slot = static_cast<std::size_t>(member - cluster_.members().data());
  const auto* fault = std::get_if<Fault>(&obs.body);
  const bool is_killed =
      fault != nullptr && fault->active && is_kill(*fault) && contains_name(fault->members, name);
  if (!(member->down || is_killed) || !before.states[slot].partitioned) {
    return false;
  }
  for (RawIncident& raw : incidents_) {
    if (raw.category == RawIncident::Category::followers && !raw.to &&
        obs.when.from_us - raw.from.to_us > merge_window_us && raw.awaited.contains(name)) {
      raw.awaited.erase(name);
      return true;
    }
  }
  return false;
}

// ---- Updating and closing incidents ----

void IncidentDetector::update_quorum(const TimeRange& when) {
  const bool has_quorum = cluster_.has_quorum();
  // A loss of quorum is attributed to the most recent incident.
  const std::int64_t latest_us = incidents_.empty() ? 0 : incidents_.back().from.from_us;
  for (RawIncident& raw : incidents_) {
    const bool is_leaderless = raw.category == RawIncident::Category::leader && !raw.leader_after;
    const bool affected = !raw.to && (is_leaderless || !raw.awaited.empty());
    raw.interrupted = raw.interrupted || (affected && (!has_quorum || !cluster_.has_leader()));
    if (!has_quorum && affected && !raw.quorum_lost_at && raw.from.from_us >= latest_us) {
      raw.quorum_lost_at = when;
      raw.voters = cluster_.voter_names();
      raw.missing = cluster_.missing_voters();
      for (const std::string& name : unavailable_members()) {
        add_unique(raw.members, name);
      }
    } else if (has_quorum && raw.quorum_lost_at && !raw.quorum_restored_at) {
      raw.quorum_restored_at = when;
    }
    // More voters may become unavailable before the quorum is restored.
    if (raw.quorum_lost_at && !raw.quorum_restored_at) {
      MissingVoters missing = cluster_.missing_voters();
      const std::size_t previous_count = raw.missing.names.size();
      if (missing.names.size() > previous_count ||
          (missing.names.size() == previous_count && (missing.all_down || missing.all_paused))) {
        raw.missing = std::move(missing);
      }
    }
    if (is_quorum_loss_refuted(raw)) {
      raw.quorum_lost_at.reset();
      raw.quorum_restored_at.reset();
      raw.missing = {};
      raw.members = {raw.leader_before->leader};
    }
  }
}

// Returns true if the member is available and follows a leader, has no log, or has been up for 3 s
// without reporting a lost leader. A member that has left the cluster also counts as recovered.
bool IncidentDetector::is_recovered(const std::string& name) const {
  constexpr std::int64_t stable_after_us = 3 * second;
  const MemberInfo* member = cluster_.find(name);
  if (member == nullptr || !member->in_cluster) {
    return true;
  }
  // The member cannot have followed a leader before there was one.
  const std::int64_t leader_since_us =
      cluster_.known_leader() ? cluster_.known_leader()->since.to_us : 0;
  const bool is_stable = !member->leader_loss &&
                         now_us_ - std::max(member->up_since_us, leader_since_us) > stable_after_us;
  return !cluster_.is_unavailable(*member) &&
         (!member->has_log || !member->following.empty() || is_stable);
}

void IncidentDetector::close_recovered(const TimeRange& when) {
  for (RawIncident& raw : incidents_) {
    if (raw.to || raw.category == RawIncident::Category::first_leader ||
        raw.category == RawIncident::Category::membership ||
        raw.category == RawIncident::Category::minor_event) {
      continue;
    }
    std::erase_if(raw.awaited, [this](const std::string& name) { return is_recovered(name); });
    if (raw.category == RawIncident::Category::leader && !raw.leader_after &&
        cluster_.has_leader()) {
      raw.leader_after = cluster_.known_leader();  // The same leader continues.
      raw.leader_resumed_at = when;
      periods_.back().to_us = 0;
    }
    if (raw.awaited.empty() &&
        (raw.category == RawIncident::Category::followers || raw.leader_after)) {
      if (!raw.leader_after) {
        raw.leader_after = cluster_.known_leader();
      }
      raw.to = when;
    }
  }
}

bool IncidentDetector::is_relevant(const RawIncident& raw, const Observation& obs) const {
  if (raw.leader_after && !obs.evidence.empty() && raw.leader_after->evidence == obs.evidence) {
    return true;  // The observation that shows the new leader.
  }
  if (raw.category != RawIncident::Category::leader &&
      raw.category != RawIncident::Category::followers) {
    return false;
  }
  if (raw.to) {
    return is_recovery_event(obs) && contains_name(raw.members, obs.member) &&
           obs.when.from_us - raw.to->to_us < recovery_window_us;
  }
  const bool is_leaderless = raw.category == RawIncident::Category::leader && !raw.leader_after;
  return is_leaderless || mentions(obs, raw.awaited);
}

// Adds a log truncation or snapshot installation to a single incident: the latest relevant one,
// preferring those that affected the member.
void IncidentDetector::assign_to_latest(const ObservationRecord& record) {
  RawIncident* last = nullptr;
  for (RawIncident& raw : incidents_) {
    const bool is_affected = contains_name(raw.members, record.obs.member);
    if (is_relevant(raw, record.obs) &&
        (last == nullptr || is_affected || !contains_name(last->members, record.obs.member))) {
      last = &raw;
    }
  }
  if (last != nullptr) {
    append_record(*last, record);
  }
}

void IncidentDetector::assign(const ObservationRecord& record) {
  if (std::holds_alternative<LogTruncated>(record.obs.body) ||
      std::holds_alternative<SnapshotInstalled>(record.obs.body)) {
    return assign_to_latest(record);
  }
  for (RawIncident& raw : incidents_) {
    if (is_relevant(raw, record.obs)) {
      append_record(raw, record);
    }
  }
}

std::vector<RawIncident> IncidentDetector::extract_finished(std::int64_t before_us) {
  std::vector<RawIncident> finished;
  std::vector<RawIncident> remaining;
  std::size_t excess = incidents_.size() - std::min(incidents_.size(), incidents_max);
  for (RawIncident& raw : incidents_) {
    const bool is_finished = raw.to && (raw.to->to_us < before_us || excess > 0);
    if (!is_finished) {
      remaining.push_back(std::move(raw));
      continue;
    }
    finished.push_back(std::move(raw));
    if (excess > 0) {
      --excess;
    }
  }
  incidents_ = std::move(remaining);
  return finished;
}

// ---- Events that are inferred from their consequences ----

void IncidentDetector::advance_to_resumes(std::int64_t until_us) {
  for (auto due = cluster_.next_resume_us(); due && *due <= until_us;
       due = cluster_.next_resume_us()) {
    advance(*due);
  }
}

// Returns true if the bootstrap or election of the first known leader was observed. A member that
// merely finds an existing leader after a restart or at the start of its log shows no election.
bool IncidentDetector::is_initial_election(const Observation& obs) const {
  const auto* change = std::get_if<RoleChanged>(&obs.body);
  if (change != nullptr && change->role == Role::leader) {
    return true;
  }
  return std::ranges::any_of(recent_, [](const ObservationRecord& record) {
    return std::holds_alternative<Started>(record.obs.body);
  });
}

// Returns true if `obs` names a leader of whose election the input shows no part.
bool IncidentDetector::is_election_unobserved(const Observation& obs) const {
  if (!std::holds_alternative<Following>(obs.body)) {
    return false;
  }
  return std::none_of(recent_.begin(), recent_.end(), [&](const ObservationRecord& record) {
    const auto* role = std::get_if<RoleChanged>(&record.obs.body);
    const bool participated = std::holds_alternative<VoteCast>(record.obs.body) ||
                              (role != nullptr && role->role != Role::follower);
    return participated && record.obs.term == obs.term;
  });
}

// ---- Membership changes and other standalone events ----

void IncidentDetector::on_membership_change(const PriorState& before,
                                            const ObservationRecord& record,
                                            const MembershipChanged& change) {
  const std::string leader = before.known_leader ? before.known_leader->leader : "";
  std::vector<std::string> affected = change.added;
  affected.insert(affected.end(), change.promoted.begin(), change.promoted.end());
  for (const std::string& name : change.removed) {
    if (name != leader) {
      affected.push_back(name);
    }
  }
  if (affected.empty()) {
    return;
  }
  const TimeRange& when = record.obs.when;
  RawIncident* raw = nullptr;
  for (RawIncident& incident : incidents_) {
    const bool is_bootstrap = incident.single_bootstrap && change.removed.empty() &&
                              when.from_us - incident.to->to_us < bootstrap_window_us;
    const bool is_continuation =
        (incident.category == RawIncident::Category::membership || incident.single_bootstrap) &&
        !change.promoted.empty() &&
        std::any_of(affected.begin(), affected.end(), [&](const std::string& name) {
          return contains_name(incident.members, name);
        });
    if (is_bootstrap || is_continuation) {
      raw = &incident;
    }
  }
  if (raw == nullptr) {
    raw = &open_incident(
        RawIncident::Category::membership, before, {.when = when, .evidence = record.obs.evidence});
    raw->records.clear();
  }
  for (const std::string& name : affected) {
    if (!contains_name(raw->members, name)) {
      raw->members.push_back(name);
    }
  }
  append_record(*raw, record);
  raw->to = when;
}

void IncidentDetector::record_minor_event(const PriorState& before,
                                          const ObservationRecord& record) {
  const Observation& obs = record.obs;
  if (const auto* change = std::get_if<MembershipChanged>(&obs.body)) {
    on_membership_change(before, record, *change);
    return;
  }
  if (!is_minor_event(obs)) {
    return;
  }
  for (RawIncident& raw : incidents_) {
    const bool is_continuation = raw.category == RawIncident::Category::minor_event &&
                                 raw.records.back().obs.body.index() == obs.body.index() &&
                                 contains_name(raw.members, obs.member) &&
                                 obs.when.from_us - raw.to->to_us < repeat_window_us;
    if (is_continuation) {
      append_record(raw, record);
      raw.to = obs.when;
    }
    if (is_continuation || is_relevant(raw, obs)) {
      return;
    }
  }
  RawIncident& raw = open_incident(
      RawIncident::Category::minor_event, before, {.when = obs.when, .evidence = obs.evidence});
  raw.records = {record};
  raw.members = {obs.member};
  raw.to = obs.when;
}

// ---- Choosing a cluster when the same servers belonged to several ----

// If `obs` belongs to a cluster other than the reported one, applies it there and returns true.
// Returns false if the caller must process `obs`, which includes observations without a cluster ID,
// such as faults. May switch the reported cluster.
bool IncidentDetector::route_to_other_cluster(const Observation& obs) {
  if (obs.member.empty()) {
    for (OtherCluster& other : other_clusters_) {
      other.cluster.observe(obs);  // Silences and injected faults apply to every cluster.
    }
  }
  if (obs.cluster_id.empty() || obs.member.empty()) {
    return false;
  }
  if (cluster_id_.empty()) {
    cluster_id_ = obs.cluster_id;
  }
  leave_other_clusters(obs);
  if (obs.cluster_id == cluster_id_) {
    return false;
  }
  OtherCluster& other = find_or_add_cluster(obs.cluster_id);
  const MemberInfo* member = other.cluster.find(obs.member);
  const bool is_reporting = member != nullptr && Cluster::is_reporting(*member);
  if (is_preferred(other.cluster, is_reporting ? 0 : 1)) {
    switch_to(other, obs.when);
    return false;
  }
  Observation completed = obs;
  other.cluster.fill_in(completed);
  other.cluster.observe(completed);
  other.recent.push_back({std::move(completed), other.cluster.states()});
  while (other.recent.size() > recent_max ||
         end_time_us(other.recent.front().obs) < obs.when.from_us - recent_window_us) {
    other.recent.pop_front();
  }
  align_slots();
  return true;
}

// A server is in one cluster at a time, so mark `obs.member` as exited in all the others.
void IncidentDetector::leave_other_clusters(const Observation& obs) {
  const auto is_reporting = [&](const Cluster& cluster) {
    const MemberInfo* member = cluster.find(obs.member);
    return member != nullptr && Cluster::is_reporting(*member);
  };
  const Observation exited{.when = obs.when,
                           .member = obs.member,
                           .evidence = obs.evidence,
                           .body = Exited{.reason = Exited::Reason::unlogged, .error = {}}};
  for (OtherCluster& other : other_clusters_) {
    if (other.cluster_id != obs.cluster_id && is_reporting(other.cluster)) {
      other.cluster.observe(exited);
    }
  }
  if (cluster_id_ != obs.cluster_id && is_reporting(cluster_)) {
    observe(exited);
  }
}

IncidentDetector::OtherCluster& IncidentDetector::find_or_add_cluster(
    const std::string& cluster_id) {
  const auto known = std::ranges::find(other_clusters_, cluster_id, &OtherCluster::cluster_id);
  if (known != other_clusters_.end()) {
    std::rotate(known, known + 1, other_clusters_.end());
    return other_clusters_.back();
  }
  if (other_clusters_.size() >= other_clusters_max) {
    other_clusters_.pop_front();
  }
  other_clusters_.push_back(
      {.cluster_id = cluster_id, .cluster = cluster_.empty_copy(), .recent = {}});
  return other_clusters_.back();
}

// Returns true if `other`, counting `extra_members` more, has more reporting members than the
// reported cluster. On a tie, a cluster with a leader is preferred to one without.
bool IncidentDetector::is_preferred(const Cluster& other, std::size_t extra_members) const {
  const std::size_t reporting = other.reporting_count() + extra_members;
  return reporting > cluster_.reporting_count() ||
         (reporting == cluster_.reporting_count() && other.has_leader() && !cluster_.has_leader());
}

void IncidentDetector::choose_cluster(const TimeRange& when) {
  const auto better = std::ranges::find_if(other_clusters_, [this](const OtherCluster& other) {
    return is_preferred(other.cluster, 0);
  });
  if (better != other_clusters_.end()) {
    switch_to(*better, when);
  }
}

// Makes `other` the reported cluster, and closes the open incidents of the previous one.
void IncidentDetector::switch_to(OtherCluster& other, const TimeRange& when) {
  for (RawIncident& raw : incidents_) {
    raw.to = raw.to.value_or(when);
  }
  end_leadership(when);
  std::swap(cluster_id_, other.cluster_id);
  std::swap(cluster_, other.cluster);
  std::swap(recent_, other.recent);
  states_before_recent_.clear();
  if (const std::optional<KnownLeader>& known_leader = cluster_.known_leader()) {
    start_leadership(*known_leader);
    on_first_leader({},
                    {.when = known_leader->since,
                     .member = known_leader->leader,
                     .evidence = known_leader->evidence,
                     .body = {}});
  }
}

// Gives each server the same slot in every cluster, so that their member states are comparable.
void IncidentDetector::align_slots() {
  for (OtherCluster& other : other_clusters_) {
    cluster_.align_slots_with(other.cluster);
  }
  for (OtherCluster& other : other_clusters_) {
    other.cluster.align_slots_with(cluster_);
  }
}

}  // namespace graftd::viz::timeline
