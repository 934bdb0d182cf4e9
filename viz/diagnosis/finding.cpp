#include "viz/diagnosis/finding.hpp"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

#include <algorithm>
#include <tuple>

namespace graftd::viz::diagnosis {

std::string_view name_of(CauseCode cause) {
  switch (cause) {
    case CauseCode::data_corrupt:
      return "data-corrupt";
    case CauseCode::data_lost:
      return "data-lost";
    case CauseCode::cluster_id_mismatch:
      return "cluster-id-mismatch";
    case CauseCode::disk_full:
      return "disk-full";
    case CauseCode::quota_exceeded:
      return "quota-exceeded";
    case CauseCode::out_of_memory:
      return "out-of-memory";
    case CauseCode::peer_certificate:
      return "peer-certificate";
    case CauseCode::client_certificate:
      return "client-certificate";
    case CauseCode::member_removed:
      return "member-removed";
    case CauseCode::wrong_address:
      return "wrong-address";
    case CauseCode::dns:
      return "dns";
    case CauseCode::sealed:
      return "sealed";
    case CauseCode::disk_filling:
      return "disk-filling";
    case CauseCode::slow_disk:
      return "slow-disk";
    case CauseCode::process_paused:
      return "process-paused";
    case CauseCode::cpu_starvation:
      return "cpu-starvation";
    case CauseCode::network_partition:
      return "network-partition";
    case CauseCode::lossy_link:
      return "lossy-link";
    case CauseCode::slow_requests:
      return "slow-requests";
    case CauseCode::expensive_client:
      return "expensive-client";
    case CauseCode::stalled_watcher:
      return "stalled-watcher";
    case CauseCode::lease_pileup:
      return "lease-pileup";
    case CauseCode::clock_skew:
      return "clock-skew";
    case CauseCode::replication_lag:
      return "replication-lag";
    case CauseCode::leader_churn:
      return "leader-churn";
    case CauseCode::version_skew:
      return "version-skew";
    case CauseCode::process_stopped:
      return "process-stopped";
    case CauseCode::peer_unreachable:
      return "peer-unreachable";
    case CauseCode::unknown:
      return "unknown";
    case CauseCode::planned:
      return "planned";
  }
  return "unknown";
}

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
  return {
      {"type", "finding"},
      {"cause", name_of(finding.cause)},
      {"severity", name_of(finding.severity)},
      {"members", boost::json::array(finding.members.begin(), finding.members.end())},
      {"from", time_or_null(finding.first_us)},
      {"to", time_or_null(finding.last_us)},
      {"ongoing", finding.ongoing},
      {"since",
       time_or_null(finding.episodes.empty() ? finding.first_us : finding.episodes.back().from_us)},
      {"count", finding.count},
      {"explanation", finding.explanation},
      {"consequence", finding.consequence},
      {"advice", finding.advice},
      {"sample", finding.sample},
      {"evidence", finding.evidence}};
}

}  // namespace graftd::viz::diagnosis
