#include "core/duration.hpp"
#include "viz/timeline/format.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::timeline {

namespace {

Text render_tenure(const KnownLeader& known_leader, bool live, std::int64_t at_us) {
  const std::int64_t length_us = at_us - known_leader.since.from_us;
  constexpr std::int64_t just_now_us = 1'000'000;
  if (length_us < just_now_us) {
    return format_text(live ? "It took over just now, in {}." : "It had just taken over, in {}.",
                       {term_span(known_leader.term)});
  }
  return format_text(
      "Leader for {}, in {}.",
      {strong(describe_duration(Duration(length_us))), term_span(known_leader.term)});
}

// Returns true if the role that the member's events last showed may be outdated.
bool sends_no_events(diagnosis::Standing standing) {
  using enum diagnosis::Standing;
  return standing == unreported || standing == starting || standing == reloading;
}

Health render_verdict(const diagnosis::Verdict& verdict,
                      const Cluster& cluster,
                      std::int64_t at_us) {
  Health health{.at_us = at_us,
                .level = verdict.level,
                .states = cluster.states(),
                .writes = verdict.writes,
                .standings = verdict.members};
  for (const std::string& sentence : verdict.headline) {
    health.title.push_back({plain(sentence)});
  }
  if (cluster.has_leader() && cluster.known_leader()->leader == verdict.leader) {
    health.details = render_tenure(*cluster.known_leader(), true, at_us);
  }
  if (!verdict.details.empty()) {
    add_sentence(health.details, {plain(verdict.details)});
  }
  for (std::size_t slot = 0; slot < health.states.size(); ++slot) {
    const auto found = verdict.members.find(cluster.members()[slot].name);
    MemberState& state = health.states[slot];
    if (state.role == MemberState::Role::absent || is_unavailable(state)) {
      continue;
    }
    if (found == verdict.members.end() || sends_no_events(found->second)) {
      state.role = MemberState::Role::unknown;
    } else if (found->second <= diagnosis::Standing::unreachable) {
      state.role = MemberState::Role::unreachable;
    }
  }
  return health;
}

// Groups the unavailable members by their state and renders the Health summary.
class HealthRenderer {
 public:
  // `impaired` means that a running member may be unable to contribute to a quorum.
  HealthRenderer(const Cluster& cluster, bool live, bool impaired, std::int64_t at_us)
      : cluster_(cluster), live_(live), impaired_(impaired), at_us_(at_us) {
    const MemberStates states = cluster.states();
    for (std::size_t i = 0; i < states.size(); ++i) {
      const std::string& name = cluster.members()[i].name;
      if (states[i].role == MemberState::Role::unreachable) {
        unreachable_.push_back(name);
      } else if (states[i].role == MemberState::Role::down) {
        down_.push_back(name);
      } else if (states[i].paused) {
        paused_.push_back(name);
      } else if (states[i].partitioned) {
        // Only an injected partition is known to be one.
        auto& group = cluster.members()[i].partition_faults.empty() ? unreachable_ : partitioned_;
        group.push_back(name);
      }
      if (states[i].role == MemberState::Role::candidate && !states[i].partitioned) {
        candidates_.push_back(name);
      }
    }
  }

  Health render() const {
    Health health{
        .at_us = at_us_, .level = level(), .title = {}, .details = {}, .states = cluster_.states()};
    if (cluster_.members().empty()) {
      health.title = {format_text("Nothing has happened here yet.")};
      health.level = Level::warn;  // The health is unknown.
      return health;
    }
    health.title = {render_status(), render_leadership()};
    health.details = render_details();
    return health;
  }

 private:
  bool is_healthy() const {
    return down_.empty() && unreachable_.empty() && paused_.empty() && partitioned_.empty();
  }

  Level level() const {
    if (!cluster_.has_leader() || !cluster_.has_quorum()) {
      return Level::bad;
    }
    return is_healthy() ? Level::ok : Level::warn;
  }

  std::string verb_to_be(std::size_t count) const { return form_of_be(count, live_); }

  Text render_state(const std::vector<std::string>& names, const char* description) const {
    return format_text(
        "{} {} {}.",
        {plain(format_list(names)), plain(verb_to_be(names.size())), plain(description)});
  }

