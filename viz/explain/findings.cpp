#include "viz/explain/findings.hpp"

#include "viz/explain/root_causes.hpp"
#include "viz/timeline/format.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace graftd::viz::explain {

namespace {

using diagnosis::CauseCode;
using diagnosis::Finding;

// For each cause and member, the members with which it has that problem, in either direction.
using Disputes = std::map<std::pair<CauseCode, std::string>, std::set<std::string>>;

// The bursts that support one finding.
struct Candidate {
  std::set<std::string> culprits;
  std::vector<Burst> bursts;  // By signal and then by time.
};

// Returns the member that has the problem, or an empty string if it is unknown.
std::string find_culprit(const Burst& burst, Disputes& disputes) {
  const Problem& problem = *problem_of(burst.signal);
  if (problem.culprit == Culprit::outlier) {
    const bool is_writer = burst.peer.empty() || disputes[{problem.cause, burst.writer}].size() >
                                                     disputes[{problem.cause, burst.peer}].size();
    return is_writer ? burst.writer : burst.peer;
  }
  return problem.culprit == Culprit::peer ? burst.peer : burst.writer;
}

// Groups the bursts by cause and culprit.
std::vector<Candidate> group_into_candidates(const std::vector<Burst>& bursts) {
  Disputes disputes;
  std::set<std::tuple<CauseCode, std::string, std::string>> reports;  // Cause, writer and peer.
  for (const Burst& burst : bursts) {
    if (const CauseCode cause = problem_of(burst.signal)->cause; !burst.peer.empty()) {
      disputes[{cause, burst.writer}].insert(burst.peer);
      disputes[{cause, burst.peer}].insert(burst.writer);
      reports.emplace(cause, burst.writer, burst.peer);
    }
  }
  std::map<std::tuple<CauseCode, std::string, std::string>, Candidate> groups;
  for (const Burst& burst : bursts) {
    const Problem& problem = *problem_of(burst.signal);
    const std::size_t writer_disputes = disputes[{problem.cause, burst.writer}].size();
    // An isolated member reports all its peers, and they report only that member. Its own view adds
    // nothing. Neither does a line without a peer if other lines name the peer.
    const bool is_redundant =
        burst.peer.empty() ? writer_disputes > 0 && (problem.culprit == Culprit::peer ||
                                                     problem.culprit == Culprit::outlier)
                           : problem.culprit == Culprit::peer &&
                                 reports.contains({problem.cause, burst.peer, burst.writer}) &&
                                 writer_disputes > disputes[{problem.cause, burst.peer}].size();
    if (is_redundant) {
      continue;
    }
    const std::string culprit = find_culprit(burst, disputes);
    Candidate& group = groups[{problem.cause,
                               problem.culprit == Culprit::cluster ? "" : culprit,
                               burst.signal == Signal::uncataloged ? burst.message : ""}];
    if (group.bursts.empty() || group.bursts.front().signal == burst.signal) {
      group.culprits.insert(culprit);
    }
    group.bursts.push_back(burst);
  }
  std::vector<Candidate> candidates;
  candidates.reserve(groups.size());
  for (auto& [key, group] : groups) {
    group.culprits.erase("");
    candidates.push_back(std::move(group));
  }
  return candidates;
}

// A delay is logged when it ends, so its episode begins earlier than its first line.
std::vector<diagnosis::Episode> join_into_episodes(const std::vector<Burst>& bursts) {
  constexpr std::int64_t gap_max_us = 120 * logformat::us_per_s;
  std::set<std::pair<std::int64_t, std::int64_t>> periods;
  for (const Burst& burst : bursts) {
    if (burst.from_us != 0) {
      const bool is_delay =
          burst.signal != Signal::clock_drift && burst.signal != Signal::slow_restore;
      periods.emplace(burst.from_us - (is_delay ? burst.worst_us : 0), burst.to_us);
    }
  }
  std::vector<diagnosis::Episode> episodes;
  for (const auto& [from_us, to_us] : periods) {
    if (episodes.empty() || from_us > episodes.back().to_us + gap_max_us) {
      episodes.push_back({from_us, to_us});
    }
    episodes.back().to_us = std::max(episodes.back().to_us, to_us);
  }
  return episodes;
}

// Returns a space and a sentence on why Go or graftd rejected a certificate, or an empty view.
std::string_view describe_certificate_error(std::string_view line) {
  const auto has = [&](std::string_view text) { return line.find(text) != std::string_view::npos; };
  if (has("certificate has expired")) {
    return " The certificate had expired or was not yet valid.";
  }
  if (has("certificate is valid for") || has("any IP SANs") || has("not match any of DNSNames") ||
      has("address mismatch") || has("hostname mismatch") || has("is not valid for")) {
    return " The certificate's subject alternative names (SANs) lack the name or address in use.";
  }
  return has("unknown authority") || has("local issuer") || has("self-signed") ||
                 has("not in ca.crt")
             ? " The certificate's CA is not trusted."
             : "";
}

std::string format_explanation(const Candidate& candidate, const Burst& total) {
  const Problem& problem = *problem_of(total.signal);
  std::set<std::string> writers;
  for (const Burst& burst : candidate.bursts) {
    if (burst.signal == total.signal && !burst.writer.empty()) {
      writers.insert(burst.writer);
    }
  }
  const auto list = [](const std::set<std::string>& names, const char* fallback) {
    return names.empty() ? std::string(fallback)
                         : timeline::format_list({names.begin(), names.end()});
  };
  std::string text = fmt::format(
      fmt::runtime(problem.explanation),
      list(candidate.culprits, problem.culprit == Culprit::peer ? "a peer" : "a member"),
      list(writers, "a member"));
  if (total.worst_us > 0 && total.signal != Signal::uncataloged) {
    const std::size_t end = std::min(text.find(". "), text.size() - 1);
    text.insert(end, fmt::format(" (up to {})", timeline::format_duration(total.worst_us)));
  }
  if (total.signal >= Signal::peer_certificate_invalid && total.signal <= Signal::inbound_tls) {
    text += describe_certificate_error(total.sample);
  }
  if (!total.details.empty() && total.signal != Signal::uncataloged) {
    text += " " + total.details;
  }
  return text.starts_with("a member ") ? timeline::capitalize(text) : text;
}

Finding to_finding(const Candidate& candidate) {
  Burst total = candidate.bursts.front();
  std::for_each(candidate.bursts.begin() + 1, candidate.bursts.end(), [&](const Burst& burst) {
    merge_burst(total, burst);
  });
  const Problem& problem = *problem_of(total.signal);
  const Guidance guidance = guidance_for(problem);
  return {.cause = problem.cause,
          .severity = problem.severity,
          .members = {candidate.culprits.begin(), candidate.culprits.end()},
          .first_us = total.from_us,
          .last_us = total.to_us,
          .episodes = join_into_episodes(candidate.bursts),
          .count = total.count,
          .worst_us = total.worst_us,
          .is_exit_reason = total.signal == Signal::fatal_error || total.level == LineLevel::fatal,
          .explanation = format_explanation(candidate, total),
          .consequence = std::string(guidance.consequence),
          .advice = std::string(guidance.advice),
          .sample = total.sample,
          .evidence = total.evidence};
}

// Returns true if there is enough evidence for `finding`, whose main burst is `lead`. Healthy
// clusters log an occasional slow request or broken connection too.
bool has_enough_evidence(const Finding& finding, const Burst& lead, bool is_excerpt) {
  const auto lasts = [&](std::int64_t seconds) {
    return std::ranges::any_of(finding.episodes, [&](const diagnosis::Episode& episode) {
      return episode.to_us - episode.from_us >= seconds * logformat::us_per_s;
    });
  };
  switch (lead.signal) {
    case Signal::slow_request:
    case Signal::late_heartbeat:
      return finding.count >= (is_excerpt ? 3U : 10U) ||
             (finding.worst_us >= logformat::us_per_s / 2 && (is_excerpt || finding.count >= 3));
    case Signal::expensive_request:
    case Signal::overloaded:
    case Signal::inbound_tls:
    case Signal::inbound_client_tls:
      return is_excerpt || finding.count >= 3;
    case Signal::uncataloged:
      return lead.level >= LineLevel::error && finding.count >= 5 && lasts(60);
    case Signal::added_back:  // A joining server may ask for a vote just before it is added.
      return is_excerpt || lead.peer == lead.writer || finding.count >= 3;
    case Signal::removed_peer:
    case Signal::misdirected:
    case Signal::peer_refused:
    case Signal::peer_no_route:
    case Signal::peer_silent:
    case Signal::peer_closed:
    case Signal::peer_failed:
    case Signal::quorum_lost:
    case Signal::no_leader:
    case Signal::request_timeout:
      return is_excerpt || (finding.count >= 3 && lasts(5));
    default:
      return true;
  }
}

void list_other_warnings(const std::vector<Burst>& bursts, LogFindings& result) {
  std::map<std::pair<std::string, std::string>, Burst> groups;
  for (const Burst& burst : bursts) {
    const auto [group, is_new] = groups.try_emplace({burst.writer, burst.message}, burst);
    if (!is_new) {
      merge_burst(group->second, burst);
    }
  }
  std::vector<Burst>& warnings = result.other_warnings;
  for (auto& [key, group] : groups) {
    warnings.push_back(std::move(group));
  }
  std::stable_sort(warnings.begin(), warnings.end(), [](const Burst& a, const Burst& b) {
    return std::tie(b.level, b.count) < std::tie(a.level, a.count);
  });
  for (; warnings.size() > LogFindings::other_warnings_max; warnings.pop_back()) {
    result.unlisted_lines += warnings.back().count;
  }
}

// Sorts by signal and time, and removes the bursts that overlapping files repeat.
void sort_unique_bursts(std::vector<Burst>& bursts) {
  const auto key = [](const Burst& b) {
    return std::tie(b.signal, b.from_us, b.to_us, b.writer, b.peer, b.sample);
  };
  std::sort(bursts.begin(), bursts.end(), [&](const Burst& a, const Burst& b) {
    return key(a) < key(b);
  });
  bursts.erase(std::unique(bursts.begin(),
                           bursts.end(),
                           [&](const Burst& a, const Burst& b) { return key(a) == key(b); }),
               bursts.end());
}

}  // namespace

