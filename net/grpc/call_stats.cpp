#include "net/grpc/call_stats.hpp"

#include <algorithm>
#include <utility>

namespace graftd::grpc {

// `started` is read last, so that a concurrent call does not make the number of open calls
// negative.
void MethodStats::add(const MethodCounters& counters) {
  for (std::size_t code = 0; code < handled.size(); ++code) {
    handled[code] += counters.handled[code].value();
  }
  durations += counters.durations.snapshot();
  successes += counters.successes.snapshot();
  failures += counters.failures.snapshot();
  received_messages += counters.received_messages.value();
  sent_messages += counters.sent_messages.value();
  received_bytes += counters.received_bytes.value();
  sent_bytes += counters.sent_bytes.value();
  for (std::size_t version = 0; version < started_by_version.size(); ++version) {
    const std::uint64_t count = counters.started[version].value();
    started_by_version[version] += count;
    started += count;
  }
}

CallRecorder::CallRecorder(std::shared_ptr<MethodCounters> counters,
                           std::string_view client_api_version)
    : counters_(std::move(counters)) {
  const auto version = static_cast<std::size_t>(
      std::ranges::find(client_api_versions, client_api_version) - client_api_versions.begin());
  counters_->started[version < client_api_versions.size() ? version : 0].add();
}

void CallRecorder::finish(StatusCode code) {
  if (!is_finished_) {
    is_finished_ = true;
    counters_->handled[static_cast<std::size_t>(code)].add();
    const auto elapsed =
        std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - started_at_);
    counters_->durations.observe(elapsed);
    (code == StatusCode::ok ? counters_->successes : counters_->failures).observe(elapsed);
  }
}

net::ClientError to_client_error(const Status& status) {
  return {std::string(status_code_names.at(static_cast<std::size_t>(status.code))), status.message};
}

}  // namespace graftd::grpc
