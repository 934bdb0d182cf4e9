#include "net/clients/request_meter.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd::net {

namespace {

Instant read_meter_clock() {
  return Instant(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

}  // namespace

RequestMeter::RequestMeter(std::shared_ptr<ClientAccount> account) : account_(std::move(account)) {
  if (account_ != nullptr) {
    record_.client = account_->name();
  }
}

RequestMeter::~RequestMeter() {
  if (account_ == nullptr) {
    return;
  }
  const Instant now = read_meter_clock();
  StageTimes& stages = record_.stages;
  stages[Stage::send] += now - answered_at_.value_or(now);
  stages[Stage::queue] += std::max(now - started_at_.value_or(now) - stages.total(), Duration{});
  record_.requests = std::max<std::uint64_t>(record_.requests, 1);
  Activity& activity = account_->budget().activity();
  activity.log_access(record_);
  if (record_.is_stream) {
    report_stream();
  } else {
    activity.add(record_);
  }
}

void RequestMeter::set_range(std::string_view from,
                             const std::optional<std::string>& to,
                             bool is_one_key) {
  constexpr std::size_t key_bytes_max = 256;
  if (record_.key.empty()) {
    record_.key = from.substr(0, key_bytes_max);
    if (!is_one_key) {
      record_.range_end = to ? to->substr(0, key_bytes_max) : std::string(1, '\0');
    }
  }
}

void RequestMeter::on_received(std::size_t bytes) {
  if (!started_at_) {
    started_at_ = read_meter_clock();
  }
  ++record_.requests;
  record_.request_bytes += bytes;
}

// A stream is counted as it goes, but not for each small message.
void RequestMeter::on_sent(std::size_t bytes) {
  constexpr std::uint64_t unreported_bytes_max = 64 << 10;
  constexpr Duration report_interval = std::chrono::seconds(1);
  record_.response_bytes += bytes;
  if (!record_.is_stream || account_ == nullptr) {
    return;
  }
  if (const Instant now = read_meter_clock();
      now - reported_at_ >= report_interval ||
      record_.request_bytes + record_.response_bytes - reported_.bytes >= unreported_bytes_max) {
    reported_at_ = now;
    report_stream();
  }
}

void RequestMeter::on_error(const ClientError& error) const {
  if (account_ != nullptr && counts_errors_) {
    account_->budget().activity().add_error(record_, error);
  }
}

void RequestMeter::report_stream() {
  const Load total{.requests = record_.requests,
                   .bytes = record_.request_bytes + record_.response_bytes};
  account_->budget().activity().add_stream(
      record_,
      {.requests = total.requests - reported_.requests, .bytes = total.bytes - reported_.bytes});
  reported_ = total;
}

void RequestMeter::on_submitted() {
  if (answered_at_) {
    record_.stages[Stage::send] += read_meter_clock() - *answered_at_;
    answered_at_.reset();
  }
}

void RequestMeter::on_answered(const StageTimes& stages) {
  record_.stages += stages;
  answered_at_ = read_meter_clock();
}

}  // namespace graftd::net
