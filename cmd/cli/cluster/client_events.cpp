#include "cmd/cli/cluster/client_events.hpp"

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "core/event/json_line.hpp"
#include "net/sinks/sinks.hpp"

#include <fmt/format.h>

#include <chrono>

namespace graftd::cli {

namespace {

// Vizor tracks a limited number of client names. Clients that pick the same name are distinguished
// by their incarnations.
constexpr std::uint64_t client_names_max = 16;

template <typename Clock>
std::int64_t now_us() {
  return std::chrono::duration_cast<Duration>(Clock::now().time_since_epoch()).count();
}

}  // namespace

bool is_definite_failure(unsigned status, bool from_node) {
  constexpr unsigned redirect = 300;
  constexpr unsigned server_error = 500;
  constexpr unsigned unavailable = 503;
  constexpr unsigned quota_exceeded = 507;
  return from_node ? status < server_error || status == unavailable || status == quota_exceeded
                   : status >= redirect && status < server_error;
}

OperationReporter::OperationReporter(const std::string& vizor_url, sinks::RunnerLimits limits)
    : client_name_(fmt::format("client{}", random_number() % client_names_max)),
      clock_id_(machine_boot_id() + time_namespace()),
      incarnation_(static_cast<std::uint64_t>(now_us<std::chrono::system_clock>())),
      sink_runner_(std::make_unique<sinks::Runner>(
          "vizor",
          sinks::make_vizor_sink(vizor_url, credentials_for_vizor(vizor_url)),
          limits,
          [](const event::TraceGap&) {})) {}

std::uint64_t OperationReporter::emit_invoke(std::string_view kind,
                                             std::string_view key,
                                             std::optional<std::string_view> value) {
  if (!sink_runner_) {
    return 0;
  }
  const std::string name = std::to_string(++last_operation_id_);
  emit(event::ClientInvoke{.op = name, .kind = kind, .key = key, .value = value});
  return last_operation_id_;
}

void OperationReporter::emit_return(std::uint64_t operation_id,
                                    std::string_view status,
                                    std::optional<std::string_view> value) {
  if (operation_id == 0) {
    return;
  }
  const std::string name = std::to_string(operation_id);
  emit(event::ClientReturn{.op = name, .status = status, .value = value});
}

template <typename Event>
void OperationReporter::emit(const Event& payload) {
  ++last_seq_;
  sinks::Lines line{.first_seq = last_seq_, .last_seq = last_seq_, .count = 1, .text = {}};
  event::append_client_event(line.text,
                             {.cluster_id = {},
                              .client = client_name_,
                              .incarnation = incarnation_,
                              .seq = last_seq_,
                              .wall_us = now_us<std::chrono::system_clock>(),
                              .mono_us = now_us<std::chrono::steady_clock>(),
                              .clock = clock_id_},
                             payload);
  sink_runner_->push(line);
}

std::uint64_t OperationReporter::finish(Duration timeout) {
  if (!sink_runner_) {
    return 0;
  }
  sink_runner_->finish(std::chrono::steady_clock::now() + timeout);
  sink_runner_->join();
  return sink_runner_->lost();
}

}  // namespace graftd::cli
