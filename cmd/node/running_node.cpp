#include "cmd/node/running_node.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/node.hpp"
#include "core/event/json_line.hpp"
#include "net/api/chaos.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <utility>

namespace graftd {

namespace {

namespace asio = boost::asio;
using boost::system::error_code;

NodeOptions options_for_run(NodeOptions options, const OpenedStore& opened) {
  options.core.seed = random_number();
  options.join = opened.join;
  return options;
}

Identity with_advertised_addresses(Identity identity, const NodeOptions& options) {
  identity.raft_address = to_string(options.raft_advertised);
  identity.http_address = to_string(options.http_advertised);
  return identity;
}

// Scales the thresholds of the operator log with the election timeout.
News::Patience patience_of(const NodeOptions& options) {
  News::Patience patience;
  const Duration election = options.core.election_timeout;
  patience.silent = std::max(patience.silent, 2 * election);
  patience.leader_contact = std::max(patience.leader_contact, 2 * election);
  patience.leaderless = std::max(patience.leaderless, 3 * election);
  patience.write = std::max(patience.write, election / 2);
  return patience;
}

std::string start_mode(bool bootstraps, bool joins) {
  return bootstraps ? "bootstrap" : joins ? "join" : "restart";
}

// An unmounted disk leaves an empty directory, so `mode` shows whether the node found its data.
void log_node_start(const NodeOptions& options, const Identity& identity, const std::string& mode) {
  log_info(
      "started graftd",
      {{"version", GRAFTD_VERSION},
       {"mode", mode},
       {"data_dir", options.data_directory},
       {"cluster", identity.cluster.text},
       {"incarnation", std::to_string(identity.incarnation.value)},
       {"client_address", to_string(options.http_listen)},
       {"peer_address", to_string(options.raft_advertised)},
       {"tls", options.certs.empty() ? "false" : "true"},
       {"hint",
        options.loopback_only
            ? "listening on loopback only; use -certs or -insecure to accept remote connections"
            : ""}});
}

// `contacts` also has the members that an uncommitted entry removes, as after -force-new-cluster,
// so the replica's configuration is preferred.
const Configuration& known_members(const Replica& replica, const Configuration& contacts) {
  return replica.configuration().members.empty() ? contacts : replica.configuration();
}

}  // namespace

RunningNode::RunningNode(const NodeOptions& options,
                         OpenedStore opened,
                         asio::io_context& loop,
                         NodeFront& front,
                         OpenRequests& requests,
                         NodeLiveness& liveness,
                         GrowingHeap& heap)
    : loop_(loop),
      front_(front),
      requests_(requests),
      liveness_(liveness),
      heap_(heap),
      options_(options_for_run(options, opened)),
      log_store_(std::move(opened.stores.log)),
      identity_(with_advertised_addresses(log_store_.identity(), options_)),
      events_(
          stream_options_of(options_),
          [run = identity_.cluster.text](const Event& event, std::string& out) {
            append_event_line(event, run, out);
          },
          [this](const event::TraceGap& gap) { asio::post(loop_, [this, gap] { emit(gap); }); }),
      peers_(loop, identity_, PeerLimits{}, peer_callbacks(), options_.certificates),
      replica_(identity_, options_.core, std::move(opened.recovered), moment_now()),
      operator_log_(identity_.node, patience_of(options_), log_at),
      statistics_({options_, replica_, peers_, front, requests, events_}),
      auth_(front.warden(), replica_),
      replica_loop_(replica_, replica_outlets()),
      shutdown_({loop, front, replica_loop_, peers_, events_, operator_log_, service_},
                internal_submit(),
                options_.core.election_timeout),
      bootstrap_(loop, options_, identity_, opened, replica_, peers_, shutdown_),
      state_thread_(std::move(opened.stores.state),
                    [this](StateWritten written) {
                      asio::post(loop_, [this, written] {
                        replica_loop_.take(written);
                        refresh_members();
                      });
                    }),
      disk_thread_(disk_work()),
      member_(loop, options_, identity_, replica_, peers_, shutdown_, internal_submit()) {
  start(opened);
}

void RunningNode::start(OpenedStore& opened) {
  peers_.listen(options_.raft_listen.host, options_.raft_listen.port);
  auth_.refresh();
  member_.connect(std::move(opened.contacts));
  refresh_members();
  operator_log_.begin(
      known_members(replica_, member_.contacts()), replica_.configuration_index(), instant_now());
  emit(start_event(options_));
  on_tick();
  signals_.add(SIGINT);
  signals_.add(SIGTERM);
  signals_.async_wait([this](error_code error, int) {
    if (!error) {
      on_signal();
    }
  });
  member_.join(opened.must_join);
  service_.tell_ready();
  const bool is_new = identity_.starts.size() <= 1;
  const bool bootstraps = opened.bootstrap.bootstrapped_here && !opened.bootstrap.had_other_members;
  log_node_start(options_, identity_, start_mode(is_new && bootstraps, is_new && opened.must_join));
}

void RunningNode::submit(Request&& request,
                         Instant deadline,
                         AskedBy&& origin,
                         OpenRequests::Done&& done) {
  if (const std::optional<Answer> answer = bootstrap_.intercept(request)) {
    return done(*answer);
  }
  const RequestKind kind = kind_of(request);
  replica_loop_.take(ClientRequest{requests_.next(),
                                   std::move(request),
                                   deadline,
                                   std::move(origin.trace),
                                   std::move(origin.guard)});
  // The response is not sent before the next flush. The replica has just read the clock, so
  // last_activity() is the current time.
  const Instant began = origin.began != Instant{} ? origin.began : stall_detector_.last_activity();
  requests_.open(kind, began, std::move(done));
}

HttpResponse RunningNode::chaos(const HttpRequest& request) {
  return handle_chaos(request, peers_.faults(), instant_now());
}

RunEnd RunningNode::result() const {
  RunEnd end{.exit_code = shutdown_.exit_code(), .never_joined = member_.never_joined()};
  if (const std::optional<OtherCluster>& destination = bootstrap_.destination()) {
    end.way_back = destination->endpoints;
    end.overruled = destination->cluster == identity_.cluster;
  }
  return end;
}

DiskThread::Work RunningNode::disk_work() {
  const auto on_space = [this](const SpaceLeft& left) {
    asio::post(loop_, [this, left] {
      operator_log_.take_space(left, instant_now());
      replica_loop_.take(left);
    });
  };
  return {.write = [this](const Write& write) { return log_store_.write_if_space(write); },
          .look = watch_space(options_.data_directory, options_.core.disk_reserve, on_space),
          .tidy = [this] { log_store_.tidy(); }};
}

ReplicaOutlets RunningNode::replica_outlets() {
  return {.now =
              [this] {
                const Moment now = moment_now();
                if (const std::optional<Duration> stall = stall_detector_.on_activity(now.mono)) {
                  asio::post(loop_, [this, stall] { emit(event::NodeStall{stall->count()}); });
                }
                return now;
              },
          .write = [this](Write write) { write_log(std::move(write)); },
          .write_state = [this](StateWrite write) { state_thread_.submit(std::move(write)); },
          .send = [this](Message message) { peers_.send(std::move(message)); },
          .answer = [this](const Answer& answer) { requests_.close(answer); },
          .tell =
              [this](std::vector<Event> events) {
                operator_log_.take(events);
                if (options_.core.trace > Trace::news) {
                  events_.offer(std::move(events));
                }
              },
          .flush_soon =
              [this] {
                asio::post(loop_, [this] {
                  replica_loop_.flush();
                  refresh_members();
                });
              },
          .tick_at =
              [this](Instant due) {
                stall_detector_.on_tick_scheduled(due);
                replica_alarm_.set(due);
              },
          .look =
              [this] {
                auth_.refresh();
                refresh_leader_contact();
              }};
}

PeerCallbacks RunningNode::peer_callbacks() {
  return {.on_message = [this](Received message) { replica_loop_.take(std::move(message)); },
          .on_link = [this](const NodeId& peer,
                            PeerLinkState link,
                            const std::string& reason) { on_link(peer, link, reason); },
          .on_drop =
              [this](const Message& message, const std::string& reason) {
                statistics_.on_message_dropped(reason);
                if (options_.core.trace == Trace::full) {
                  emit(event::MessageDrop{
                      .from = message.from, .id = message.id, .to = message.to, .why = reason});
                }
              },
          .on_fault =
              [this](EventBody body) {
                if (const auto* begin = std::get_if<event::FaultBegin>(&body)) {
                  log_warning("fault injected", {{"kind", begin->kind}, {"id", begin->id}});
                } else if (const auto* end = std::get_if<event::FaultEnd>(&body)) {
                  log_warning("fault ended", {{"kind", end->kind}, {"id", end->id}});
                }
                emit(std::move(body));
              },
          .on_meet = [this](Introduction peer) { replica_loop_.take(std::move(peer)); },
          .last_start_of =
              [this](const NodeId& peer, DirectoryId directory) {
                return replica_.last_start_of(peer, directory);
              },
          .on_foreign_call = [this](const ForeignCall& call) { bootstrap_.on_foreign_call(call); },
          .on_superseded =
              [this](const std::string& reason) {
                if (!shutdown_.in_progress()) {
                  log_error("exiting because another process has replaced this member",
                            {{"error", reason}});
                  shutdown_.stop(node_exit_refused);
                }
              },
          .on_refused_handshake =
              [this](const auto& from, const auto& reason) {
                auth_.audit_rejected_peer(from, reason);
              }};
}

SubmitRequest RunningNode::internal_submit() {
  return [this](Request request, Instant deadline, OpenRequests::Done done) {
    submit(std::move(request), deadline, {}, std::move(done));
  };
}

void RunningNode::write_log(Write&& write) {
  statistics_.on_log_write_started(instant_now());
  disk_thread_.submit(std::move(write), [this](Duration took) {
    asio::post(loop_, [this, took] {
      statistics_.on_log_write_finished(took);
      operator_log_.take_write(took);
      replica_loop_.written(took);
      refresh_members();
    });
  });
}

void RunningNode::on_link(const NodeId& peer, PeerLinkState link, const std::string& reason) {
  operator_log_.take_link(peer, link, reason, instant_now());
  switch (link) {
    case PeerLinkState::up:
    case PeerLinkState::down:
      replica_loop_.take(PeerLink{.peer = peer, .up = link == PeerLinkState::up});
      return;
    case PeerLinkState::refused:
      log_lasting_warning("peer connection rejected", {{"peer", peer.text}, {"error", reason}});
      [[fallthrough]];
    case PeerLinkState::unreachable:
      emit(event::PeerConnection{
          .peer = peer, .state = std::string(name_of(link)), .error = reason});
      return;
  }
}

// Runs the periodic work of all components, once a second until the node shuts down.
void RunningNode::on_tick() {
  emit(statistics_.sample());
  const Instant now = instant_now();
  const StatusReport status = replica_.status(now);
  liveness_.last_tick = now;
  member_.check_removal(status);
  bootstrap_.on_tick(status);
  member_.check_address(status);
  auth_.on_tick(status);
  service_.look(status);
  operator_log_.look(statistics_.health(status, now), now);
  heap_.tend();
  tick_timer_.expires_after(NodeStatistics::interval);
  tick_timer_.async_wait([this](error_code error) {
    if (!error && !shutdown_.in_progress()) {
      on_tick();
    }
  });
}

void RunningNode::on_signal() {
  signals_.async_wait([](error_code error, int) {
    if (!error) {
      std::_Exit(130);  // A second signal ends the process immediately.
    }
  });
  log_info("shutting down");
  member_.cancel_join();
  shutdown_.stop_gracefully();
}

void RunningNode::refresh_members() {
  if (member_.refresh()) {
    bootstrap_.on_members_changed(member_.contacts().members.size());
  }
}

void RunningNode::refresh_leader_contact() {
  const LeaderContact contact = replica_.leader_contact();
  if (contact == liveness_.leader_contact) {
    return;
  }
  liveness_.leader_contact = contact;
  if (contact == LeaderContact::lost) {
    front_.end_leader_bound_streams();
  }
}

}  // namespace graftd
