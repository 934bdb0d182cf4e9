#include "cmd/node/running_node.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/monitoring/run_history.hpp"
#include "cmd/node/node.hpp"
#include "cmd/node/options/addresses.hpp"
#include "cmd/node/storage/backup_file.hpp"
#include "cmd/node/storage/injected_damage.hpp"
#include "core/text/byte_size.hpp"
#include "net/rest/chaos.hpp"
#include "net/service/lease_ids.hpp"
#include "store/file.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <utility>

namespace graftd::node {

namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// The time between the starts of two scrubs after damage.
constexpr Duration probation_scrub_period = std::chrono::seconds(30);

Options for_running_replica(Options options) {
  options.replica.seed = cli::random_number();
  options.replica.state_check_interval = std::chrono::milliseconds(500);
  return options;
}

raft::Identity with_advertised_addresses(raft::Identity identity,
                                         const Options& options,
                                         const formation::Formation& formation) {
  identity.raft_address = formation.peer_address();
  identity.http_address = to_string(options.http_advertised);
  return identity;
}

// Scales the thresholds of the operator log with the election timeout.
nodelog::OperatorLog::Thresholds make_log_thresholds(const Options& options) {
  nodelog::OperatorLog::Thresholds thresholds;
  const Duration election_timeout = options.replica.election_timeout;
  thresholds.peer_silent = std::max(thresholds.peer_silent, 2 * election_timeout);
  thresholds.leader_contact = std::max(thresholds.leader_contact, 2 * election_timeout);
  thresholds.leaderless = std::max(thresholds.leaderless, 3 * election_timeout);
  thresholds.slow_write = std::max(thresholds.slow_write, election_timeout / 2);
  return thresholds;
}

// An unmounted disk leaves an empty directory, so `mode` shows whether the node found its data.
void log_node_start(const Options& options,
                    const raft::Identity& identity,
                    const std::string& mode) {
  const char* hint =
      options.loopback_only
          ? "listening on loopback only; use -certs or -insecure to accept remote connections"
          : "";
  logging::log_info("started graftd",
                    {{"version", GRAFTD_VERSION},
                     {"mode", mode},
                     {"data_dir", options.data_directory},
                     {"cluster", identity.cluster.text},
                     {"incarnation", std::to_string(identity.incarnation.value)},
                     {"client_address", format_listen_addresses(options.http_listen)},
                     {"peer_address", identity.raft_address},
                     {"tls", options.client_uses_tls() ? "true" : "false"},
                     {"quota", format_bytes(options.configured_quota_bytes())},
                     {"memory_quota", format_bytes(options.quota_bytes)},
                     {"hint", hint}});
}

// `known_members` also has the members that an uncommitted entry removes, as after
// -force-new-cluster, so the replica's configuration is preferred.
const Configuration& current_members(const replica::Replica& replica,
                                     const Configuration& known_members) {
  return replica.configuration().members.empty() ? known_members : replica.configuration();
}

// A log entry can hold the key of a request four times: a delete that returns the previous value
// has two ranges, each with two ends.
peers::Limits make_peer_limits(const replica::Options& options) {
  peers::Limits limits;
  limits.message_bytes_max =
      std::max<std::size_t>(limits.message_bytes_max, 5 * options.request_bytes_max);
  limits.queue_bytes_max = std::max(limits.queue_bytes_max, 2 * limits.message_bytes_max);
  return limits;
}

bool is_record_damaged(const store::DataDirectory& directory) {
  try {
    if (!store::reread_from_device(directory, record_file)) {
      return true;
    }
    const auto bytes = directory.read(record_file, SIZE_MAX);
    return bytes && !formation::decode_record(*bytes);
  } catch (const store::StoreError&) {
    return false;  // A lack of descriptors, for example, is no damage.
  }
}

}  // namespace

