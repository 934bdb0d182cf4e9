#include "viz/health/diagnosis/clients_rules.hpp"

#include "core/text/list_text.hpp"
#include "core/time/duration.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace graftd::viz::diagnosis {

namespace {

// Returns a text such as "The client 10.0.0.7", also if the name was withheld.
std::string client_text(const std::string& name) {
  return name.empty() ? "A client, whose name only administrators see," : "The client " + name;
}

std::string describe_failure(const health::ClientFailure& failure, const std::string& member) {
  std::string text = fmt::format(
      "{} keeps failing on {} with the code {}{}.",
      client_text(failure.client),
      member,
      failure.code,
      failure.count > 1 ? fmt::format(", {} times in the last minute", failure.count) : "");
  if (!failure.message.empty()) {
    text += fmt::format(" The latest error was \"{}\"{}.",
                        failure.message,
                        failure.request.empty() ? "" : ", for " + failure.request);
  }
  return text;
}

// Returns what a request waits for in `stage`, and what to do about it.
std::pair<std::string_view, std::string_view> explain_stage(std::string_view stage) {
  if (stage == "disk") {
    return {"the leader's disk", "Check that disk with `iostat -x 1`."};
  }
  if (stage == "quorum") {
    return {"other members", "Check the network between the members, and their disks and CPUs."};
  }
  if (stage == "apply") {
    return {"long transactions or reads", "Find their client with `graftd client top`."};
  }
  if (stage == "send") {
    return {"their clients to receive the response", "Check those clients and their network."};
  }
  return {"their turn", "Find the heaviest clients with `graftd client top`, and check the CPU."};
}

}  // namespace

// A starved member has less time to share. The lower limit keeps light clients from being blamed.
void check_busy_client(Evaluation& evaluation, const MemberReport& report) {
  constexpr std::int64_t running_percent_min = 25;
  const std::int64_t running_percent =
      evaluation.is_starved(report.id) ? std::max(100 - report.starved_percent, running_percent_min)
                                       : 100;
  if (report.busy_percent < threshold::busy_percent * running_percent / 100) {
    return;
  }
  const health::ReportedNames& names = report.names;
  evaluation.add(
      {.cause = CauseCode::expensive_client,
       .members = {report.id},
       .explanation = fmt::format("{} keeps {} busy with large requests{}, at {} per second.",
                                  client_text(names.busy_client),
                                  report.id,
                                  names.busy_prefix.empty() ? "" : " for " + names.busy_prefix,
                                  size_text(report.busy_bytes_per_second)),
       .consequence = "The requests of other clients wait for this work.",
       .advice = "See `graftd client top`. A client that lists keys again and again should watch "
                 "them instead.",
       .sample = fmt::format("busy_percent={}", report.busy_percent)},
      report.busy_percent);
}

void check_watcher(Evaluation& evaluation, const MemberReport& report) {
  if (report.watch_stall_us < threshold::watch_stall_us) {
    return;
  }
  const health::ReportedNames& names = report.names;
  evaluation.add(
      {.cause = CauseCode::stalled_watcher,
       .members = {report.id},
       .explanation = fmt::format(
           "{} has stopped reading its watch{} on {} for {}, and is {} revisions behind.",
           client_text(names.stalled_client),
           names.stalled_prefix.empty() ? "" : " of " + names.stalled_prefix,
           report.id,
           describe_duration(Duration(report.watch_stall_us)),
           report.watch_lag),
       .consequence = "The client acts on old data, and its watch will be canceled. Other "
                      "clients are not affected.",
       .advice = "Check whether the client is hung, paused or cut off.",
       .sample = fmt::format("watch_stall_us={}", report.watch_stall_us)},
      report.watch_stall_us,
      report.watch_stall_us);
}

