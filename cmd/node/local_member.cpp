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
                         SubmitFunction submit,
                         std::uint64_t backup_id)
    : loop_(loop),
      options_(options),
      identity_(identity),
      replica_(replica),
      peers_(peers),
      shutdown_(shutdown),
      submit_(std::move(submit)),
      backup_id_(backup_id),
      removal_detector_(loop,
                        options,
                        identity,
                        [this](const std::string& detail) {
                          logging::log_error(
                              options_.etcd_log_lines
                                  ? "the member has been permanently removed from the cluster"
                                  : "this node was removed from the cluster",
                              {{"detail", detail}});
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
    announce_address(false);
  }
}

PeerReport LocalMember::make_report(Index entry_index) const {
  const kv::StatusResponse status = replica_.status(instant_now());
  return {.node = identity_.node,
          .backup_id = backup_id_,
          .cluster = identity_.cluster,
          .storage_id = identity_.storage_id,
          .configuration = replica_.configuration(),
          .configuration_index = replica_.configuration_index(),
          .is_committed = replica_.configuration_is_committed(),
          .is_current = status.leader.has_value() && status.caught_up,
          .is_leader = status.role == RaftRole::leader,
          .last_index = status.last_index,
          .entry_term = replica_.position_at(entry_index).value_or(Position{}).term};
}

void LocalMember::on_query(const peers::Query& encoded, const peers::QueryResponder& respond) {
  const std::optional<PeerQuery> query = decode_peer_query(encoded.body);
  if (!query) {
    return;
  }
  // A join without a reserved place is only for the other copies of a restored cluster.
  const bool is_restored = backup_id_ != 0 && options_.initial_cluster.has_value();
  if (!query->join || query->cluster != identity_.cluster || shutdown_.in_progress()) {
    return respond(encode_peer_report(make_report(query->entry_index)));
  }
  const auto finish = [this, respond](const kv::Response& body) {
    PeerReport report = make_report({});
    report.has_joined = std::holds_alternative<kv::AppliedResponse>(body);
    if (const auto* error = std::get_if<kv::Error>(&body);
        error != nullptr && error->code == kv::ErrorCode::conflict) {
      report.join_rejection = error->message;
    }
    respond(encode_peer_report(std::move(report)));
  };
  if (query->join->id != encoded.sender || (query->join->member_id == 0 && !is_restored)) {
    return finish(kv::Error{kv::ErrorCode::conflict,
                            "this server was not added; run `etcdctl member add` first"});
  }
  submit_(*query->join,
          instant_now() + std::chrono::seconds(3),
          [finish](const replica::ClientResponse& response) { finish(response.body); });
}

// While it catches up, a node passes through configurations from before it was added.
void LocalMember::publish(etcd::LocalMemberState& state) const {
  const Member* self = known_members_.find(identity_.node);
  if (self != nullptr && self->storage_id == identity_.storage_id) {
    state.member_id = member_id_of(identity_.node, *self);
    state.is_restricted_learner = options_.restrict_learner && self->is_permanent_learner();
  } else if (state.member_id == 0) {
    state.member_id = member_id_of(identity_.node, {});
  }
}

void LocalMember::announce_address(bool is_starting) {
  const Member* self = replica_.configuration().find(identity_.node);
  if (self == nullptr) {
    return;
  }
  kv::JoinRequest request = make_own_join_request(options_, identity_.storage_id);
  // A running node must not undo a MemberUpdate, and etcd's flag gives only the initial peer URLs.
  const bool keeps_peer_urls =
      !self->peer_urls.empty() && (options_.initial_cluster || !is_starting);
  if (keeps_peer_urls || options_.initial_cluster) {
    request.member_id = member_id_of(identity_.node, *self);
  }
  const bool has_moved = (!keeps_peer_urls && self->raft_address != request.raft_address) ||
                         (!options_.initial_cluster && self->http_address != request.http_address);
  if (!has_moved && self->client_urls == request.client_urls &&
      self->quota_bytes == request.quota_bytes &&
      self->strict_quota_bytes == request.strict_quota_bytes) {
    return;
  }
  announced_at_ = replica_.configuration_index();
  // A member restored from a backup has no address.
  if (has_moved && !self->raft_address.empty()) {
    logging::log_info(
        "announcing new peer address",
        {{"address", request.raft_address}, {"previous_address", self->raft_address}});
  }
  submit_(std::move(request),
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