RunningNode::RunningNode(const Options& options,
                         OpenedStore opened,
                         StoredFormation& formation,
                         asio::io_context& loop,
                         ClientServer& client_server,
                         InFlightRequests& requests,
                         Liveness& liveness,
                         nodelog::SystemdNotifier& systemd)
    : loop_(loop),
      client_server_(client_server),
      requests_(requests),
      liveness_(liveness),
      systemd_(systemd),
      directory_(formation.directory()),
      options_(for_running_replica(options)),
      identity_(
          with_advertised_addresses(opened.stores.log.identity(), options_, formation.machine())),
      events_(
          make_event_stream_options(options_),
          [cluster_id = identity_.cluster.text, &liveness](const event::Event& event,
                                                           std::string& out) {
            const std::size_t begin = out.size();
            append_event_with_report(event, cluster_id, out);
            liveness.recent_events.add(event, std::string_view(out).substr(begin));
          },
          [this](const event::TraceGap& gap) { asio::post(loop_, [this, gap] { emit(gap); }); }),
      peers_(loop,
             options_.http_threads > 0,
             identity_,
             opened.recovered.peer_incarnations,
             make_peer_limits(options_.replica),
             peer_callbacks(),
             options_.peer_certificates),
      logged_auth_(last_logged_auth(opened.recovered)),
      replica_(identity_, options_.replica, std::move(opened.recovered), net::timestamps_now()),
      operator_log_(identity_.node, make_log_thresholds(options_), logging::log_at),
      stats_({options_,
              replica_,
              peers_,
              client_server,
              requests,
              events_,
              pauses_,
              value_file_bytes_}),
      auth_(client_server.auth_service(), replica_, options_),
      replica_loop_(replica_, replica_callbacks()),
      shutdown_({loop, client_server, replica_loop_, peers_, events_, operator_log_, systemd_},
                internal_submit(),
                options_.replica.election_timeout),
      value_readers_(
          [this](const replica::ValuesLoaded& loaded) {
            asio::post(loop_, [this, loaded] { replica_loop_.step(loaded); });
          },
          damage_callback()),
      snapshot_writer_(
          std::move(opened.stores.state),
          value_file_bytes_,
          [this](replica::SnapshotWritten written) {
            asio::post(loop_, [this, written] {
              replica_loop_.step(written);
              refresh_members();
            });
          },
          damage_callback()),
      log_disk_(std::move(opened.stores.log), options_, snapshot_writer_, log_disk_callbacks()),
      member_(loop,
              options_,
              identity_,
              replica_,
              peers_,
              client_server.auth_service(),
              shutdown_,
              internal_submit(),
              formation),
      health_(loop,
              {options_,
               identity_,
               replica_,
               peers_,
               client_server,
               requests,
               stats_,
               pauses_,
               log_disk_,
               member_,
               shutdown_,
               [this] { return read_clock(); }},
              {liveness.report, events_, [this](replica::Input input) {
                 replica_loop_.step(std::move(input));
               }}) {
  start(opened);
}

void RunningNode::start(OpenedStore& opened) {
  if (options_.chaos) {
    client_faults_.emplace(loop_, identity_.node, liveness_.fault_gate, client_fault_callbacks());
  }
  peers_.call([this](peers::Network& network) { network.listen(options_.raft_listen); });
  std::optional<kv::AuthRecord> known_auth;
  if (opened.stores.knows_users) {
    known_auth = std::exchange(logged_auth_, {});
  }
  auth_.start(known_auth);
  member_.connect(std::move(opened.known_members));
  member_.publish(*liveness_.member);
  publish_service();
  operator_log_.start(current_members(replica_, member_.known_members()),
                      replica_.configuration_index(),
                      net::instant_now());
  record_start(options_.member_directory() + "/runs");
  emit(make_start_event(options_, opened.has_converted));
  on_tick();
  signals_.add(SIGINT);
  signals_.add(SIGTERM);
  signals_.async_wait([this](error_code error, int signal) {
    if (!error) {
      on_signal(signal);
    }
  });
  member_.announce_address();
  systemd_.notify_ready();
  log_node_start(options_, identity_, opened.mode);
}

void RunningNode::start_request(kv::Request&& request,
                                Instant deadline,
                                auth::RequestOrigin&& origin,
                                service::ResponseSink&& done) {
  if (client_faults_ && origin.uses_etcd_api) {
    client_faults_->start_request(std::move(request), deadline, std::move(origin), std::move(done));
  } else {
    pass_to_replica(std::move(request), deadline, std::move(origin), std::move(done));
  }
}

void RunningNode::pass_to_replica(kv::Request&& request,
                                  Instant deadline,
                                  auth::RequestOrigin&& origin,
                                  service::ResponseSink&& done) {
  if (std::holds_alternative<kv::StatusRequest>(request)) {
    health_.flush();
  }
  service::assign_random_lease_id(request);
  const RequestKind kind = classify_request(request);
  std::function<bool(Instant)> is_awaited = service::make_is_awaited(origin);
  event::Client client;
  if (options_.replica.trace == event::TraceLevel::full && origin.client && origin.account) {
    client = {origin.client->describe_at(origin.account->remote()), origin.uses_etcd_api};
  }
  replica_loop_.step(replica::ClientRequest{requests_.next_id(),
                                            std::move(request),
                                            deadline,
                                            std::move(origin.op_id),
                                            std::move(origin.guard),
                                            std::move(origin.author),
                                            std::move(is_awaited),
                                            std::move(client)});
  // The response is not sent before the next flush. The replica has just read the clock, so
  // last_activity() is the current time.
  const Instant received_at =
      origin.received_at != Instant{} ? origin.received_at : stall_detector_.last_activity();
  requests_.add(kind, received_at, std::move(done));
}

