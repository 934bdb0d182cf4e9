#include "viz/health/diagnosis/finding.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <array>
#include <tuple>

namespace graftd::viz::diagnosis {

namespace {

struct CauseText {
  CauseCode cause = CauseCode::unknown;
  std::string_view name;
  std::string_view problem = "a problem";
};

constexpr std::array cause_texts = {
    CauseText{CauseCode::data_corrupt, "data-corrupt", "corrupt data"},
    CauseText{CauseCode::data_lost, "data-lost", "lost data"},
    CauseText{CauseCode::cluster_id_mismatch, "cluster-id-mismatch", "a peer in another cluster"},
    CauseText{CauseCode::disk_full, "disk-full", "a full disk or unwritable files"},
    CauseText{CauseCode::quota_exceeded, "quota-exceeded", "too little quota"},
    CauseText{CauseCode::peer_certificate, "peer-certificate", "a peer certificate problem"},
    CauseText{CauseCode::wrong_address, "wrong-address", "a wrong address"},
    CauseText{CauseCode::restart_loop, "restart-loop", "restarted repeatedly"},
    CauseText{CauseCode::member_unstarted, "member-unstarted", "never started"},
    CauseText{CauseCode::disk_filling, "disk-filling", "little disk space left"},
    CauseText{CauseCode::slow_disk, "slow-disk", "a slow disk"},
    CauseText{CauseCode::process_paused, "process-paused", "been paused"},
    CauseText{CauseCode::cpu_starvation, "cpu-starvation", "too little CPU time"},
    CauseText{CauseCode::network_partition, "network-partition", "a network problem"},
    CauseText{CauseCode::slow_link, "slow-link", "a network delay"},
    CauseText{CauseCode::lossy_link, "lossy-link", "a lossy network link"},
    CauseText{CauseCode::failing_link, "failing-link", "peer connections that keep failing"},
    CauseText{CauseCode::apply_backlog, "apply-backlog", "a backlog of writes"},
    CauseText{CauseCode::slow_requests, "slow-requests", "slow requests"},
    CauseText{CauseCode::expensive_client, "expensive-client", "an expensive client"},
    CauseText{CauseCode::stalled_watcher, "stalled-watcher", "a watcher that does not read"},
    CauseText{CauseCode::lease_pileup, "lease-pileup", "leases that pile up"},
    CauseText{CauseCode::saturation, "saturation", "a limit that is running out"},
    CauseText{CauseCode::failing_client, "failing-client", "a client that keeps failing"},
    CauseText{CauseCode::clock_skew, "clock-skew", "clock skew"},
    CauseText{CauseCode::replication_lag, "replication-lag", "fallen behind"},
    CauseText{CauseCode::leader_churn, "leader-churn", "frequent leader changes"},
    CauseText{CauseCode::version_skew, "version-skew", "a version mismatch"},
    CauseText{CauseCode::settings_skew, "settings-skew", "different settings"},
    CauseText{CauseCode::data_repaired, "data-repaired", "been repaired"},
    CauseText{CauseCode::repeated_warning, "repeated-warning", "a recurring warning"},
    CauseText{CauseCode::process_stopped, "process-stopped", "stopped"},
    CauseText{CauseCode::quorum_lost, "quorum-lost", "no quorum"},
    CauseText{CauseCode::peer_unreachable, "peer-unreachable", "become unreachable"},
    CauseText{CauseCode::unknown, "unknown"},
    CauseText{CauseCode::planned, "planned"},
};

static_assert(cause_texts.size() == static_cast<std::size_t>(CauseCode::planned) + 1 &&
                  std::ranges::is_sorted(cause_texts, {}, &CauseText::cause),
              "cause_texts needs one row for each CauseCode, in the same order");

const CauseText& text_of(CauseCode cause) {
  return cause_texts.at(static_cast<std::size_t>(cause));
}

}  // namespace

std::string_view name_of(CauseCode cause) { return text_of(cause).name; }

std::string_view describe_problem(CauseCode cause) { return text_of(cause).problem; }

std::string_view name_of(Severity severity) {
  switch (severity) {
    case Severity::info:
      return "info";
    case Severity::warning:
      return "warning";
    case Severity::critical:
      return "critical";
  }
  return "warning";
}

void sort_worst_first(std::vector<Finding>& findings) {
  std::stable_sort(findings.begin(), findings.end(), [](const Finding& a, const Finding& b) {
    return std::tie(b.ongoing, b.severity, a.cause, a.first_us) <
           std::tie(a.ongoing, a.severity, b.cause, b.first_us);
  });
}

boost::json::object to_json_object(const Finding& finding) {
  const auto time_or_null = [](std::int64_t us) {
    return us == 0 ? boost::json::value() : boost::json::value(us);
  };
  boost::json::array episodes;
  for (const Episode& episode : finding.episodes) {
    episodes.push_back(boost::json::array{episode.from_us, episode.to_us});
  }
  return {
      {"type", "finding"},
      {"cause", name_of(finding.cause)},
      {"severity", name_of(finding.severity)},
      {"members", boost::json::array(finding.members.begin(), finding.members.end())},
      {"subject", finding.subject},
      {"from", time_or_null(finding.first_us)},
      {"to", time_or_null(finding.last_us)},
      {"ongoing", finding.ongoing},
      {"since",
       time_or_null(finding.episodes.empty() ? finding.first_us : finding.episodes.back().from_us)},
      {"episodes", std::move(episodes)},
      {"count", finding.count},
      {"explanation", finding.explanation},
      {"consequence", finding.consequence},
      {"advice", finding.advice},
      {"sample", finding.sample},
      {"evidence", finding.evidence}};
}

}  // namespace graftd::viz::diagnosis
