#pragma once

#include "net/health/member_report.hpp"
#include "net/loop/worker.hpp"
#include "viz/server/sources/cluster_access.hpp"
#include "viz/server/sources/source.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace graftd::viz::sources {

// Pulls the recent events of all members of a cluster (GET /v1/events), with vizor's own
// credentials. Each address has a thread, so a member that hangs delays no other. The first
// delivery waits for the backlog of every member that responds, so that vizor can put them in
// order.
//
// A member that yields no events is probed for its public state. It may be starting, or vizor's
// login may wait for a quorum, so these probes have their own thread.
class PullCollector final : public Source {
 public:
  // Receives the answer to a probe, on the event loop's thread.
  using ProbeCallback = std::function<void(health::MemberReport)>;

  // `loop` and `cluster` must outlive this object. Requires: the cluster has configured addresses.
  PullCollector(boost::asio::io_context& loop,
                ClusterAccess& cluster,
                Env env,
                ProbeCallback on_probe);

  // Returns why no member can be read, or nullopt if one can or has not been tried.
  std::optional<std::string> find_failure() const;

 private:
  using Clock = std::chrono::steady_clock;

  // The time without events after which a member is probed. It reports once per second.
  static constexpr Duration probe_after = std::chrono::seconds(2);

  // What one request for events has produced.
  struct Pull {
    std::string member{};
    std::uint64_t after = 0;  // The position that was requested.
    std::uint64_t position = 0;
    std::string lines{};
    std::expected<void, std::string> outcome{};
    bool has_response = false;
    bool is_denied = false;
  };

  struct Endpoint {
    Pull last{};
    bool is_busy = false;
    bool has_tried = false;
    Clock::time_point next_pull{};
    bool is_probing = false;
    Clock::time_point next_probe = Clock::now() + probe_after;
    net::Worker worker{{.thread_name = "graftd-pull"}};
    net::Worker prober{{.thread_name = "graftd-probe"}};
  };

  void tick();
  void start_discovery();
  void start_pull(const HostPort& address, Endpoint& endpoint);
  void on_pull(const std::string& address, Pull pull);
  void start_probe(const HostPort& address, Endpoint& endpoint);
  void finish_probe(const std::string& address, const ClusterAccess::Result& result);

  boost::asio::io_context& loop_;
  ClusterAccess& cluster_;
  const Env env_;
  const ProbeCallback on_probe_;
  // By member, because a member can be known under two addresses.
  std::map<std::string, std::uint64_t> positions_;
  std::string lines_;  // Not delivered yet.
  Clock::time_point next_discovery_{};
  Clock::time_point first_delivery_ = Clock::time_point::max();  // Set by the first discovery.
  bool has_delivered_ = false;
  bool is_delivering_ = false;
  // Callbacks hold a weak_ptr to this, to detect that the collector has been destroyed.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  boost::asio::steady_timer timer_;
  std::map<std::string, Endpoint> endpoints_;
  net::Worker discovery_{{.thread_name = "graftd-discover"}};
};

}  // namespace graftd::viz::sources