http::Response RunningNode::chaos(const http::Request& request) {
  if (request.method == "POST" && request.path == "/chaos/damage") {
    return inject_damage(request.body);
  }
  // This thread waits for the call, so the network's thread may change the faults toward clients.
  http::Response response = peers_.call([&](peers::Network& network) {
    return rest::handle_chaos(
        request, network.faults(), client_faults_->faults(), net::instant_now());
  });
  client_faults_->advance();
  return response;
}

ClientFaultInjector::Callbacks RunningNode::client_fault_callbacks() {
  return {.start_request = std::bind_front(&RunningNode::pass_to_replica, this),
          .store = [this]() -> const kv::StateMachine& { return replica_.store(); },
          // The injector also reports while the replica delivers its responses.
          .emit =
              [this](event::Body body) {
                asio::post(loop_, [this, body = std::move(body)] { on_fault_event(body); });
              }};
}

void RunningNode::on_fault_event(event::Body body) {
  if (const auto* begin = std::get_if<event::FaultBegin>(&body)) {
    logging::log_at(
        logging::Level::warn,
        logging::explained("fault injected", {{"kind", begin->kind}, {"id", begin->id}}));
    health_.report_change_soon();
  } else if (const auto* end = std::get_if<event::FaultEnd>(&body)) {
    logging::log_at(logging::Level::warn,
                    logging::explained("fault ended", {{"kind", end->kind}, {"id", end->id}}));
    health_.report_change_soon();
  }
  emit(std::move(body));
}

LogDisk::Callbacks RunningNode::log_disk_callbacks() {
  const auto on_space_change = [this](const replica::DiskSpaceChange& change, bool is_displaced) {
    asio::post(loop_, [this, change, is_displaced] {
      if (!is_displaced) {
        operator_log_.on_disk_space_change(change, net::instant_now());
      }
      health_.on_disk_space_change();
      replica_loop_.step(change);
    });
  };
  const auto on_damage = [this](const std::string& description) {
    asio::post(loop_, [this, description] { replica_loop_.on_log_damaged(description); });
  };
  return {on_space_change, on_damage};
}

replica::Callbacks RunningNode::replica_callbacks() {
  return {
      .now = [this] { return read_clock(); },
      .write_log = [this](raft::LogWrite write) { write_log(std::move(write)); },
      .write_snapshot =
          [this](kv::SnapshotWrite write) { snapshot_writer_.submit(std::move(write)); },
      .send = [this](raft::Message message) { peers_.send(std::move(message)); },
      .respond =
          [this](replica::ClientResponse&& response) { requests_.complete(std::move(response)); },
      .emit =
          [this](std::vector<event::Event> events) {
            operator_log_.on_events(events);
            health_.on_events(events);
            events_.push(std::move(events));
          },
      .schedule_flush =
          [this] {
            asio::post(loop_, [this] {
              replica_loop_.flush();
              refresh_members();
            });
          },
      .schedule_tick =
          [this](Instant due) {
            stall_detector_.on_tick_scheduled(due);
            replica_timer_.set(due);
          },
      .on_applied =
          [this] {
            peers_.flush();
            auth_.refresh();
            publish_service();
            if (client_faults_) {
              client_faults_->on_applied();
            }
          },
      .load_values = [this](const kv::SharedValueLoad& load) { value_readers_.submit(load); },
      .write_backup =
          [this](std::shared_ptr<const kv::Snapshot> outvoted) {
            snapshot_writer_.submit_other([this, outvoted = std::move(outvoted)] {
              keep_outvoted_state(options_, identity_.cluster, *outvoted);
            });
          },
      .reload = [this] { asio::post(loop_, [this] { shutdown_.stop_for_restart("reload"); }); }};
}

