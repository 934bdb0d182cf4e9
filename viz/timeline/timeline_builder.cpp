#include "viz/timeline/timeline_builder.hpp"

#include "core/duration.hpp"
#include "viz/timeline/activity.hpp"
#include "viz/timeline/attribution.hpp"
#include "viz/timeline/detector.hpp"
#include "viz/timeline/elections.hpp"
#include "viz/timeline/format.hpp"
#include "viz/timeline/injected_faults.hpp"
#include "viz/timeline/render.hpp"
#include "viz/timeline/writes.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

namespace graftd::viz::timeline {

namespace {

constexpr std::size_t reorder_buffer_max = 2000;
// An incident that has been closed for this long cannot change and is rendered for the last time.
constexpr std::int64_t finalize_after_us = 12'000'000;
constexpr std::int64_t healthy_period_us_min = 2'000'000;
// Warn after this long without events. Nodes emit one per second, but their clocks may be off by
// several seconds.
constexpr std::int64_t no_events_warning_us = 10'000'000;

// Returns `periods` with an entry for each leaderless gap, and with the last entry ending at
// `now_us`.
std::vector<LeadershipPeriod> fill_leaderless_gaps(const std::deque<LeadershipPeriod>& periods,
                                                   std::int64_t now_us) {
  std::vector<LeadershipPeriod> result;
  const auto add_leaderless = [&](std::int64_t until_us) {
    if (!result.empty() && result.back().to_us < until_us) {
      result.push_back({.from_us = result.back().to_us, .to_us = until_us, .leader = {}});
    }
  };
  for (const LeadershipPeriod& period : periods) {
    add_leaderless(period.from_us);
    result.push_back(period);
    if (period.to_us == 0) {
      result.back().to_us = std::max(now_us, period.from_us);
    }
  }
  add_leaderless(now_us);
  return result;
}

void insert_sorted(std::deque<Observation>& observations, Observation obs) {
  const auto pos = std::upper_bound(
      observations.begin(),
      observations.end(),
      obs.when.from_us,
      [](std::int64_t at_us, const Observation& other) { return at_us < other.when.from_us; });
  observations.insert(pos, std::move(obs));
}

// Returns a synthetic observation that `member` went silent or, if `active`, emits events again.
Observation make_silence_observation(const std::string& member, std::int64_t at_us, bool active) {
  Observation obs;
  obs.when = {at_us, at_us};
  obs.body = Connection{.peer = member, .up = active, .loss = Connection::Loss::timeout};
  return obs;
}

}  // namespace

struct Builder::Impl {
  struct Server {
    std::string cluster_id;
    std::int64_t alive_us = 0;  // Its latest event, or its latest contact with a peer.
    TimeRange gap{};            // The latest long one between such signs of life.
    bool is_silent = false;
    std::optional<std::int64_t> started_us = 0;  // nullopt once its exit is known.
  };

  explicit Impl(Limits config)
      : limits(config),
        activity(config.members),
        detector(config.members),
        leaderless(config.members) {}

  void add(const Observation& obs);
  void insert(Observation obs);
  void flush_ordered(bool all);
  void track_silences(const Observation& obs);
  void record_restart(const std::string& name, Server& server, std::int64_t at_us);
  void record_shutdown(const PeerContact& contact, const Observation& report);
  void confirm_silence(const std::string& name, std::int64_t at_us);
  void record_sign_of_life(const std::string& name, std::int64_t at_us);
  bool is_significant(const Observation& obs);
  void evict_removed_member();
  Timeline build(bool live,
                 std::int64_t now_us,
                 std::vector<diagnosis::Finding> findings,
                 const std::optional<diagnosis::Verdict>& verdict) const;
  void withdraw_filled_gaps(std::vector<Incident>& incidents) const;
  void drop_unused_late_events();
  Text render_healthy_period(std::int64_t from_us, std::int64_t to_us) const;
  void add_healthy_periods(Timeline& timeline, std::int64_t now_us) const;
  std::optional<Incident> finalize(const RawIncident& raw) const;

