#include "viz/raft/check/property.hpp"

#include <fmt/format.h>

#include <utility>

namespace graftd::viz::check {

std::string_view name_of(Verdict verdict) {
  switch (verdict) {
    case Verdict::holds:
      return "holds";
    case Verdict::violated:
      return "violated";
    case Verdict::unknown:
      return "unknown";
    case Verdict::not_checked:
      return "not checked";
  }
  return "";
}

std::string format_entry(std::uint64_t index) { return fmt::format("entry {}", index); }

void Report::record_violation(std::string message, std::vector<std::string> evidence) {
  ++checked_;
  ++violations_;
  add_finding({.violated = true, .message = std::move(message), .evidence = std::move(evidence)});
}

void Report::record_unknown(std::string reason, std::vector<std::string> evidence) {
  ++checked_;
  ++unknowns_;
  if (reasons_.size() < reasons_max && reasons_.insert(reason).second) {
    add_finding({.violated = false, .message = std::move(reason), .evidence = std::move(evidence)});
  }
}

void Report::add_finding(Finding finding) {
  std::erase_if(finding.evidence, [](const std::string& id) { return id.empty(); });
  if (findings_.size() < findings_max + (finding.violated ? findings_max : 0)) {
    new_findings_.push_back(finding);
    findings_.push_back(std::move(finding));
  }
}

Verdict Report::verdict() const {
  if (checked_ == 0) {
    return Verdict::not_checked;
  }
  if (violations_ > 0) {
    return Verdict::violated;
  }
  return unknowns_ > 0 ? Verdict::unknown : Verdict::holds;
}

std::vector<Finding> Report::drain_new_findings() { return std::exchange(new_findings_, {}); }

void Rule::resolve(const Model&, Report&, bool) {}

std::vector<Property> all_properties() {
  std::vector<Property> properties;
  add_election_properties(properties);
  add_log_properties(properties);
  add_commit_properties(properties);
  add_durability_properties(properties);
  add_progress_properties(properties);
  add_membership_properties(properties);
  add_message_properties(properties);
  add_client_properties(properties);
  return properties;
}

}  // namespace graftd::viz::check
