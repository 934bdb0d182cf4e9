#include "net/service/watch_tracer.hpp"

#include "core/replica/requests/request_tracer.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <atomic>
#include <utility>

namespace graftd::service {
namespace {

// The time distinguishes the watches of different nodes and runs.
std::string next_watch_op() {
  static std::atomic<std::uint64_t> last_number = 0;
  return fmt::format("watch.{}.{}", net::wall_now().time_since_epoch().count(), ++last_number);
}

}  // namespace

WatchTracer::WatchTracer(TraceFunction trace, event::Client client, std::string op_id)
    : trace_(std::move(trace)), client_(std::move(client)), op_id_(std::move(op_id)) {}

WatchTracer::~WatchTracer() { end_all(""); }

void WatchTracer::begin(std::int64_t id, const WatchOptions& options) {
  event::ClientRequest request{.op = op_id_.empty() ? next_watch_op() : op_id_,
                               .kind = "watch",
                               .client = client_,
                               .revision = options.start_revision};
  replica::trace_range(request, options.range);
  open_[id] = {request.op, net::instant_now()};
  trace_(std::move(request));
}

void WatchTracer::end(std::int64_t id, const std::string& error) {
  if (const auto watch = open_.extract(id)) {
    trace_(event::ClientResponse{.op = watch.mapped().op,
                                 .status = error.empty() ? "ok" : "refused",
                                 .error = error,
                                 .us = (net::instant_now() - watch.mapped().since).count()});
  }
}

void WatchTracer::end_all(const std::string& error) {
  while (!open_.empty()) {
    end(open_.begin()->first, error);
  }
}

}  // namespace graftd::service
