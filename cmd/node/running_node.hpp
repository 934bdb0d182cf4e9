#pragma once

// A node from the moment that its store is open. RunningNode owns the components and routes
// callbacks between them; the decisions are made in the components:
//
//   replica::Replica       Raft and the key-value store
//   replica::Loop          executes the replica's effects
//   LogDisk                writes the Raft log and monitors free disk space
//   SnapshotWriterThread   writes the state machine to disk
//   ValueReaderThreads     read the values that the kernel has not cached
//   Scrubber               paces the rereading of memory and files
//   peers::NetworkThread   the connections to the other members
//   LocalMember            address changes, and whether the node stays in its cluster
//   AuthStateUpdater       passes the replicated auth state to the client port
//   StatsCollector         metrics and periodic samples
//   HealthPublisher        the report from which findings are derived
//   nodelog::OperatorLog   log messages about leaders, members, peers and the disk
//   Shutdown               the order in which the node stops

#include "cmd/node/cluster/local_member.hpp"
#include "cmd/node/faults/client_fault_injector.hpp"
#include "cmd/node/health_publisher.hpp"
#include "cmd/node/log/operator_log.hpp"
#include "cmd/node/log/sd_notify.hpp"
#include "cmd/node/process.hpp"
#include "cmd/node/serving/auth.hpp"
#include "cmd/node/serving/client_server.hpp"
#include "cmd/node/serving/in_flight_requests.hpp"
#include "cmd/node/serving/shutdown.hpp"
#include "cmd/node/stats.hpp"
#include "cmd/node/storage/disk_threads.hpp"
#include "cmd/node/storage/heap_maintainer.hpp"
#include "cmd/node/storage/log_disk.hpp"
#include "cmd/node/storage/scrubber.hpp"
#include "core/replica/replica_loop.hpp"
#include "net/loop/clock.hpp"
#include "net/loop/lazy_timer.hpp"
#include "net/peers/network_thread.hpp"
#include "net/sinks/recent_events.hpp"
#include "net/sinks/stream.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <memory>
#include <string>
#include <utility>

namespace graftd::node {

// The health values that the event loop publishes to other threads: when it last ticked, the
// node's Service, and the health report.
struct Liveness {
  std::atomic<Instant> last_tick = net::instant_now();  // Updated about once a second.
  PublishedReport report;
  sinks::RecentEvents recent_events;
  std::shared_ptr<etcd::LocalMemberState> member = std::make_shared<etcd::LocalMemberState>();
  etcd::FaultGate fault_gate;
};

// A node whose store is open: owns the replica, the disk threads and the peer connections, and
// connects them to the event loop. Use it only on the loop's thread. The loop must not run again
// after this object is destroyed.
class RunningNode {
 public:
  // Opens the peer port and starts the node, which then runs until it stops `loop`. Throws if the
  // port cannot be opened. All references except `options` must outlive this object.
  RunningNode(const Options& options,
              OpenedStore opened,
              StoredFormation& formation,
              boost::asio::io_context& loop,
              ClientServer& client_server,
              InFlightRequests& requests,
              Liveness& liveness,
              nodelog::SystemdNotifier& systemd);
  RunningNode(const RunningNode&) = delete;
  RunningNode& operator=(const RunningNode&) = delete;

  // Passes a client request to the replica; `done` receives the response on the event loop.
  // `origin` has its tracing and authorization metadata.
  void start_request(kv::Request&& request,
                     Instant deadline,
                     auth::RequestOrigin&& origin,
                     service::ResponseSink&& done);

  // Returns the approximate size of the response to `request`, without executing it.
  std::uint64_t estimate_response_bytes(const kv::Request& request) const {
    return replica_.estimate_response_bytes(request);
  }

  std::size_t longest_key_bytes() const { return replica_.store().keys().longest_key_bytes(); }

  // Returns the replica's role, indexes and statistics.
  kv::StatusResponse status() const { return replica_.status(net::instant_now()); }

