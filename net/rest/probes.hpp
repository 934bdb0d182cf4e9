#pragma once

#include "core/base/types.hpp"
#include "net/http/server.hpp"
#include "net/rest/routes.hpp"
#include "net/service/submit.hpp"

#include <chrono>
#include <expected>
#include <functional>
#include <string>
#include <utility>
#include <vector>

// The health probes /livez, /readyz and /health, with the checks, parameters and bodies of
// etcd 3.6. docs/operations/load-balancers.md describes them.

namespace graftd::rest {

// How long the replica's event loop may go without a tick before the probes report the node as
// hung. A healthy loop ticks every second, busy or idle.
constexpr Duration loop_stall_max = std::chrono::seconds(20);

// Answers the probes of one thread. It must outlive the requests that it submits.
class Prober {
 public:
  // `submit` must pass requests to the replica without checking permissions, and deliver the
  // responses on this object's thread.
  explicit Prober(service::SubmitFunction submit) : submit_(std::move(submit)) {}

  // Answers `call`, whose kind must be RouteKind::probe, immediately or later. `loop_stall` is the
  // time since the last tick of the replica's event loop. `service` is the latest published value,
  // which counts while there is no replica.
  void handle(const Call& call,
              Duration loop_stall,
              Service service,
              const http::Responder& respond);

 private:
  // The error is the reason why the read failed.
  using ReadCallback = std::function<void(const std::expected<void, std::string>&)>;

  void read(ReadCallback done);
  void start_read();

  service::SubmitFunction submit_;
  std::vector<ReadCallback> reading_;  // Wait for the read in flight.
  std::vector<ReadCallback> waiting_;  // Arrived after it began, and wait for the next one.
};

}  // namespace graftd::rest
