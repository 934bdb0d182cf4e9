#include "viz/timeline/format.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::timeline {

namespace {

// Groups the unavailable members by their state and renders the Health summary.
class HealthRenderer {
 public:
  HealthRenderer(const Cluster& cluster, bool live, std::int64_t at_us)
      : cluster_(cluster), live_(live), at_us_(at_us) {
    const MemberStates states = cluster.states();
    for (std::size_t i = 0; i < states.size(); ++i) {
      const std::string& name = cluster.members()[i].name;
      if (states[i].role == MemberState::Role::down && !cluster.members()[i].down) {
        unresponsive_.push_back(name);
      } else if (states[i].role == MemberState::Role::down) {
        down_.push_back(name);
      } else if (states[i].paused) {
        paused_.push_back(name);
      } else if (states[i].partitioned) {
        partitioned_.push_back(name);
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
    return down_.empty() && unresponsive_.empty() && paused_.empty() && partitioned_.empty();
  }

  Level level() const {
    return !cluster_.has_leader() || !cluster_.has_quorum() ? Level::bad
           : is_healthy()                                   ? Level::ok
                                                            : Level::warn;
  }

  std::string verb_to_be(std::size_t count) const {
    return live_ ? (count > 1 ? "are" : "is") : (count > 1 ? "were" : "was");
  }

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
    if (!unresponsive_.empty()) {
      return render_state(unresponsive_, live_ ? "not responding" : "unresponsive");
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
      return format_text("{} of {} nodes {} {}.",
                         {plain(std::to_string(unavailable)),
                          plain(std::to_string(cluster_.voter_count())),
                          plain(verb_to_be(unavailable)),
                          plain(partitioned_.empty() && paused_.empty() && unresponsive_.empty()
                                    ? "down"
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

  Text render_tenure() const {
    const KnownLeader& known_leader = *cluster_.known_leader();
    const std::int64_t length_us = at_us_ - known_leader.since.from_us;
    constexpr std::int64_t just_now_us = 1'000'000;
    if (length_us < just_now_us) {
      return format_text(live_ ? "It took over just now, in {}." : "It had just taken over, in {}.",
                         {term_span(known_leader.term)});
    }
    return format_text("For {}, in {}.",
                       {strong(format_duration(length_us)), term_span(known_leader.term)});
  }

  Text render_fault_tolerance() const {
    const std::size_t voters = cluster_.voter_count();
    const std::size_t tolerated = voters == 0 ? 0 : (voters - 1) / 2;
    const std::size_t unavailable = cluster_.missing_voters().names.size();
    const std::size_t spare = tolerated > unavailable ? tolerated - unavailable : 0;
    if (voters == 1) {
      return format_text("It is the only node.");
    }
    if (unavailable == 0) {
      return format_text("{} nodes are up; {} may fail.",
                         {plain(voters == 2 ? "Both" : "All " + format_count(voters)),
                          plain(spare == 0 ? "none" : format_count(spare))});
    }
    std::vector<std::string> missing = down_;
    missing.insert(missing.end(), unresponsive_.begin(), unresponsive_.end());
    missing.insert(missing.end(), partitioned_.begin(), partitioned_.end());
    missing.insert(missing.end(), paused_.begin(), paused_.end());
    return spare == 0 ? format_text("Writes continue, but {} until {} {} back.",
                                    {strong("no other node may fail"),
                                     plain(format_list(missing)),
                                     plain(missing.size() > 1 ? "are" : "is")})
                      : format_text("Writes continue. {} of the {} may fail.",
                                    {strong(capitalize(format_count(spare)) + " more"),
                                     plain(format_count(voters))});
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
    Text text = render_tenure();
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
  std::int64_t at_us_;
  std::vector<std::string> down_;
  std::vector<std::string> unresponsive_;
  std::vector<std::string> paused_;
  std::vector<std::string> partitioned_;
  std::vector<std::string> candidates_;
};

}  // namespace

Health render_health(const Cluster& cluster,
                     const std::vector<Incident>& incidents,
                     bool live,
                     std::int64_t at_us) {
  Health health = HealthRenderer(cluster, live, at_us).render();
  const auto critical =
      std::find_if(incidents.begin(), incidents.end(), [](const Incident& incident) {
        return incident.kind == "invariant-violated" ||
               (incident.kind == "database-full" && !incident.to);
      });
  if (critical != incidents.end() && !health.title.empty()) {
    health.level = Level::bad;
    health.title.front() = critical->title;
  }
  return health;
}

}  // namespace graftd::viz::timeline
