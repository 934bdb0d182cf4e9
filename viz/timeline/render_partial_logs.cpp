// Determines what is known about an incident when some logs are missing or start too late.
#include "viz/timeline/evidence.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::timeline {

namespace {

// Returns the members, other than the subject, that reported having no leader or changed to a role
// other than leader.
std::vector<std::string> members_that_lost_leader(const IncidentAnalysis& analysis) {
  std::vector<std::string> names;
  for (const ObservationRecord& record : analysis.raw.records) {
    const Observation& obs = record.obs;
    const auto* following = std::get_if<Following>(&obs.body);
    const auto* role = std::get_if<RoleChanged>(&obs.body);
    const bool lost = (following != nullptr && following->leader.empty()) ||
                      (role != nullptr && role->role != Role::leader);
    if (lost && obs.member != analysis.subject &&
        std::find(names.begin(), names.end(), obs.member) == names.end()) {
      names.push_back(obs.member);
    }
  }
  return names;
}

}  // namespace

bool is_start_unobserved(const IncidentAnalysis& analysis) {
  return find_unlogged_exit(analysis.raw) != nullptr;
}

// With few logs, a recovery goes unobserved if the member that could report it was itself
// unavailable.
bool is_end_unobserved(const IncidentAnalysis& analysis) {
  const Cluster& cluster = analysis.ctx.cluster;
  const MemberInfo* subject = cluster.find(analysis.subject);
  if (cluster.has_enough_logs() || subject == nullptr || subject->has_log ||
      analysis.is_leader_incident()) {
    return false;
  }
  return std::any_of(
      cluster.members().begin(), cluster.members().end(), [&](const MemberInfo& member) {
        return member.has_log && member.up_since_us > analysis.raw.from.to_us && analysis.raw.to &&
               member.up_since_us <= analysis.raw.to->to_us;
      });
}

bool has_subject_log(const IncidentAnalysis& analysis) {
  const MemberInfo* member = analysis.ctx.cluster.find(analysis.subject);
  return member != nullptr && member->has_log;
}

bool is_leader_unobserved(const IncidentAnalysis& analysis) {
  const Cluster& cluster = analysis.ctx.cluster;
  const MemberInfo* leader =
      analysis.raw.leader_before ? cluster.find(analysis.raw.leader_before->leader) : nullptr;
  return !cluster.has_enough_logs() && !has_subject_log(analysis) &&
         analysis.cause.kind == CauseCode::unknown && (leader == nullptr || !leader->has_log);
}

bool is_loss_time_unknown(const IncidentAnalysis& analysis) {
  // Followers wait for an election timeout. If a failover seems much faster, the logs show only the
  // election and not the silence before it.
  const bool shows_only_election =
      analysis.ctx.cluster.is_inferred() && analysis.cause.kind == CauseCode::unknown &&
      analysis.term_changed() &&
      elapsed(analysis.raw.from, analysis.raw.leader_after->since).max_us < 100 * ms;
  return (analysis.raw.start_unknown || shows_only_election) && analysis.term_changed() &&
         !analysis.is_transfer() && analysis.cause.since == analysis.raw.from;
}

bool is_impact_known(const IncidentAnalysis& analysis) {
  const Cluster& cluster = analysis.ctx.cluster;
  if (is_loss_time_unknown(analysis) || analysis.raw.election_unobserved) {
    return false;
  }
  if (cluster.has_enough_logs()) {
    return true;
  }
  const std::optional<KnownLeader>& before = analysis.raw.leader_before;
  const std::optional<KnownLeader>& after = analysis.raw.leader_after;
  if (!analysis.is_leader_incident()) {
    // A leader that loses its quorum steps down, so an unchanged term shows that writes continued.
    return before && after && before->term == after->term;
  }
  return !analysis.cause.likely && analysis.cause.kind != CauseCode::unknown &&
         analysis.cause.kind != CauseCode::slow_disk && analysis.cause.kind != CauseCode::deposed;
}

// If the leader's own log is missing, only the members that lost it can be named.
Text render_loss_by_followers(const IncidentAnalysis& analysis) {
  const MemberInfo* leader = analysis.ctx.cluster.find(analysis.subject);
  const std::vector<std::string> names = members_that_lost_leader(analysis);
  if (!analysis.ctx.cluster.is_inferred() || analysis.cause.kind != CauseCode::unknown ||
      names.empty() || leader == nullptr || leader->has_log) {
    return {};
  }
  const bool plural = names.size() > 1;
  Text text =
      format_text(plural ? "{} lost their leader {}." : "{} lost its leader {}.",
                  {plural ? plain(format_list(names)) : member_span(analysis, names.front()),
                   member_span(analysis, analysis.subject)});
  const std::optional<TimeRange> restored_at = leader_restored_at(analysis);
  if (restored_at && !analysis.term_changed()) {
    add_sentence(
        text,
        format_text(plural ? "They regained contact after {}." : "It regained contact after {}.",
                    {plain(format_duration(elapsed(analysis.cause.since, *restored_at)))}));
  }
  return text;
}

}  // namespace graftd::viz::timeline
