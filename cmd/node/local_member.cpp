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

namespace graftd::node {

LocalMember::LocalMember(boost::asio::io_context& loop,
                         const Options& options,
                         const raft::Identity& identity,
                         const replica::Replica& replica,
                         peers::Network& peers,
                         Shutdown& shutdown,
                         SubmitFunction submit)
    : loop_(loop),
      options_(options),
      identity_(identity),
      replica_(replica),
      peers_(peers),
      shutdown_(shutdown),
      submit_(std::move(submit)),
      removal_detector_(
          loop,
          identity,
          [this](const std::string& detail) {
            logging::log_error("this node was removed from the cluster", {{"detail", detail}});
            shutdown_.stop(0);
          }),
      join_task_(loop) {}

void LocalMember::connect(Configuration known_members) {
  known_members_ = std::move(known_members);
  peers_.set_configuration(known_members_);
  peers_.learn_addresses(known_members_);
  removal_detector_.set_members(replica_.peers_to_connect());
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
      [this, must_join, on_member_seen, members = known_members_](
          const std::atomic<bool>& canceled) {
        auto result = request_join(options_, identity_, !must_join, on_member_seen, canceled);
        if (const auto* joined = std::get_if<Joined>(&result)) {
          warn_about_address_conflicts(members, identity_.node, joined->via);
        }
        return result;
      },
      [this, must_join](const auto& result) { on_join_finished(result, must_join); });
}

void LocalMember::on_join_finished(const std::variant<Joined, JoinError>& result, bool must_join) {
  if (const auto* joined = std::get_if<Joined>(&result)) {
    if (must_join) {
      logging::log_info("joined cluster",
                        {{"cluster", identity_.cluster.text}, {"via", to_string(joined->via)}});
    }
    return;
  }
  if (shutdown_.in_progress()) {
    return;
  }
  const auto& failure = std::get<JoinError>(result);
  if (must_join || failure.rejected) {
    logging::log_error("cannot join cluster", {{"error", failure.message}});
    never_joined_ = must_join && failure.rejected;
    shutdown_.stop(failure.rejected ? exit_rejected : 3);
    return;
  }
  if (!failure.wrong_cluster) {  // request_join() has already logged that case.
    logging::log_warning("cannot join cluster; continuing with the stored membership",
                         {{"error", failure.message}});
  }
  announce_address();
}

bool LocalMember::refresh() {
  if (replica_.configuration_is_committed() && replica_.configuration() == known_members_) {
    return false;
  }
  Configuration current = replica_.peers_to_connect();
  // A node without a configuration keeps the members that it learned when it joined.
  if (current.members.empty() || current == known_members_) {
    return false;
  }
  known_members_ = std::move(current);
  peers_.set_configuration(known_members_);
  removal_detector_.set_members(known_members_);
  return true;
}

void LocalMember::check_removal(const kv::StatusResponse& status) {
  removal_detector_.on_tick(status, replica_.configuration_is_committed());
}

void LocalMember::check_address(const kv::StatusResponse& status) {
  const Member* self = replica_.configuration().find(identity_.node);
  if (status.caught_up && !shutdown_.in_progress() && self != nullptr &&
      self->storage_id == identity_.storage_id && announced_at_ != replica_.configuration_index()) {
    announce_address();
  }
}

void LocalMember::announce_address() {
  const Member* self = replica_.configuration().find(identity_.node);
  const std::string& raft_address = identity_.raft_address;
  const std::string& http_address = identity_.http_address;
  if (self == nullptr) {
    return;
  }
  const bool has_moved = self->raft_address != raft_address || self->http_address != http_address;
  if (!has_moved && self->quota_bytes == options_.quota_bytes) {
    return;
  }
  announced_at_ = replica_.configuration_index();
  if (has_moved &&
      !self->raft_address.empty()) {  // A member restored from a backup has no address.
    logging::log_info("announcing new peer address",
                      {{"address", raft_address}, {"previous_address", self->raft_address}});
  }
  submit_(kv::JoinRequest{.id = identity_.node,
                          .raft_address = raft_address,
                          .http_address = http_address,
                          .storage_id = identity_.storage_id,
                          .quota_bytes = options_.quota_bytes},
          instant_now() + std::chrono::minutes(1),
          [this, has_moved](const replica::ClientResponse& response) {
            const auto* error = std::get_if<kv::Error>(&response.body);
            if (error != nullptr && has_moved) {
              logging::log_warning("cluster rejected the new peer address",
                                   {{"error", error->message}});
            } else if (!std::holds_alternative<kv::AppliedResponse>(response.body)) {
              announced_at_ = {};  // check_address() tries again.
            }
          });
}

}  // namespace graftd::node