LogFindings diagnose_bursts(std::vector<Burst> bursts, bool is_excerpt) {
  bursts = isolate_root_causes(std::move(bursts));
  sort_unique_bursts(bursts);
  LogFindings result;
  std::vector<Burst> others;
  // Causes precede symptoms, so weak evidence counts only in an excerpt that shows nothing better.
  for (const Candidate& candidate : group_into_candidates(bursts)) {
    Finding finding = to_finding(candidate);
    const bool is_best = result.findings.empty() || result.findings.front().cause == finding.cause;
    const Burst& lead = candidate.bursts.front();
    if (has_enough_evidence(finding, lead, is_excerpt && is_best) &&
        (lead.signal != Signal::uncataloged || result.findings.empty())) {
      result.findings.push_back(std::move(finding));
    } else {
      others.insert(others.end(), candidate.bursts.begin(), candidate.bursts.end());
    }
  }
  diagnosis::sort_worst_first(result.findings);
  list_other_warnings(others, result);
  return result;
}

Finding warning_to_finding(const Burst& warning) {
  const bool has_writer = !warning.writer.empty();
  return {.severity = diagnosis::Severity::info,
          .members = std::vector<std::string>(has_writer ? 1 : 0, warning.writer),
          .first_us = warning.from_us,
          .last_us = warning.to_us,
          .count = warning.count,
          .explanation = fmt::format(
              "{} logged \"{}\".", has_writer ? warning.writer : "A member", warning.message),
          .advice = "These lines do not establish a cause. Read them in their context.",
          .sample = warning.sample,
          .evidence = warning.evidence};
}

}  // namespace graftd::viz::explain