  // Adds an event to the node's event stream.
  void emit(event::Body event) { replica_loop_.step(replica::ExternalEvent{std::move(event)}); }

  // Returns the response to GET /metrics, in the Prometheus text format.
  http::Response metrics() const { return stats_.metrics(member_.foreign_peers().size()); }

  // Executes a fault injection request to /chaos, and returns the response.
  http::Response chaos(const http::Request& request);

  // Answers etcd::FaultGate::ask. Requires: the node runs with -chaos.
  void on_stream_step(const etcd::StreamStep& step, etcd::VerdictCallback done) {
    client_faults_->on_step(step, std::move(done));
  }

  // Returns nullopt if the node has stopped in order to run again. Call it after the loop has
  // returned.
  std::optional<int> exit_code() const { return shutdown_.exit_code(); }

  // Moves the store out, because freeing millions of keys takes seconds. Call it after the loop has
  // stopped.
  kv::StateMachine release_store() { return replica_.release_store(); }

 private:
  void start(OpenedStore& opened);
  LogDisk::Callbacks log_disk_callbacks();
  replica::Callbacks replica_callbacks();
  peers::Callbacks peer_callbacks();
  SubmitFunction internal_submit();
  ClientFaultInjector::Callbacks client_fault_callbacks();

  void pass_to_replica(kv::Request&& request,
                       Instant deadline,
                       auth::RequestOrigin&& origin,
                       service::ResponseSink&& done);
  void on_fault_event(event::Body body);
  void write_log(raft::LogWrite&& write);
  void on_link(const NodeId& peer,
               peers::LinkState link,
               DialError error,
               const std::string& reason);
  void on_rejected_peer(const std::string& remote, const std::string& reason);
  Timestamps read_clock();
  void on_tick();
  DamageCallback damage_callback();
  std::vector<Scrubber::Step> scrub_steps();
  void on_log_damage(const store::log::LogStore::ScrubResult& result);
  http::Response inject_damage(const std::string& key);
  void on_signal(int signal);
  void refresh_members();
  void publish_service();

  boost::asio::io_context& loop_;
  ClientServer& client_server_;
  InFlightRequests& requests_;
  Liveness& liveness_;
  nodelog::SystemdNotifier& systemd_;
  store::DataDirectory& directory_;
  // Whether the messages of Policy::etcd_log_lines have been logged.
  bool has_logged_ready_ = false;
  bool has_logged_link_ = false;
  Term ticked_term_;  // At the previous tick.

  // A member may use those above it, and is destroyed before them. The signal set comes first so
  // that a signal does not kill the process while the threads below are being joined.
  boost::asio::signal_set signals_{loop_};
  boost::asio::steady_timer tick_timer_{loop_};
  net::LazyTimer replica_timer_{loop_, [this] { replica_loop_.tick(); }};
  StallDetector stall_detector_;
  net::PauseMonitor pauses_{loop_};
  const Options options_;
  const raft::Identity identity_;
  sinks::EventStream events_;
  peers::NetworkThread peers_;
  kv::AuthRecord logged_auth_;  // Computed before the replica takes the recovered log.
  replica::Replica replica_;
  HeapMaintainer heap_{loop_, replica_};
  nodelog::OperatorLog operator_log_;

  ValueFileBytes value_file_bytes_;
  StatsCollector stats_;
  AuthStateUpdater auth_;
  replica::Loop replica_loop_;
  Shutdown shutdown_;
  ValueReaderThreads value_readers_;
  SnapshotWriterThread snapshot_writer_;
  LogDisk log_disk_;
  LocalMember member_;
  HealthPublisher health_;
  std::optional<ClientFaultInjector> client_faults_;  // Only with -chaos.
  Scrubber scrubber_{loop_, options_.scrub_interval, scrub_steps(), [this](WallInstant since) {
                       replica_loop_.step(replica::ScrubFinished{since});
                     }};
};

}  // namespace graftd::node
