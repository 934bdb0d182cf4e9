#pragma once

#include "cmd/node/bootstrap.hpp"
#include "cmd/node/disk_threads.hpp"
#include "cmd/node/http.hpp"
#include "cmd/node/membership.hpp"
#include "cmd/node/process.hpp"
#include "cmd/nodelog/operator_log.hpp"
#include "cmd/nodelog/sd_notify.hpp"
#include "core/replica/replica_loop.hpp"
#include "net/histogram.hpp"
#include "net/lazy_timer.hpp"
#include "net/metrics/process.hpp"
#include "net/peers/network.hpp"
#include "net/sinks/stream.hpp"
#include "store/heap_reservation.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace graftd {

Moment moment_now();

// What everything is answered until the node has opened its store and found its cluster.
Refused refusal_while_opening();

// All that a running node is made of. The last members go first.
struct NodeProcess::State {
  explicit State(const NodeOptions& wanted);
  ~State();

  OpenedStore answer_while(const std::function<OpenedStore()>& open);
  void start(OpenedStore opened);
  NodeHttpOutlets http_outlets();
  ReplicaOutlets replica_outlets();
  PeerCallbacks peer_callbacks();
  void on_link(const NodeId& peer, PeerLinkState link, const std::string& why);
  void note_founding(const OpenedStore& opened);  // this and the next five: founding.cpp
  void on_foreign_call(const ForeignCall& call);
  bool gathers();
  void look_for_better_cluster();
  std::optional<Refused> refusal_of_founder(const Request& request);
  void go_back(const OtherCluster& to, const std::string& why);
  void begin_anew_if_overruled(const StatusReport& status);
  void ask(Request request, Instant deadline, AskedBy by, OpenRequests::Done done);
  void tick_at(Instant at);
  void note_stall(Instant now);
  void follow_configuration();
  void follow_leader();
  void follow_roster();  // this and the next three: access.cpp
  void warn_if_open(const StatusReport& status);
  void audit_peer(const std::string& from, const std::string& why);
  void audit(const Audit& it);
  void report_statistics();  // this and the next two: measuring.cpp
  News::Look look_of(const StatusReport& status, const EventStreamStats& told, Instant now) const;
  HttpResponse metrics() const;
  void join_in_background(bool must_join);
  void announce_own_address();  // this and the next four: phases.cpp
  void correct_own_address(const StatusReport& status);
  void on_signal();
  void hand_over_and_end();
  void end(int code);

  NodeOptions options;
  Identity identity;
  std::atomic<Instant> turned = moment_now().mono;
  std::atomic<LeaderContact> leader_contact = LeaderContact::absent;  // for the HTTP threads
  std::atomic<bool> opening = false;  // there is no replica yet, nor anything that belongs to it
  boost::asio::io_context loop{1};
  boost::asio::signal_set signals{loop};
  Alarm tick_alarm{loop, [this] { replica_loop->tick(); }};
  boost::asio::steady_timer statistics_timer{loop};
  boost::asio::steady_timer end_timer{loop};
  OpenRequests requests;
  NodeFront front;

  std::optional<LogStore> store;
  std::optional<DiskThread> disk;
  std::optional<StateThread> state_thread;
  std::optional<EventStream> events;
  std::optional<PeerNetwork> peers;
  std::optional<Replica> replica;
  std::optional<ReplicaLoop> replica_loop;
  std::optional<RemovalWatch> removal_watch;

  bool founder = false;    // of the cluster
  bool founded = false;    // and nobody has joined it
  bool gathering = false;  // until a majority of -peers vote in it
  std::function<void()> end_gathering;
  bool took_writes = false;      // as a founder
  std::vector<HostPort> others;  // of -peers, while it gathers
  std::optional<OtherCluster> way_back;
  bool was_overruled = false;  // at the last look
  Inquiry inquiry{loop};

  Configuration followed;  // what the peer links are set to
  std::optional<News> news;
  ServiceManager service{process_environment};
  std::optional<Instant> writing_since;  // the write of the log that is under way
  Instant latest;                        // when the replica was last told something
  Instant tick_due = Instant::max();     // when it wants to be told the time at the latest
  Histogram syncs;
  std::map<std::string, std::uint64_t> dropped_messages;  // on links, by one of a few reasons
  ProcessMetrics process;
  std::int64_t sync_us_max = 0;
  Duration cpu_before{};
  GrowingHeap heap;
  std::thread joiner;
  std::atomic<bool> stop_joining = false;
  Index announced_at;  // the configuration that was last told of this node's address
  bool never_joined = false;
  bool ending = false;
  int exit_code = 0;
};

}  // namespace graftd