  Text render_status() const {
    if (!cluster_.has_quorum()) {
      return format_text(live_ ? "Writes are unavailable." : "Writes were unavailable.");
    }
    if (!down_.empty()) {
      return render_state(down_, "down");
    }
    if (!unreachable_.empty()) {
      return render_state(unreachable_, "unreachable");
    }
    if (!partitioned_.empty()) {
      return render_state(partitioned_, "partitioned");
    }
    if (!paused_.empty()) {
      return format_text("{} {} paused.",
                         {plain(format_list(paused_)), plain(verb_to_be(paused_.size()))});
    }
    if (!cluster_.has_leader()) {
      return format_text(live_ ? "There is no leader." : "There was no leader.");
    }
    return format_text(live_ ? "All is well." : "All was well.");
  }

  Text render_leadership() const {
    if (!cluster_.has_quorum()) {
      const std::size_t unavailable = cluster_.missing_voters().names.size();
      return format_text(
          "{} of {} nodes {} {}.",
          {plain(std::to_string(unavailable)),
           plain(std::to_string(cluster_.voter_count())),
           plain(verb_to_be(unavailable)),
           plain(partitioned_.empty() && paused_.empty() && unreachable_.empty() ? "down"
                                                                                 : "unavailable")});
    }
    if (cluster_.has_leader()) {
      const KnownLeader& known_leader = *cluster_.known_leader();
      return format_text(live_ ? "{} is the leader." : "{} was the leader.",
                         {with_evidence(known_leader.leader, {known_leader.evidence})});
    }
    if (!candidates_.empty()) {
      const bool plural = candidates_.size() > 1;
      return format_text("{} {} {}.",
                         {plain(format_list(candidates_)),
                          plain(verb_to_be(candidates_.size())),
                          plain(plural ? "candidates" : "a candidate")});
    }
    return format_text(live_ ? "No node is the leader." : "No node was the leader.");
  }

  // ---- Details: tenure, term and fault tolerance ----

  Text render_fault_tolerance() const {
    const std::size_t voters = cluster_.voter_count();
    const std::size_t tolerated = voters == 0 ? 0 : (voters - 1) / 2;
    const std::size_t unavailable = cluster_.missing_voters().names.size();
    const std::size_t spare = tolerated > unavailable ? tolerated - unavailable : 0;
    if (voters == 1) {
      return format_text("It is the only node.");
    }
    if (impaired_ && spare > 0) {
      return {};
    }
    if (unavailable == 0) {
      if (voters == 2) {
        return format_text("Both nodes are up; none may fail.");
      }
      return format_text(
          "All {} nodes are up; {} may fail.",
          {plain(format_count(voters)), plain(spare == 0 ? "none" : format_count(spare))});
    }
    std::vector<std::string> missing = down_;
    missing.insert(missing.end(), unreachable_.begin(), unreachable_.end());
    missing.insert(missing.end(), partitioned_.begin(), partitioned_.end());
    missing.insert(missing.end(), paused_.begin(), paused_.end());
    if (spare == 0) {
      return format_text("The cluster has a quorum, but {} until {} {} back.",
                         {strong("no other node may fail"),
                          plain(format_list(missing)),
                          plain(verb_to_be(missing.size()))});
    }
    return format_text(
        "The cluster has a quorum. {} of the {} may fail.",
        {strong(capitalize(format_count(spare)) + " more"), plain(format_count(voters))});
  }

  // Returns a running member that still acts as the leader of an old term, or null.
  const MemberInfo* find_stale_leader() const {
    const auto found = std::find_if(
        cluster_.members().begin(), cluster_.members().end(), [this](const MemberInfo& member) {
          return member.in_cluster && member.role == MemberState::Role::leader && !member.down &&
                 !member.silent && member.term < cluster_.known_leader()->term;
        });
    return found == cluster_.members().end() ? nullptr : &*found;
  }