peers::Callbacks RunningNode::peer_callbacks() {
  return {.on_message =
              [this](raft::ReceivedMessage message) {
                health_.reporter().on_message(message.message);
                replica_loop_.step(std::move(message));
              },
          .on_arriving =
              [this](const NodeId& peer) { replica_loop_.step(raft::MessageArriving{peer}); },
          .on_link = [this](const NodeId& peer,
                            peers::LinkState link,
                            DialError error,
                            const std::string& reason) { on_link(peer, link, error, reason); },
          .on_drop =
              [this](const raft::Message& message, peers::DropReason drop) {
                const std::string reason(peers::name_of(drop));
                stats_.on_message_dropped(reason);
                if (options_.replica.trace == event::TraceLevel::full &&
                    raft::is_traced(message.body)) {
                  emit(event::MessageDrop{
                      .from = message.from, .id = message.id, .to = message.to, .reason = reason});
                }
              },
          .on_fault = [this](event::Body body) { on_fault_event(std::move(body)); },
          .on_handshake = [this](raft::PeerHandshake peer) { replica_loop_.step(std::move(peer)); },
          .on_unknown_dialer = [this](const auto& address,
                                      const auto& cluster) { member_.on_dialed(address, cluster); },
          .on_superseded =
              [this](const std::string& reason) {
                if (!shutdown_.in_progress()) {
                  logging::log_error("exiting because another process has replaced this member",
                                     {{"error", reason}});
                  shutdown_.stop(exit_rejected);
                }
              },
          .on_auth_failure = [this](const auto& from,
                                    const auto& reason) { on_rejected_peer(from, reason); },
          .on_query = [this](const auto& query,
                             const auto& respond) { member_.on_query(query, respond); }};
}

SubmitFunction RunningNode::internal_submit() {
  return [this](kv::Request request, Instant deadline, auth::ResponseCallback done) {
    start_request(std::move(request), deadline, {}, std::move(done));
  };
}

void RunningNode::write_log(raft::LogWrite&& write) {
  if (write.peer_incarnations) {
    peers_.set_peer_incarnations(*write.peer_incarnations);
  }
  const Instant now = net::instant_now();
  stats_.on_log_write_started(now);
  health_.reporter().on_log_write_started(now);
  log_disk_.reserve_for_deletes(replica_.store().quota().delete_bytes());
  log_disk_.write(std::move(write), [this](Duration elapsed) {
    asio::post(loop_, [this, elapsed] {
      stats_.on_log_write_finished(elapsed);
      health_.reporter().on_log_write_finished(elapsed, read_clock().mono);
      operator_log_.on_log_written(elapsed);
      replica_loop_.on_log_written(elapsed);
      refresh_members();
    });
  });
}

void RunningNode::on_link(const NodeId& peer,
                          peers::LinkState link,
                          DialError error,
                          const std::string& reason) {
  operator_log_.on_link_change(peer, link, reason, net::instant_now());
  if (replica_.configuration().contains(peer)) {
    health_.report_change_soon();
  }
  if (options_.policy.etcd_log_lines && link == peers::LinkState::up && !has_logged_link_) {
    has_logged_link_ = true;
    logging::log_unfiltered("established TCP streaming connection with remote peer",
                            {{"peer", peer.text}});
  }
  switch (link) {
    case peers::LinkState::up:
    case peers::LinkState::down:
      replica_loop_.step(raft::PeerLinkChange{.peer = peer, .up = link == peers::LinkState::up});
      return;
    case peers::LinkState::rejected:
      logging::log_persistent_warning("peer connection rejected",
                                      {{"peer", peer.text}, {"error", reason}});
      member_.on_link_rejected();
      [[fallthrough]];
    case peers::LinkState::unreachable:
      emit(event::PeerConnection{.peer = peer,
                                 .state = std::string(peers::name_of(link)),
                                 .error = reason,
                                 .error_code = error});
      return;
  }
}

void RunningNode::on_rejected_peer(const std::string& remote, const std::string& reason) {
  auth_.audit_rejected_peer(remote, reason);
  const auto client =
      std::make_shared<net::ClientName>("", remote.substr(0, remote.rfind(':')), "");
  client_server_.activity().add_error({.client = client, .method = "a connection to the peer port"},
                                      {"peer_handshake", reason});
}

// Returns the current time, and reports a pause of the process if one has just ended.
Timestamps RunningNode::read_clock() {
  const Timestamps now = net::timestamps_now();
  if (const std::optional<Duration> stall = stall_detector_.on_activity(now.mono)) {
    health_.reporter().on_pause(*stall, now.mono);
    asio::post(loop_, [this, stall] { emit(event::NodeStall{stall->count()}); });
  }
  return now;
}