  Limits limits;
  ActivityTracker activity;
  WriteTracker writes;
  InjectedFaults faults;
  std::map<std::string, std::uint64_t> late_events;  // Counts by the evidence of their gap.
  // Holds the observations that have left the reorder buffer. build() continues on a copy.
  IncidentDetector detector;
  LeaderlessDetector leaderless;
  std::deque<Observation> reorder_buffer;  // Sorted by start time.
  std::deque<Incident> finalized;          // Oldest first.
  std::map<std::string, Server> servers;   // The graftd nodes that have reported Raft activity.
  // The leader and term that each member last reported, used to drop repeated reports.
  std::map<std::string, std::pair<std::string, std::uint64_t>> last_following;
  // The members to which a peer has lost its connection, with the time of the loss.
  std::map<std::string, std::int64_t> suspected;
  // The first restart among the latest members that were down together.
  std::int64_t first_restart_us = 0;
  std::int64_t latest_us = 0;
  std::uint64_t version = 0;
};

// ---- Adding observations ----

void Builder::Impl::add(const Observation& obs) {
  // A time that is derived from a duration can precede the start of the process that reports it.
  // Such observations have no term.
  if (const auto server = servers.find(obs.member);
      server != servers.end() && obs.when.from_us < server->second.started_us && obs.term == 0) {
    Observation clamped = obs;
    clamped.when = {*server->second.started_us,
                    std::max(*server->second.started_us, obs.when.to_us)};
    return add(clamped);
  }
  latest_us = std::max(latest_us, obs.when.from_us);
  if (!obs.member.empty()) {
    activity.observe(obs);
    track_silences(obs);
  }
  leaderless.observe(obs);
  for (Observation& end : faults.observe(obs)) {
    insert(std::move(end));
  }
  if (const auto* write = std::get_if<ClientWrite>(&obs.body)) {
    writes.observe(obs, *write);
  } else if (is_significant(obs)) {
    insert(obs);
  }
  flush_ordered(false);
}

// Returns true if the detector needs `obs`. Routine events and repeated reports of the same leader
// are dropped, unless they prove that a suspected member is alive.
bool Builder::Impl::is_significant(const Observation& obs) {
  if (const auto* connection = std::get_if<Connection>(&obs.body);
      connection != nullptr && !connection->up) {
    if (suspected.size() < 4 * limits.members) {
      suspected[connection->peer] = obs.when.to_us;
    }
    return true;
  }
  constexpr std::int64_t in_flight_us = 50'000;
  const auto suspicion = suspected.find(obs.member);
  const bool is_suspected =
      suspicion != suspected.end() && obs.when.from_us > suspicion->second + in_flight_us;
  if (is_suspected) {
    suspected.erase(suspicion);
  }
  const bool is_leader_contact = std::holds_alternative<LeaderContact>(obs.body);
  if (std::holds_alternative<Alive>(obs.body) ||
      (is_leader_contact && last_following.contains(obs.member))) {
    return is_suspected;
  }
  // A member that was just cut off keeps reporting its leader, which may no longer be leading.
  if (const auto* fault = std::get_if<Fault>(&obs.body); fault != nullptr && fault->active) {
    return true;
  }
  const auto* following = std::get_if<Following>(&obs.body);
  if (!is_leader_contact && (following == nullptr || following->leader.empty())) {
    last_following.erase(obs.member);
    return true;
  }
  const std::pair current(is_leader_contact ? std::string() : following->leader, obs.term);
  const auto known = last_following.find(obs.member);
  if (known != last_following.end() && known->second == current) {
    // A new leader's first reports correct an election whose events a wrong clock has misordered.
    return is_suspected || (current.first == obs.member && !obs.contacts.empty() &&
                            following->duration_us < reorder_window_us);
  }
  if (last_following.size() < 4 * limits.members) {
    last_following.insert_or_assign(obs.member, current);
  }
  return true;
}

void Builder::Impl::insert(Observation obs) {
  ++version;
  insert_sorted(reorder_buffer, std::move(obs));
}

// A gap in a member's events may be a fault of the observer's link. It counts only if a member
// confirms it: the process has restarted or refuses connections, the leader has lost it, or another
// cluster has taken over. The gap then shows when the trouble began.
void Builder::Impl::track_silences(const Observation& obs) {
  const std::int64_t at_us = obs.when.from_us;
  const auto* following = std::get_if<Following>(&obs.body);
  const auto* connection = std::get_if<Connection>(&obs.body);
  const bool has_started = std::holds_alternative<Started>(obs.body);
  for (auto& [name, server] : servers) {
    if (has_started && name == obs.member && server.cluster_id == obs.cluster_id) {
      record_restart(name, server, at_us);
    } else if (name == obs.member && std::holds_alternative<Exited>(obs.body)) {
      server.started_us.reset();
    } else if (!obs.cluster_id.empty() && server.cluster_id != obs.cluster_id) {
      confirm_silence(name, at_us);
    }
  }
  if (connection != nullptr && connection->loss == Connection::Loss::refused) {
    confirm_silence(connection->peer, at_us);
  }
  for (const PeerContact& contact : obs.contacts) {
    record_shutdown(contact, obs);
    record_sign_of_life(contact.peer, contact.lost ? 0 : at_us - contact.silent_us);
    if (contact.lost && following != nullptr && following->leader == obs.member) {
      confirm_silence(contact.peer, at_us);
    }
  }
  if (!obs.outlasts_reports && (has_started || following != nullptr) &&
      servers.size() < 4 * limits.members) {
    servers[obs.member].cluster_id = obs.cluster_id;
  }
  record_sign_of_life(obs.member, end_time_us(obs));
}

// If all members are killed together, only their restarts show it, however soon they follow. They
// were down together, except for a member that has run since the first of them restarted.
void Builder::Impl::record_restart(const std::string& name, Server& server, std::int64_t at_us) {
  if (server.gap.to_us >= at_us) {
    server.alive_us = server.gap.from_us;  // A peer's report about the new process arrived first.
  }
  confirm_silence(name, at_us);
  if (server.alive_us >= first_restart_us) {
    first_restart_us = at_us;
  }
  if (!server.is_silent && server.started_us && server.alive_us < at_us) {
    constexpr std::int64_t restart_us_min = 200 * ms;
    const auto lost = suspected.find(name);
    const std::int64_t exit_us = lost != suspected.end() && lost->second < first_restart_us
                                     ? lost->second
                                     : first_restart_us - restart_us_min;
    Observation exit = make_silence_observation(name, std::max(server.alive_us, exit_us), false);
    std::get<Connection>(exit.body).loss = Connection::Loss::closed;
    insert(std::move(exit));
  }
  server.is_silent = false;
  server.started_us = at_us;
}

// A member's last events cannot be pulled, but its peers know whether it announced a shutdown.
void Builder::Impl::record_shutdown(const PeerContact& contact, const Observation& report) {
  const auto found = servers.find(contact.peer);
  const std::int64_t contact_us = report.when.from_us - contact.silent_us;
  if (contact.lost && contact.shut_down && found != servers.end() && found->second.started_us &&
      *found->second.started_us < contact_us) {
    found->second.started_us.reset();
    const std::int64_t at_us = std::max(contact_us, found->second.alive_us);
    insert({.when = {at_us, at_us},
            .member = contact.peer,
            .evidence = report.evidence,
            .body = Exited{.reason = Exited::Reason::requested}});
  }
}

void Builder::Impl::confirm_silence(const std::string& name, std::int64_t at_us) {
  const auto found = servers.find(name);
  if (found == servers.end()) {
    return;
  }
  Server& server = found->second;
  if (at_us - server.alive_us > ActivityTracker::default_threshold_us && !server.is_silent) {
    server.is_silent = true;
    server.alive_us += second;  // Its next report was due then.
    insert(make_silence_observation(name, server.alive_us, false));
  }
}

void Builder::Impl::record_sign_of_life(const std::string& name, std::int64_t at_us) {
  if (const auto found = servers.find(name);
      found != servers.end() && at_us > found->second.alive_us) {
    if (found->second.alive_us != 0 &&
        at_us - found->second.alive_us > ActivityTracker::default_threshold_us) {
      found->second.gap = {found->second.alive_us, at_us};
    }
    found->second.alive_us = at_us;
    if (found->second.is_silent) {
      found->second.is_silent = false;
      insert(make_silence_observation(name, at_us, true));
    }
  }
}

void Builder::Impl::flush_ordered(bool all) {
  while (!reorder_buffer.empty() &&
         (all || reorder_buffer.size() > reorder_buffer_max ||
          reorder_buffer.front().when.from_us < latest_us - reorder_window_us)) {
    evict_removed_member();
    detector.observe(std::move(reorder_buffer.front()));
    reorder_buffer.pop_front();
  }
  for (const RawIncident& raw :
       detector.extract_finished(latest_us - reorder_window_us - finalize_after_us)) {
    if (std::optional<Incident> incident = finalize(raw)) {
      finalized.push_back(std::move(*incident));
    }
  }
  while (finalized.size() > limits.incidents) {
    finalized.pop_front();
  }
}

std::optional<Incident> Builder::Impl::finalize(const RawIncident& raw) const {
  return render_incident(raw,
                         {.cluster = detector.cluster(),
                          .activity = activity,
                          .writes = writes,
                          .live = false,
                          .now_us = latest_us,
                          .steps_max = limits.steps});
}

// If all member slots are in use, frees the first one whose member is not in the cluster.
void Builder::Impl::evict_removed_member() {
  const std::vector<MemberInfo>& members = detector.cluster().members();
  if (members.size() < limits.members) {
    return;
  }
  const auto removed = std::find_if(
      members.begin(), members.end(), [](const MemberInfo& member) { return !member.in_cluster; });
  if (removed == members.end()) {
    return;
  }
  const auto slot = static_cast<std::size_t>(removed - members.begin());
  const auto erase_slot = [slot](MemberStates& states) {
    if (slot < states.size()) {
      states.erase(states.begin() + static_cast<std::ptrdiff_t>(slot));
    }
  };
  for (Incident& incident : finalized) {
    erase_slot(incident.states_before);
    for (Step& step : incident.steps) {
      erase_slot(step.states);
    }
    for (Step& step : incident.symptom.neutral_steps) {
      erase_slot(step.states);
    }
  }
  detector.erase_member(slot);
}

// Keeps the counts for the gaps that are or may become part of an incident.
void Builder::Impl::drop_unused_late_events() {
  std::map<std::string, std::uint64_t> used;
  for (const Observation& obs : reorder_buffer) {
    used.insert(late_events.extract(obs.evidence));
  }
  for (const RawIncident& raw : detector.incidents()) {
    for (const ObservationRecord& record : raw.records) {
      used.insert(late_events.extract(record.obs.evidence));
    }
  }
  for (const Incident& incident : finalized) {
    for (const auto& [gap, events] : incident.gaps) {
      used.insert(late_events.extract(gap));
    }
  }
  late_events = std::move(used);
}

// ---- Building the timeline ----

void Builder::Impl::withdraw_filled_gaps(std::vector<Incident>& incidents) const {
  for (Incident& incident : std::exchange(incidents, {})) {
    if (subtract_late_events(incident, late_events)) {
      incidents.push_back(std::move(incident));
    }
  }
}

Timeline Builder::Impl::build(bool live,
                              std::int64_t now_us,
                              std::vector<diagnosis::Finding> findings,
                              const std::optional<diagnosis::Verdict>& verdict) const {
  IncidentDetector provisional = detector;
  for (const Observation& obs : reorder_buffer) {
    provisional.observe(obs);
  }
  if (live) {
    provisional.advance(now_us);
  } else {
    provisional.advance_to_resumes(now_us);
  }
  Timeline timeline;
  timeline.findings = std::move(findings);
  for (diagnosis::Finding& finding : timeline.findings) {
    faults.explain(finding);
  }
  diagnosis::sort_worst_first(timeline.findings);
  const RenderContext ctx{.cluster = provisional.cluster(),
                          .activity = activity,
                          .writes = writes,
                          .live = live,
                          .now_us = now_us,
                          .steps_max = limits.steps,
                          .verdict = verdict ? &*verdict : nullptr};
  timeline.incidents.assign(finalized.begin(), finalized.end());
  for (const RawIncident& raw : provisional.incidents()) {
    if (std::optional<Incident> incident = render_incident(raw, ctx)) {
      timeline.incidents.push_back(std::move(*incident));
    }
  }
  if (std::optional<Incident> leaderless_incident =
          live ? std::nullopt : leaderless.render(provisional.cluster())) {
    timeline.incidents.push_back(std::move(*leaderless_incident));
  }
  withdraw_filled_gaps(timeline.incidents);
  std::stable_sort(timeline.incidents.begin(), timeline.incidents.end(), [](auto& a, auto& b) {
    return a.from.from_us > b.from.from_us;
  });
  if (timeline.incidents.size() > limits.incidents) {
    timeline.incidents.resize(limits.incidents);
  }
  for (const MemberInfo& member : provisional.cluster().members()) {
    timeline.members.push_back(member.name);
  }
  for (Incident& incident : timeline.incidents) {
    attribute_cause(incident, timeline.findings, now_us);
    const MemberState absent{.role = MemberState::Role::absent};
    incident.states_before.resize(timeline.members.size(), absent);
    for (Step& step : incident.steps) {
      step.states.resize(timeline.members.size(), absent);
    }
  }
  timeline.leaders = fill_leaderless_gaps(provisional.leadership_periods(), now_us);
  timeline.now = render_health(ctx, timeline.incidents, timeline.findings);
  if (live && !verdict && now_us - latest_us > no_events_warning_us && !activity.empty()) {
    timeline.now.level = Level::warn;
    timeline.now.title = {
        format_text("No events received for {}.",
                    {{.text = describe_duration(Duration(now_us - latest_us)), .evidence = {}}})};
    timeline.now.details = {};
  }
  add_healthy_periods(timeline, now_us);
  return timeline;
}

Text Builder::Impl::render_healthy_period(std::int64_t from_us, std::int64_t to_us) const {
  Text text = format_text("No incidents for {}.",
                          {{.text = describe_duration(Duration(to_us - from_us)), .evidence = {}}});
  if (const std::optional<WriteTracker::Stats> stats = writes.stats_between(from_us, to_us)) {
    const std::string count = stats->count == 1
                                  ? "One write, latency"
                                  : fmt::format("{} writes, p50 latency", stats->count);
    add_sentence(
        text,
        format_text("{} {}.",
                    {{.text = count, .evidence = {}},
                     {.text = describe_duration(Duration(stats->p50_us)), .evidence = {}}}));
  }
  return text;
}

// Adds the periods between the incidents and after the last one, unless a finding falls into them.
void Builder::Impl::add_healthy_periods(Timeline& timeline, std::int64_t now_us) const {
  if (timeline.incidents.empty()) {
    return;
  }
  std::int64_t incident_end_us = timeline.incidents.back().from.from_us;
  const auto add_period = [&](std::int64_t until_us) {
    const bool has_finding =
        std::ranges::any_of(timeline.findings, [&](const diagnosis::Finding& finding) {
          return finding.severity != diagnosis::Severity::info &&
                 occurred_between(finding,
                                  incident_end_us + healthy_period_us_min,
                                  until_us - healthy_period_us_min);
        });
    if (until_us - incident_end_us >= healthy_period_us_min && !has_finding) {
      timeline.healthy_periods.push_back(
          {.from_us = incident_end_us,
           .to_us = until_us,
           .text = render_healthy_period(incident_end_us, until_us)});
    }
  };
  for (auto incident = timeline.incidents.rbegin(); incident != timeline.incidents.rend();
       ++incident) {
    add_period(incident->from.from_us);
    incident_end_us = std::max(incident_end_us, incident->to ? incident->to->to_us : now_us);
  }
  add_period(now_us);
  std::reverse(timeline.healthy_periods.begin(), timeline.healthy_periods.end());
}

// ---- Public interface ----

Builder::Builder(Limits limits) : impl_(std::make_unique<Impl>(limits)) {}

Builder::~Builder() = default;
Builder::Builder(Builder&&) noexcept = default;
Builder& Builder::operator=(Builder&&) noexcept = default;

void Builder::add(const Observation& obs) { impl_->add(obs); }

void Builder::add_late_event(const std::string& gap) {
  if (!impl_->late_events.contains(gap)) {
    impl_->drop_unused_late_events();
  }
  ++impl_->late_events[gap];
  ++impl_->version;
}

std::int64_t Builder::count_leaders_hit(std::int64_t since_us) const {
  return impl_->faults.count_leaders_hit(since_us);
}

Timeline Builder::build_live(std::int64_t now_us,
                             std::vector<diagnosis::Finding> findings,
                             const std::optional<diagnosis::Verdict>& verdict) const {
  return impl_->build(true, std::max(now_us, impl_->latest_us), std::move(findings), verdict);
}

Timeline Builder::build_final(std::vector<diagnosis::Finding> findings) const {
  return impl_->build(false, impl_->latest_us, std::move(findings), std::nullopt);
}

std::uint64_t Builder::version() const { return impl_->version; }

}  // namespace graftd::viz::timeline