  Text render_details() const {
    if (!cluster_.has_leader() || !cluster_.has_quorum()) {
      return {};
    }
    Text text = render_tenure(*cluster_.known_leader(), live_, at_us_);
    if (!live_) {
      return text;
    }
    if (const MemberInfo* stale = find_stale_leader()) {
      add_sentence(
          text,
          format_text(
              "{} still believes it is the leader of {}, but {}.",
              {plain(stale->name), term_span(stale->term), strong("cannot commit writes")}));
    } else {
      add_sentence(text, render_fault_tolerance());
    }
    return text;
  }

  const Cluster& cluster_;
  bool live_;
  bool impaired_;
  std::int64_t at_us_;
  std::vector<std::string> down_;
  std::vector<std::string> unreachable_;
  std::vector<std::string> paused_;
  std::vector<std::string> partitioned_;
  std::vector<std::string> candidates_;
};

// Returns a headline such as "The recording shows two incidents and one finding.", or an empty text
// if there were only planned events.
Text render_past_problems(const std::vector<Incident>& incidents,
                          const std::vector<diagnosis::Finding>& findings) {
  const auto failures = static_cast<std::uint64_t>(std::ranges::count_if(
      incidents, [](const Incident& incident) { return incident.level != Level::ok; }));
  const auto warnings = static_cast<std::uint64_t>(
      std::ranges::count_if(findings, [](const diagnosis::Finding& finding) {
        return finding.severity != diagnosis::Severity::info;
      }));
  std::vector<std::string> counts;
  if (failures > 0) {
    counts.push_back(format_count(failures, "incident", "incidents"));
  }
  if (warnings > 0) {
    counts.push_back(format_count(warnings, "finding", "findings"));
  }
  return counts.empty() ? Text{}
                        : format_text("The recording shows {}.", {plain(format_list(counts))});
}

// Derives the health from the events of a recording or a lesson, which have no current reports.
Health health_from_events(const Cluster& cluster,
                          const std::vector<Incident>& incidents,
                          const std::vector<diagnosis::Finding>& findings,
                          bool live,
                          std::int64_t at_us) {
  const bool impaired = std::ranges::any_of(findings, [](const diagnosis::Finding& finding) {
    return finding.ongoing && (finding.cause == diagnosis::CauseCode::slow_disk ||
                               (finding.severity == diagnosis::Severity::critical &&
                                finding.cause < diagnosis::CauseCode::process_stopped));
  });
  Health health = HealthRenderer(cluster, live, impaired, at_us).render();
  const diagnosis::Finding* worst = findings.empty() ? nullptr : &findings.front();
  const bool counts =
      worst != nullptr && worst->severity != diagnosis::Severity::info && (worst->ongoing || !live);
  Text problem;
  if (!live) {
    problem = render_past_problems(incidents, findings);
  } else if (counts) {
    problem = {plain(diagnosis::describe_worst(findings))};
  }
  if (!problem.empty()) {
    // A missing leader or member remains the headline.
    if (health.level == Level::ok || (health.level == Level::warn && !cluster.known_leader())) {
      health.title.front() = problem;
    }
    // A cluster that has lost a member but has a quorum is only
    // degraded.
    const bool fails_requests = counts && worst->severity == diagnosis::Severity::critical &&
                                worst->cause != diagnosis::CauseCode::peer_unreachable &&
                                worst->cause != diagnosis::CauseCode::process_stopped;
    health.level = std::max(health.level, fails_requests ? Level::bad : Level::warn);
  }
  return health;
}

}  // namespace

Health render_health(const RenderContext& ctx,
                     const std::vector<Incident>& incidents,
                     const std::vector<diagnosis::Finding>& findings) {
  Health health = ctx.verdict != nullptr
                      ? render_verdict(*ctx.verdict, ctx.cluster, ctx.now_us)
                      : health_from_events(ctx.cluster, incidents, findings, ctx.live, ctx.now_us);
  const auto critical =
      std::find_if(incidents.begin(), incidents.end(), [](const Incident& incident) {
        return incident.kind == "invariant-violated";
      });
  if (critical != incidents.end() && !health.title.empty()) {
    health.level = Level::bad;
    health.title.front() = critical->title;
  }
  return health;
}

}  // namespace graftd::viz::timeline