// Runs the periodic work of all components, once a second until the node shuts down.
void RunningNode::on_tick() {
  const Timestamps time = read_clock();
  const Instant now = time.mono;
  const kv::StatusResponse status = replica_.status(now);
  const bool is_new_term = ticked_term_ != status.term;
  ticked_term_ = status.term;
  client_server_.on_tick(now, is_new_term || !status.leader || status.is_recovering());
  health_.on_tick(status, time);
  liveness_.last_tick = now;
  member_.on_tick(status);
  auth_.on_tick();
  systemd_.on_tick(status);
  operator_log_.on_tick(stats_.status_sample(status, now), now);
  heap_.on_tick(status.revisions);
  log_disk_.reserve_for_deletes(status.delete_bytes);
  scrubber_.set_store_bytes(status.quota.used_bytes());
  if (status.integrity.is_on_probation) {
    scrubber_.hurry(probation_scrub_period);
  }
  if (value_file_bytes_.deleted > 0) {
    snapshot_writer_.request_maintenance();
  }
  peers_.call(&peers::Network::probe_members);
  tick_timer_.expires_after(StatsCollector::interval);
  tick_timer_.async_wait([this](error_code error) {
    if (!error && !shutdown_.in_progress()) {
      on_tick();
    }
  });
}

DamageCallback RunningNode::damage_callback() {
  return [this](const replica::DamageFound& damage) {
    asio::post(loop_, [this, damage] { replica_loop_.step(damage); });
  };
}

std::vector<Scrubber::Step> RunningNode::scrub_steps() {
  const auto memory = [this](std::uint64_t bytes, const Scrubber::Done& done) {
    done(bytes > 0 && replica_.scrub(bytes));
  };
  const auto log = [this](std::uint64_t bytes, const Scrubber::Done& done) {
    log_disk_.scrub(bytes, [this, done](const store::log::LogStore::ScrubResult& result) {
      if (!result.damage.empty()) {
        asio::post(loop_, [this, result] { on_log_damage(result); });
      } else if (result.is_complete && is_record_damaged(directory_)) {
        asio::post(loop_, [this] {
          member_.repair_record([this] {
            on_log_damage({true, directory_.path_of(record_file) + " is damaged", true});
          });
        });
      }
      done(result.is_complete);
    });
  };
  return {memory, log, std::bind_front(&SnapshotWriterThread::scrub, &snapshot_writer_)};
}

// A new segment is in its WAL and its database at once. Without room, it would block all writes.
void RunningNode::on_log_damage(const store::log::LogStore::ScrubResult& result) {
  scrubber_.hurry(probation_scrub_period);  // The damage has ended the pass, and may remain.
  if (result.is_repaired || log_disk_.free_bytes() > 4 * status().log_bytes + (1 << 20)) {
    return replica_loop_.step(
        replica::DamageFound{integrity::Fault::log_file, result.damage, result.is_repaired});
  }
  logging::log_persistent_warning(
      "log is damaged, and the disk has no room to write it again",
      {{"error", result.damage}, {"hint", "free some space before this member restarts"}});
}

http::Response RunningNode::inject_damage(const std::string& key) {
  const std::optional<DamagedMedium> medium = damage_value(replica_.store(), key);
  if (!medium) {
    return http::json_error(400, "bad_request", "this node has no such key, or its value is empty");
  }
  logging::log_at(logging::Level::warn, logging::explained("fault injected", {{"kind", "damage"}}));
  scrubber_.hurry(Duration::zero());
  return http::json_response(
      200, medium == DamagedMedium::disk ? R"({"damaged":"disk"})" : R"({"damaged":"memory"})");
}

void RunningNode::on_signal(int signal) {
  record_signal(signal);
  signals_.async_wait([](error_code error, int) {
    if (!error) {
      std::_Exit(130);  // A second signal ends the process immediately.
    }
  });
  logging::log_info("shutting down");
  shutdown_.stop_gracefully();
}

void RunningNode::refresh_members() {
  if (member_.refresh()) {
    member_.publish(*liveness_.member);
  }
}

void RunningNode::publish_service() {
  const Service service = replica_.service();
  // A member that is about to exit must not become ready, or a rollout would stop the next one.
  if (service == liveness_.member->service || member_.find_memory_shortage()) {
    return;
  }
  refresh_members();  // The calls that have waited need the member's ID.
  client_server_.publish(service);
  health_.report_change_soon();
  if (options_.policy.etcd_log_lines && !has_logged_ready_ && service.is_serving()) {
    has_logged_ready_ = true;
    logging::log_unfiltered("ready to serve client requests");
  }
}

}  // namespace graftd::node
