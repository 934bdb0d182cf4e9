#include "cmd/node/monitoring/request_log.hpp"

#include "cmd/cli/logging/log.hpp"
#include "core/time/duration.hpp"
#include "net/grpc/call_stats.hpp"

#include <fmt/format.h>

#include <chrono>
#include <string>

namespace graftd::node {

namespace {

logging::Fields request_fields(const net::RequestRecord& record) {
  const bool is_grpc = record.status < grpc::status_code_names.size();
  logging::Fields fields = {{"method", record.method},
                            {"key", record.key},
                            {"range_end", record.range_end},
                            {"user", record.client->user},
                            {"client", record.client->address},
                            {"agent", record.client->user_agent},
                            {"status",
                             is_grpc ? std::string(grpc::status_code_names.at(record.status))
                                     : std::to_string(record.status)},
                            {"request_bytes", record.request_bytes},
                            {"response_bytes", record.response_bytes},
                            {"took", format_duration(round_duration(record.stages.total()))}};
  for (std::size_t stage = 0; stage < stage_names.size() && !record.is_stream; ++stage) {
    fields.emplace_back(std::string(stage_names.at(stage)),
                        format_duration(round_duration(record.stages.times.at(stage))));
  }
  return fields;
}

}  // namespace

void log_slow_request(const net::RequestRecord& record, std::uint64_t suppressed) {
  logging::Fields fields = request_fields(record);
  if (suppressed > 0) {
    fields.emplace_back("suppressed", suppressed);
  }
  logging::log_at(logging::Level::warn, logging::explained("slow request", fields));
}

void log_access(const net::RequestRecord& record) {
  logging::log_unfiltered("request", request_fields(record));
}

}  // namespace graftd::node
