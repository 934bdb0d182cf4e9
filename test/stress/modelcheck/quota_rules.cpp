// The rules for NOSPACE errors. timeline.cpp checks that a rejected request has no effect.
#include "test/stress/modelcheck/checker.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::modelcheck {
namespace {

void check_rejection(const History& history,
                     const Call& call,
                     const std::string& subject,
                     Report& report) {
  const bool is_near_quota =
      std::ranges::any_of(history.full_periods, [&](const FullPeriod& period) {
        return call.received >= period.begin && call.sent <= period.end;
      });
  if (!is_near_quota) {
    report.add("quota-early",
               subject,
               "no NOSPACE error, because the keys took less than three quarters of the quota",
               "NOSPACE");
  }
}

}  // namespace

void check_quota(const History& history, Report& report) {
  if (history.quota_bytes == 0) {
    return;
  }
  for (const KvCall& call : history.kv_calls) {
    if (call.result != Result::no_space) {
      continue;
    }
    ++report.checked["writes rejected at the quota"];
    if (contains_put(call.request)) {
      check_rejection(history, call, describe(call), report);
    } else {
      report.add("quota-without-put",
                 describe(call),
                 "no NOSPACE error, because the request adds no data",
                 "NOSPACE");
    }
  }
  for (const FullPeriod& period : history.full_periods) {
    const std::string subject = fmt::format("ballast of {} bytes", period.accepted_bytes);
    if (period.rejected_put) {
      check_rejection(history,
                      *period.rejected_put,
                      fmt::format("a put after {} ({})", subject, describe(*period.rejected_put)),
                      report);
    }
    if (period.accepted_bytes > history.quota_bytes) {
      report.add("quota-exceeded",
                 subject,
                 fmt::format("NOSPACE at the quota of {} bytes", history.quota_bytes),
                 "every put was accepted");
    }
  }
}

}  // namespace graftd::modelcheck
