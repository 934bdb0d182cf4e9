#include "cmd/node/local_member.hpp"

#include "cmd/logging/log.hpp"
#include "cmd/node/addresses.hpp"
#include "cmd/node/clock.hpp"
#include "cmd/node/process.hpp"

#include <boost/asio/post.hpp>

#include <atomic>
#include <chrono>
#include <string>
#include <utility>

namespace graftd {

LocalMember::LocalMember(boost::asio::io_context& loop,
                         const NodeOptions& options,
                         const Identity& identity,
                         const Replica& replica,
                         PeerNetwork& peers,
                         NodeShutdown& shutdown,
                         SubmitRequest submit)
    : loop_(loop),
      options_(options),
      identity_(identity),
      replica_(replica),
      peers_(peers),
      shutdown_(shutdown),
      submit_(std::move(submit)),
      removal_watch_(loop,
                     identity,
                     [this](const std::string& detail) {
                       log_error("this node was removed from the cluster", {{"detail", detail}});
                       shutdown_.stop(0);
                     }),
      join_task_(loop) {}

void LocalMember::connect(Configuration contacts) {
  contacts_ = std::move(contacts);
  peers_.set_configuration(contacts_);
  peers_.learn_addresses(contacts_);
  removal_watch_.follow(replica_.contacts());
}

void LocalMember::join(bool must_join) {
  // The only member of a cluster must announce its address itself, because no node may be running
  // yet at the addresses in -join or -peers.
  if (options_.join.empty() || replica_.configuration().members.size() == 1) {
    announce_address();
  }
  if (options_.join.empty()) {
    return;
  }
  const auto on_member_seen = [this](const Configuration& member) {
    boost::asio::post(loop_, [this, member] { peers_.learn_addresses(member); });
  };
  join_task_.start_if_idle(
      [this, must_join, on_member_seen, members = contacts_](const std::atomic<bool>& canceled) {
        auto result = ask_to_join(options_, identity_, !must_join, on_member_seen, canceled);
        if (const auto* joined = std::get_if<Joined>(&result)) {
          warn_of_addresses_that_lead_here(members, identity_.node, joined->through);
        }
        return result;
      },
      [this, must_join](const auto& result) { on_join_finished(result, must_join); });
}

void LocalMember::on_join_finished(const std::variant<Joined, JoinFailure>& result,
                                   bool must_join) {
  if (const auto* joined = std::get_if<Joined>(&result)) {
    if (must_join) {
      log_info("joined cluster",
               {{"cluster", identity_.cluster.text}, {"via", to_string(joined->through)}});
    }
    return;
  }
  if (shutdown_.in_progress()) {
    return;
  }
  const auto& failure = std::get<JoinFailure>(result);
  if (must_join || failure.refused) {
    log_error("cannot join cluster", {{"error", failure.sentence}});
    never_joined_ = must_join && failure.refused;
    shutdown_.stop(failure.refused ? node_exit_refused : 3);
    return;
  }
  if (!failure.elsewhere) {  // ask_to_join() has already logged that case.
    log_warning("cannot join cluster; continuing with the stored membership",
                {{"error", failure.sentence}});
  }
  announce_address();
}

bool LocalMember::refresh() {
  if (replica_.configuration_is_committed() && replica_.configuration() == contacts_) {
    return false;
  }
  Configuration current = replica_.contacts();
  // A node without a configuration keeps the contacts that it received when it joined.
  if (current.members.empty() || current == contacts_) {
    return false;
  }
  contacts_ = std::move(current);
  peers_.set_configuration(contacts_);
  removal_watch_.follow(contacts_);
  return true;
}

void LocalMember::check_removal(const StatusReport& status) {
  removal_watch_.look(status, replica_.configuration_is_committed());
}

void LocalMember::check_address(const StatusReport& status) {
  const Member* self = replica_.configuration().find(identity_.node);
  if (status.caught_up && !shutdown_.in_progress() && self != nullptr &&
      self->directory == identity_.directory && announced_at_ != replica_.configuration_index()) {
    announce_address();
  }
}

void LocalMember::announce_address() {
  const Member* self = replica_.configuration().find(identity_.node);
  const std::string& raft_address = identity_.raft_address;
  const std::string& http_address = identity_.http_address;
  if (self == nullptr ||
      (self->raft_address == raft_address && self->http_address == http_address)) {
    return;
  }
  announced_at_ = replica_.configuration_index();
  if (!self->raft_address.empty()) {  // A member restored from a backup has no address.
    log_info("announcing new peer address",
             {{"address", raft_address}, {"previous_address", self->raft_address}});
  }
  submit_(JoinRequest{identity_.node, raft_address, http_address, identity_.directory},
          instant_now() + std::chrono::minutes(1),
          [](const Answer& answer) {
            if (const auto* error = std::get_if<Refused>(&answer.outcome)) {
              log_warning("cluster rejected the new peer address", {{"error", error->message}});
            }
          });
}

}  // namespace graftd
