// How a node begins and ends: it says what it waits for until it has its place in a cluster, and
// hands leadership over, answers what it was asked and tells its last events before it goes.
#include "cmd/logging/log.hpp"
#include "cmd/node/process_state.hpp"

#include <boost/asio/executor_work_guard.hpp>

#include <chrono>
#include <cstdlib>
#include <thread>
#include <utility>

namespace graftd {

namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// For requests under way, and for the last events.
constexpr Duration drain_time = std::chrono::seconds(1);

// Another thread runs the loop for as long as this lives.
class StandIn {
 public:
  explicit StandIn(asio::io_context& loop)
      : loop_(loop), open_(asio::make_work_guard(loop)), thread_([&loop] { loop.run(); }) {}

  ~StandIn() {
    loop_.stop();
    thread_.join();
    open_.reset();  // stops a loop that has nothing else to do
    loop_.restart();
  }

  StandIn(const StandIn&) = delete;
  StandIn& operator=(const StandIn&) = delete;

 private:
  asio::io_context& loop_;
  asio::executor_work_guard<asio::io_context::executor_type> open_;
  std::thread thread_;
};

}  // namespace

Refused refusal_while_opening() {
  return {ErrorCode::unavailable,
          "this node is starting: it is loading its data or waiting for its cluster; see its log "
          "for details"};
}

// What was left waiting would be carried out when the node is in its cluster, long after its client
// had given up.
OpenedStore NodeProcess::State::answer_while(const std::function<OpenedStore()>& open) {
  opening = true;
  front.start();
  OpenedStore opened = [&] {
    const StandIn stand_in(loop);
    return open();
  }();
  turned = moment_now().mono;
  opening = false;
  return opened;
}

// What was confirmed here and lost elsewhere cannot be brought back by any server; but this one is
// needed. What a stranger said is over by the next look, or its leader does not confirm it.
void NodeProcess::State::begin_anew_if_overruled(const StatusReport& status) {
  const bool lasts = std::exchange(was_overruled, status.overruled) && status.overruled;
  if (!lasts || ending || !status.leader) {
    return;
  }
  ForeignCall cluster{.cluster = identity.cluster, .caller = *status.leader, .http_addresses = {}};
  for (const auto& [id, member] : replica->contacts().members) {
    if (id != identity.node) {
      cluster.http_addresses.push_back(member.http_address);
    }
  }
  const auto question = [cluster,
                         self = identity.node,
                         members = replica->contacts(),
                         entry = replica->entry_at(status.commit)](const std::atomic<bool>& stop) {
    return entry && leader_denies(*entry, cluster.caller, members) ? confirm(cluster, self, stop)
                                                                   : std::nullopt;
  };
  inquiry.ask(question, [this](const OtherCluster& own) {
    if (ending || !was_overruled) {
      return;
    }
    way_back = own;
    peers->close();
    end(0);
  });
}

// A member that comes back under another address says so itself.
void NodeProcess::State::announce_own_address() {
  const Member* self = replica->configuration().find(identity.node);
  const std::string raft = to_string(options.raft_advertised);
  const std::string http_address = to_string(options.http_advertised);
  if (self == nullptr || (self->raft_address == raft && self->http_address == http_address)) {
    return;
  }
  announced_at = replica->configuration_index();
  if (!self->raft_address.empty()) {  // a backup is restored without one
    log_info("announcing new peer address",
             {{"address", raft}, {"previous_address", self->raft_address}});
  }
  ask(JoinRequest{identity.node, raft, http_address, identity.directory},
      moment_now().mono + std::chrono::minutes(1),
      {},
      [](const Answer& answer) {
        if (const auto* refused = std::get_if<Refused>(&answer.outcome)) {
          log_warning("cluster rejected the new peer address", {{"error", refused->message}});
        }
      });
}

// An old copy of a directory learns only from the log that the cluster has it somewhere else.
void NodeProcess::State::correct_own_address(const StatusReport& status) {
  const Member* self = replica->configuration().find(identity.node);
  if (status.caught_up && !ending && self != nullptr && self->directory == identity.directory &&
      announced_at != replica->configuration_index()) {
    announce_own_address();
  }
}

void NodeProcess::State::on_signal() {
  signals.async_wait([](error_code error, int) {
    if (!error) {
      std::_Exit(130);  // asked twice: at once
    }
  });
  log_info("shutting down");
  stop_joining = true;
  ask(StatusRequest{}, Instant::max(), {}, [this](const Answer& answer) {
    if (std::get<StatusReport>(answer.outcome).role == RoleName::leader) {
      hand_over_and_end();
    } else {
      end(0);
    }
  });
}

// The others need no election timeout to find out (thesis §3.10).
void NodeProcess::State::hand_over_and_end() {
  ask(TransferRequest{},
      moment_now().mono + 2 * options.core.election_timeout,
      {},
      [this](const Answer& /*answer*/) { end(0); });
}

void NodeProcess::State::end(int code) {
  if (std::exchange(ending, true)) {
    return;
  }
  exit_code = code;
  if (!way_back) {
    service.tell_stopping();
  }
  statistics_timer.cancel();
  front.stop(drain_time, [this] {
    replica_loop->take(Report{event::NodeStop{.reason = exit_code == 0 ? "asked" : "failed"}});
    // The events of a batch are told when its write is done; one that hangs is not waited for.
    end_timer.expires_after(replica_loop->writing() ? drain_time : Duration(0));
    end_timer.async_wait([this](error_code) {
      replica_loop->flush();
      peers->close();
      events->flush_and_stop(std::chrono::steady_clock::now() + drain_time);
      news->finish();
      if (!way_back) {
        log_info("stopped", {{"exit_code", static_cast<std::uint64_t>(exit_code)}});
      }
      loop.stop();
    });
  });
}

}  // namespace graftd