// A member that is cut off has slow requests for a reason that is already reported.
void check_slow_requests(Evaluation& evaluation) {
  NameSet members;
  const MemberReport* worst = nullptr;
  for (const auto& [id, report] : evaluation.current()) {
    if (report->slow_periods >= threshold::slow_periods &&
        !evaluation.has_finding(id, CauseCode::network_partition, Severity::warning)) {
      members.insert(id);
      if (worst == nullptr || report->slow_mean_us > worst->slow_mean_us) {
        worst = report;
      }
    }
  }
  if (worst == nullptr) {
    return;
  }
  const auto [waits_for, advice] = explain_stage(worst->slow_stage);
  evaluation.add(
      {.cause = CauseCode::slow_requests,
       .members = {members.begin(), members.end()},
       .worst_us = worst->slow_mean_us,
       .explanation = fmt::format(
           "Requests to {} are slow: they take about {}, mostly waiting for {} (stage {}).",
           list_text(members),
           describe_duration(Duration(worst->slow_mean_us)),
           waits_for,
           worst->slow_stage),
       .consequence = "Clients may time out, and lose their leases and locks.",
       .advice = fmt::format("{} The members log such requests as `slow request`.", advice),
       .sample = fmt::format(
           "slow_requests={} slow_mean_us={}", worst->slow_requests, worst->slow_mean_us)},
      worst->slow_mean_us);
}

void check_leases(Evaluation& evaluation) {
  const MemberReport& report =
      evaluation.highest([](const MemberReport& other) { return other.lease_growth; });
  if (report.empty_leases < threshold::empty_leases &&
      report.lease_growth < threshold::lease_growth) {
    return;
  }
  const MemberReport& source =
      evaluation.highest([](const MemberReport& other) { return other.lease_grants; });
  const bool has_source =
      report.lease_growth > 0 && 10 * source.lease_grants >= report.lease_growth;
  std::string explanation = fmt::format("Leases pile up: there are {}, of which {} have no keys.",
                                        report.leases,
                                        report.empty_leases);
  if (has_source) {
    explanation += fmt::format(" {} was granted {} through {} in the last minute.",
                               client_text(source.names.lease_client),
                               source.lease_grants,
                               source.id);
  }
  evaluation.add(
      {.cause = CauseCode::lease_pileup,
       .members = has_source ? std::vector{source.id} : evaluation.current_members(),
       .explanation = explanation,
       .consequence = "Each lease takes memory on every member, and counts toward the quota "
                      "until it expires.",
       .advice = "Make the client reuse or revoke its leases, or give them a shorter TTL. "
                 "`graftd client top` shows who is granted leases.",
       .sample = fmt::format("leases={} empty_leases={} lease_growth={}",
                             report.leases,
                             report.empty_leases,
                             report.lease_growth)},
      report.leases);
}

// These findings are only warnings, because an unauthenticated client can cause them.
void check_failing_clients(Evaluation& evaluation) {
  // A client that rarely retries has a count of 0.
  const auto count = [](const health::ClientFailure& failure) { return failure.count + 1; };
  for (const auto& [code, same] :
       evaluation.group(&MemberReport::failures, &health::ClientFailure::code, count)) {
    const health::ClientFailure* worst = same.worst;
    const bool has_others =
        std::ranges::any_of(same.items, [&](const health::ClientFailure* failure) {
          return failure->other_clients > 0 || failure->client != worst->client;
        });
    const char* consequence = "The application behind this client may not be working.";
    if (code == "peer_handshake") {
      consequence =
          "This is either a member that cannot connect to its peer, or a client that uses the "
          "peer port.";
    } else if (has_others) {
      consequence = "Other clients keep failing with this code too.";
    }
    evaluation.add(
        {.cause = CauseCode::failing_client,
         .members = same.members,
         .subject = code,
         .explanation = describe_failure(*worst, same.worst_member),
         .consequence = consequence,
         .advice =
             "Unless another finding explains the error, check the client's log and settings. "
             "`graftd client top` lists all recent errors.",
         .sample = fmt::format("code={} count={}", code, worst->count)},
        worst->count);
  }
}

}  // namespace graftd::viz::diagnosis
