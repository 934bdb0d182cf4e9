#include "viz/health/diagnosis/capacity_rules.hpp"

#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::diagnosis {
namespace {

using health::SpaceAlarm;

std::int64_t quota_used_bytes(const MemberReport& report) {
  return report.live_bytes + report.history_bytes;
}

// Returns 0 if there is no quota.
std::int64_t quota_used_percent(const MemberReport& report) {
  return report.quota_bytes > 0 ? quota_used_bytes(report) * 100 / report.quota_bytes : 0;
}

// Returns the member whose quota applies to the cluster.
const std::string& quota_member_of(const MemberReport& report) {
  return report.quota_member.empty() ? report.id : report.quota_member;
}

bool is_mostly_history(const MemberReport& report) {
  return report.history_bytes > report.live_bytes;
}

std::string describe_quota_use(const MemberReport& report) {
  std::string text = fmt::format(
      "The cluster's {} quota, set by member {}, is {}: {} of {} is in use, mostly by {}.",
      report.is_memory_scarcer ? "memory" : "storage",
      quota_member_of(report),
      report.alarm == SpaceAlarm::none ? "nearly full" : "full",
      size_text(quota_used_bytes(report)),
      size_text(report.quota_bytes),
      is_mostly_history(report) ? "history" : "live data");
  if (!report.names.largest_prefix.empty()) {
    text += fmt::format(" The largest prefix is {}, with {}% of that.",
                        report.names.largest_prefix,
                        report.largest_prefix_percent);
  }
  return text;
}

const char* how_to_enlarge_quota(const MemberReport& report) {
  if (report.is_memory_scarcer) {
    return "give the smallest member more memory";
  }
  return report.uses_etcd_flags ? "raise `--quota-backend-bytes` on every member"
                                : "raise `-quota-bytes` on every member";
}

std::string how_to_make_room(const MemberReport& report) {
  const char* disarm =
      report.alarm == SpaceAlarm::strict ? " Then run `etcdctl alarm disarm`." : "";
  if (is_mostly_history(report)) {
    return fmt::format(
        "Compact the history with `graftd client compact`.{} To keep it small, set "
        "`{}` on every member.",
        disarm,
        report.uses_etcd_flags ? "--auto-compaction-retention" : "-auto-compaction");
  }
  return fmt::format(
      "Delete keys{}, or {}.{} `graftd client du` shows where they are.",
      report.is_quota_strict ? " and release their space with `graftd client compact`" : "",
      how_to_enlarge_quota(report),
      disarm);
}

std::string quota_advice(const MemberReport& report) {
  std::string advice = how_to_make_room(report);
  const health::PeerMetrics* peer = report.find_peer(quota_member_of(report));
  if (peer != nullptr && peer->lost) {
    advice += fmt::format(
        " The quota of {} applies even while it is down, so a larger one takes effect only once "
        "it runs again.",
        peer->id);
  }
  return advice;
}

// The parts of a `quota-exceeded` finding that depend on its reason.
struct QuotaProblem {
  std::vector<std::string> members;
  std::string explanation;
  std::string advice;
};

std::optional<QuotaProblem> find_quota_problem(const Evaluation& evaluation,
                                               const MemberReport& report) {
  constexpr const char* disarm_advice = "Clear the alarm with `etcdctl alarm disarm`.";
  const bool has_room = quota_used_percent(report) < health::nearly_full_percent;
  if (report.alarm == SpaceAlarm::none && has_room) {
    return std::nullopt;
  }
  if (report.alarm == SpaceAlarm::manual) {
    return QuotaProblem{.members = evaluation.current_members(),
                        .explanation = "An operator raised the NOSPACE alarm.",
                        .advice = disarm_advice};
  }
  if (report.alarm == SpaceAlarm::strict && has_room) {
    return QuotaProblem{
        .members = {quota_member_of(report)},
        .explanation = fmt::format("The NOSPACE alarm is active, although only {} of {} is in use.",
                                   size_text(quota_used_bytes(report)),
                                   size_text(report.quota_bytes)),
        .advice = disarm_advice};
  }
  return QuotaProblem{.members = {quota_member_of(report)},
                      .explanation = describe_quota_use(report),
                      .advice = quota_advice(report)};
}

std::string describe_limit(const health::LimitUse& use, const std::string& member) {
  const auto amount = [&](std::int64_t value) {
    return use.is_bytes ? size_text(value) : std::to_string(value);
  };
  std::string text =
      fmt::format("{} {} its limit on {}: it uses {} of {}",
                  member,
                  use.full_seconds >= threshold::full_seconds ? "has been near" : "is approaching",
                  use.what,
                  amount(use.used),
                  amount(use.limit));
  if (use.growth_per_minute > 0) {
    text += fmt::format(", and {} more each minute", amount(use.growth_per_minute));
  }
  return text + (use.consumer.empty() ? "." : ". The largest consumer is " + use.consumer + ".");
}

}  // namespace

void check_quota(Evaluation& evaluation, const MemberReport& report) {
  std::optional<QuotaProblem> problem = find_quota_problem(evaluation, report);
  if (!problem) {
    return;
  }
  const bool has_alarm = report.alarm != SpaceAlarm::none;
  evaluation.add(
      {.cause = CauseCode::quota_exceeded,
       .severity = has_alarm ? Severity::critical : Severity::warning,
       .members = std::move(problem->members),
       .explanation = std::move(problem->explanation),
       .consequence = has_alarm ? "The NOSPACE alarm makes all members reject writes that add "
                                  "data. Reads and deletes still work."
                                : "At the quota, all members will reject writes that add data.",
       .advice = std::move(problem->advice),
       .sample = fmt::format("live_bytes={} history_bytes={} quota_bytes={}",
                             report.live_bytes,
                             report.history_bytes,
                             report.quota_bytes)},
      quota_used_percent(report));
}

void check_limits(Evaluation& evaluation) {
  const auto scarcity = [](const health::LimitUse& use) {
    return is_running_out(use) ? use.used : 0;
  };
  for (const auto& [what, same] :
       evaluation.group(&MemberReport::limits, &health::LimitUse::what, scarcity)) {
    const health::LimitUse& use = *same.worst;
    if (use.name == "quota" && 100 * use.used >= health::nearly_full_percent * use.limit) {
      continue;  // check_quota() reports a nearly full quota, with better advice.
    }
    evaluation.add(
        {.cause = CauseCode::saturation,
         .members = same.members,
         .subject = what,
         .explanation = describe_limit(use, same.worst_member),
         .consequence = "At the limit, further work is delayed, refused or lost.",
         .advice =
             fmt::format("Reduce the use{}. `graftd client top` shows the load of each client.",
                         use.setting.empty() ? "" : ", or raise " + use.setting),
         .sample = fmt::format("queue={} used={} limit={}", use.name, use.used, use.limit)},
        use.used);
  }
}

}  // namespace graftd::viz::diagnosis
