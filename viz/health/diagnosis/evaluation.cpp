#include "viz/health/diagnosis/evaluation.hpp"

namespace graftd::viz::diagnosis {

Evaluation::Evaluation(const std::vector<MemberReport>& reports, std::int64_t now_us)
    : reports_(reports), now_us_(now_us) {
  for (const MemberReport& report : reports) {
    if (is_current(report, now_us)) {
      auto& known = report.is_public ? public_ : current_;
      known.emplace(report.id, &report);
    }
  }
}

std::vector<std::string> Evaluation::current_members() const {
  std::vector<std::string> names;
  names.reserve(current_.size());
  for (const auto& [id, report] : current_) {
    names.push_back(id);
  }
  return names;
}

Finding& Evaluation::add(Finding finding, std::int64_t magnitude, std::int64_t duration_us) {
  finding.first_us = now_us_ - duration_us;
  finding.last_us = now_us_;
  finding.ongoing = true;
  finding.count = 1;
  matches_.push_back({std::move(finding), magnitude});
  return matches_.back().finding;
}

void Evaluation::add_ended(Finding finding,
                           WallInstant end,
                           Duration length,
                           std::int64_t magnitude) {
  finding.first_us = (end - length).time_since_epoch().count();
  finding.last_us = end.time_since_epoch().count();
  finding.ongoing = false;
  finding.count = 1;
  matches_.push_back({std::move(finding), magnitude});
}

bool Evaluation::has_finding(const std::string& member, CauseCode cause, Severity at_least) const {
  return std::ranges::any_of(matches_, [&](const RuleMatch& match) {
    return match.finding.cause == cause && match.finding.severity >= at_least &&
           std::ranges::contains(match.finding.members, member);
  });
}

void Evaluation::add_injected(Finding finding, std::int64_t magnitude) {
  finding.is_injected = true;
  finding.advice = injected_fault_advice;
  add(std::move(finding), magnitude);
}

}  // namespace graftd::viz::diagnosis
