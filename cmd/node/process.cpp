#include "cmd/node/process.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/addresses.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/node.hpp"
#include "cmd/node/process_state.hpp"
#include "core/event/json_line.hpp"
#include "net/api/chaos.hpp"

#include <boost/asio/post.hpp>

#include <chrono>
#include <csignal>
#include <thread>
#include <utility>

namespace graftd {

namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// With slow timers nobody is missed as soon.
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

Instant instant_now() {
  return Instant(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

// `contacts` also has the members that an uncommitted entry removes, as after -force-new-cluster,
// so the replica's configuration is preferred.
const Configuration& known_members(const Replica& replica, const Configuration& contacts) {
  return replica.configuration().members.empty() ? contacts : replica.configuration();
}

}  // namespace

Moment moment_now() {
  using std::chrono::duration_cast, std::chrono::system_clock;
  return {instant_now(),
          WallInstant(duration_cast<Duration>(system_clock::now().time_since_epoch()))};
}

NodeProcess::State::State(const NodeOptions& wanted)
    : options(wanted), front(loop, wanted, http_outlets()) {}

NodeProcess::State::~State() {
  stop_joining = true;
  if (joiner.joinable()) {
    joiner.join();
  }
  disk.reset();  // before the loop they report to
  state_thread.reset();
}

void NodeProcess::State::start(OpenedStore opened) {
  store.emplace(std::move(opened.stores.log));
  identity = store->identity();
  identity.raft_address = to_string(options.raft_advertised);
  identity.http_address = to_string(options.http_advertised);
  options.core.seed = random_number();
  note_founding(opened);
  events.emplace(
      stream_options_of(options),
      [run = identity.cluster.text](const Event& event, std::string& out) {
        append_event_line(event, run, out);
      },
      [this](const event::TraceGap& gap) {
        asio::post(loop, [this, gap] { replica_loop->take(Report{gap}); });
      });
  peers.emplace(loop, identity, PeerLimits{}, peer_callbacks(), options.certificates);
  peers->listen(options.raft_listen.host, options.raft_listen.port);
  const auto on_space = [this](const SpaceLeft& left) {
    asio::post(loop, [this, left] {
      news->take_space(left, moment_now().mono);
      replica_loop->take(left);
    });
  };
  disk.emplace(DiskThread::Work{
      .write = [this](const Write& write) { return store->write_if_space(write); },
      .look = watch_space(options.data_directory, options.core.disk_reserve, on_space),
      .tidy = [this] { store->tidy(); }});
  state_thread.emplace(std::move(opened.stores.state), [this](StateWritten written) {
    asio::post(loop, [this, written] {
      replica_loop->take(written);
      follow_configuration();
    });
  });
  replica.emplace(identity, options.core, std::move(opened.recovered), moment_now());
  follow_roster();
  news.emplace(identity.node, patience_of(options), log_at);
  replica_loop.emplace(*replica, replica_outlets());
  followed = std::move(opened.contacts);
  peers->set_configuration(followed);
  peers->learn_addresses(followed);
  removal_watch.emplace(loop, identity, [this](const std::string& sentence) {
    log_error("this node was removed from the cluster", {{"detail", sentence}});
    end(0);
  });
  removal_watch->follow(replica->contacts());
  follow_configuration();
  news->begin(known_members(*replica, followed), replica->configuration_index(), moment_now().mono);
  replica_loop->take(Report{start_event(options)});
  report_statistics();
  signals.add(SIGINT);
  signals.add(SIGTERM);
  signals.async_wait([this](error_code error, int) {
    if (!error) {
      on_signal();
    }
  });
  options.join = std::move(opened.join);
  // Nobody else can tell a cluster of one, and nobody may be there yet to answer -join or -peers.
  if (options.join.empty() || replica->configuration().members.size() == 1) {
    announce_own_address();
  }
  if (!options.join.empty()) {
    join_in_background(opened.must_join);
  }
  service.tell_ready();
  const bool is_new = identity.starts.size() <= 1;
  log_node_start(options, identity, start_mode(is_new && founded, is_new && opened.must_join));
}

NodeHttpOutlets NodeProcess::State::http_outlets() {
  const auto say_why = [] {
    return json_error(
        503, "unavailable", refusal_while_opening().message, {.leader = {}, .retryable = true});
  };
  NodeHttpOutlets out{
      .now = instant_now,
      .turned = [this] { return opening ? moment_now().mono : turned.load(); },
      .ask =
          [this](Request request, Instant deadline, AskedBy by, OpenRequests::Done done) {
            ask(std::move(request), deadline, std::move(by), std::move(done));
          },
      .order = {},
      .measure =
          [this, say_why](const HttpRespond& respond) { respond(opening ? say_why() : metrics()); },
      .audit = [this](const Audit& it) { audit(it); },
      .leader_contact = [this] { return leader_contact.load(); }};
  if (options.chaos) {
    out.order = [this, say_why](const HttpRequest& request, const HttpRespond& respond) {
      respond(opening ? say_why() : handle_chaos(request, peers->faults(), moment_now().mono));
    };
  }
  return out;
}

ReplicaOutlets NodeProcess::State::replica_outlets() {
  return {.now =
              [this] {
                const Moment now = moment_now();
                note_stall(now.mono);
                latest = now.mono;
                return now;
              },
          .write =
              [this](Write write) {
                writing_since = moment_now().mono;
                disk->submit(std::move(write), [this](Duration took) {
                  asio::post(loop, [this, took] {
                    sync_us_max = std::max(sync_us_max, took.count());
                    writing_since.reset();
                    news->take_write(took);
                    syncs.add(took);
                    replica_loop->written(took);
                    follow_configuration();
                  });
                });
              },
          .write_state = [this](StateWrite write) { state_thread->submit(std::move(write)); },
          .send = [this](Message message) { peers->send(std::move(message)); },
          .answer = [this](const Answer& answer) { requests.close(answer); },
          .tell =
              [this](std::vector<Event> told) {
                news->take(told);
                if (options.core.trace > Trace::news) {
                  events->offer(std::move(told));
                }
              },
          .flush_soon =
              [this] {
                asio::post(loop, [this] {
                  replica_loop->flush();
                  follow_configuration();
                });
              },
          .tick_at = [this](Instant at) { tick_at(at); },
          .look =
              [this] {
                follow_roster();
                follow_leader();
              }};
}

PeerCallbacks NodeProcess::State::peer_callbacks() {
  return {
      .on_message = [this](Received it) { replica_loop->take(std::move(it)); },
      .on_link = [this](const NodeId& peer,
                        PeerLinkState link,
                        const std::string& why) { on_link(peer, link, why); },
      .on_drop =
          [this](const Message& message, const std::string& why) {
            ++dropped_messages[why];
            if (options.core.trace != Trace::full) {
              return;
            }
            replica_loop->take(Report{event::MessageDrop{
                .from = message.from, .id = message.id, .to = message.to, .why = why}});
          },
      .on_fault =
          [this](EventBody body) {
            if (const auto* begin = std::get_if<event::FaultBegin>(&body)) {
              log_warning("fault injected", {{"kind", begin->kind}, {"id", begin->id}});
            } else if (const auto* end = std::get_if<event::FaultEnd>(&body)) {
              log_warning("fault ended", {{"kind", end->kind}, {"id", end->id}});
            }
            replica_loop->take(Report{std::move(body)});
          },
      .on_meet = [this](Introduction peer) { replica_loop->take(std::move(peer)); },
      .last_start_of =
          [this](const NodeId& peer, DirectoryId directory) {
            return replica->last_start_of(peer, directory);
          },
      .on_foreign_call = [this](const ForeignCall& call) { on_foreign_call(call); },
      .on_superseded =
          [this](const std::string& why) {
            if (!ending) {
              log_error("exiting because another process has replaced this member",
                        {{"error", why}});
              end(node_exit_refused);
            }
          },
      .on_refused_handshake = [this](const auto& from, const auto& why) { audit_peer(from, why); }};
}

void NodeProcess::State::on_link(const NodeId& peer, PeerLinkState link, const std::string& why) {
  news->take_link(peer, link, why, moment_now().mono);
  switch (link) {
    case PeerLinkState::up:
    case PeerLinkState::down:
      replica_loop->take(PeerLink{.peer = peer, .up = link == PeerLinkState::up});
      return;
    case PeerLinkState::refused:
      log_lasting_warning("peer connection rejected", {{"peer", peer.text}, {"error", why}});
      [[fallthrough]];
    case PeerLinkState::unreachable:
      replica_loop->take(Report{
          event::PeerConnection{.peer = peer, .state = std::string(name_of(link)), .error = why}});
      return;
  }
}

void NodeProcess::State::ask(Request request,
                             Instant deadline,
                             AskedBy by,
                             OpenRequests::Done done) {
  if (opening) {
    return done({{}, refusal_while_opening(), {}, {}, {}});
  }
  if ((founded && !took_writes) || gathering || way_back) {
    const bool asks_for_status = std::holds_alternative<StatusRequest>(request);
    const Request read = GetRequest{};
    const auto refusal = refusal_of_founder(asks_for_status ? read : request);
    if (refusal) {
      StatusReport status = replica->status(moment_now().mono);
      Answer answer{{},
                    *refusal,
                    status.term,
                    status.applied,
                    status.leader,
                    status.revisions,
                    digest_of(status.cluster.text)};
      if (asks_for_status) {
        status.refuses = refusal->message;
        answer.outcome = std::move(status);
      }
      return done(answer);
    }
  }
  const RequestKind kind = kind_of(request);
  replica_loop->take(ClientRequest{
      requests.next(), std::move(request), deadline, std::move(by.trace), std::move(by.guard)});
  const bool is_known = by.began != Instant{};
  requests.open(kind,
                is_known ? by.began : latest,
                std::move(done));  // answers leave later, at the next flush
}

void NodeProcess::State::follow_leader() {
  const LeaderContact contact = replica->leader_contact();
  if (contact == leader_contact) {
    return;
  }
  leader_contact = contact;
  if (contact == LeaderContact::lost) {
    front.end_leader_bound_streams();
  }
}

void NodeProcess::State::tick_at(Instant at) {
  tick_due = at;
  tick_alarm.set(at);
}

// A server without a configuration keeps the contacts it was told of when it joined.
void NodeProcess::State::follow_configuration() {
  if (replica->configuration_is_committed() && replica->configuration() == followed) {
    return;  // as nearly always, and nothing was copied
  }
  Configuration now = replica->contacts();
  if (!now.members.empty() && now != followed) {
    followed = std::move(now);
    founded = founded && followed.members.size() == 1;
    peers->set_configuration(followed);
    removal_watch->follow(followed);
  }
}

// Blocks, so it has a thread of its own; what it comes to is decided on the loop.
void NodeProcess::State::join_in_background(bool must_join) {
  joiner = std::thread([this, must_join, members = followed] {
    auto result = ask_to_join(
        options,
        identity,
        !must_join,
        [this](const Configuration& one) {
          asio::post(loop, [this, one] { peers->learn_addresses(one); });
        },
        stop_joining);
    if (const auto* joined = std::get_if<Joined>(&result)) {
      warn_of_addresses_that_lead_here(members, identity.node, joined->through);
    }
    asio::post(loop, [this, must_join, result = std::move(result)] {
      if (const auto* joined = std::get_if<Joined>(&result)) {
        if (must_join) {
          log_info("joined cluster",
                   {{"cluster", identity.cluster.text}, {"via", to_string(joined->through)}});
        }
        return;
      }
      const auto& failure = std::get<JoinFailure>(result);
      if (ending) {
        return;
      }
      if (must_join || failure.refused) {
        log_error("cannot join cluster", {{"error", failure.sentence}});
        never_joined = must_join && failure.refused;
        end(failure.refused ? node_exit_refused : 3);
        return;
      }
      if (!failure.elsewhere) {  // that has been told
        log_warning("cannot join cluster; continuing with the stored membership",
                    {{"error", failure.sentence}});
      }
      announce_own_address();
    });
  });
}

NodeProcess::NodeProcess(const NodeOptions& options) : state_(std::make_unique<State>(options)) {}

NodeProcess::~NodeProcess() = default;

RunEnd NodeProcess::run(const std::function<OpenedStore()>& open) {
  state_->start(state_->answer_while(open));
  state_->loop.run();
  return {state_->exit_code,
          state_->never_joined,
          state_->way_back ? state_->way_back->endpoints : std::vector<HostPort>(),
          state_->way_back && state_->way_back->cluster == state_->identity.cluster};
}

}  // namespace graftd
