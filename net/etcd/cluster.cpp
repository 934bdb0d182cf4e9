#include "net/etcd/cluster.hpp"

#include "core/replica/membership/member_change.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

using MemberAction = kv::MemberChangeRequest::Action;

pb::Member to_proto_member(std::uint64_t id, const UnstartedMember& member) {
  pb::Member out;
  out.set_id(id);
  out.set_name(member.name);
  out.mutable_peerurls()->Add(member.peer_urls.begin(), member.peer_urls.end());
  out.set_islearner(member.is_learner);
  return out;
}

pb::Member to_proto_member(const kv::MemberStatus& status, const Options& options) {
  const Member& member = status.member;
  pb::Member out =
      to_proto_member(member_id_of(status.id, member),
                      {status.id.text,
                       member.peer_urls,
                       member.role == MemberRole::learner && !member.is_pending_voter()});
  out.mutable_clienturls()->Add(member.client_urls.begin(), member.client_urls.end());
  if (member.peer_urls.empty()) {
    out.add_peerurls(options.peer_scheme + member.raft_address);
  }
  if (member.client_urls.empty() && !member.http_address.empty()) {
    out.add_clienturls(options.scheme + member.http_address);
  }
  return out;
}

// Returns the started and unstarted members by numeric ID, the order in which etcd lists them.
std::map<std::uint64_t, pb::Member> to_proto_members(const kv::MembersResponse& list,
                                                     const Options& options) {
  std::map<std::uint64_t, pb::Member> members;
  for (const kv::MemberStatus& status : list.members) {
    members[member_id_of(status.id, status.member)] = to_proto_member(status, options);
  }
  for (const auto& [id, member] : list.unstarted) {
    members[id] = to_proto_member(id, member);
  }
  return members;
}

// Reads the local member list, which needs no quorum, and calls `callback(context, result,
// members)`. Passes an error to `respond` instead.
template <class ProtoResponse, class Callback>
void with_local_members(ServiceContext& context,
                        const Responder<ProtoResponse>& respond,
                        Callback callback,
                        bool committed_only = false) {
  context.submit(kv::MembersRequest{kv::ReadConsistency::local, committed_only},
                 [self = context.shared_from_this(), respond, callback = std::move(callback)](
                     const replica::ClientResponse& result) {
                   const auto* members = std::get_if<kv::MembersResponse>(&result.body);
                   if (members != nullptr) {
                     callback(*self, result, *members);
                   } else {
                     respond(std::unexpected(to_grpc_status(result.body)));
                   }
                 });
}

// Patroni lists the members before it logs in, and gets neither the header nor the peer URLs. The
// credentials are checked last, because a starting member does not know whether it requires any.
void send_member_list(ServiceContext& context,
                      bool committed_only,
                      const Responder<pb::MemberListResponse>& respond) {
  const auto send = [respond](ServiceContext& self,
                              const replica::ClientResponse& result,
                              const kv::MembersResponse& list) {
    pb::MemberListResponse response;
    self.write_header(*response.mutable_header(), result, Revision{});
    for (auto& [id, member] : to_proto_members(list, self.options())) {
      *response.add_members() = std::move(member);
    }
    self.auth_context()->check_optional_credentials([respond, response](bool is_user) mutable {
      if (!is_user) {
        response.mutable_header()->Clear();
        for (auto& member : *response.mutable_members()) {
          member.clear_peerurls();
        }
      }
      respond(std::move(response));
    });
  };
  with_local_members(context, respond, send, committed_only);
}

grpc::Status member_change_status(const kv::Response& body) {
  namespace errors = replica::member_errors;
  using Code = grpc::StatusCode;
  constexpr std::array codes = {std::pair(errors::not_found, Code::not_found),
                                std::pair(errors::unhealthy, Code::unavailable),
                                std::pair(errors::urls_exist, Code::failed_precondition),
                                std::pair(errors::not_learner, Code::failed_precondition),
                                std::pair(errors::not_in_sync, Code::failed_precondition),
                                std::pair(errors::too_many_learners, Code::failed_precondition),
                                std::pair(errors::not_enough_started, Code::failed_precondition)};
  const auto* error = std::get_if<kv::Error>(&body);
  for (const auto& [message, code] : codes) {
    if (error != nullptr && errors::is(*error, message)) {
      return etcd_error(code, message);
    }
  }
  return to_grpc_status(body);
}

// Submits `change`, then responds with the member list. The local list lacks the change if this
// member has removed itself or is lagging, so the response is corrected.
template <class ProtoResponse>
void change_member(ServiceContext& context,
                   const kv::MemberChangeRequest& change,
                   const Responder<ProtoResponse>& respond) {
  const auto send = [respond, change](const ServiceContext& self,
                                      const replica::ClientResponse& result,
                                      const kv::MembersResponse& list) {
    ProtoResponse response;
    self.write_header(*response.mutable_header(), result, Revision{});
    auto members = to_proto_members(list, self.options());
    if (change.action == MemberAction::remove) {
      members.erase(change.member_id);
    }
    if constexpr (std::is_same_v<ProtoResponse, pb::MemberAddResponse>) {
      *response.mutable_member() = to_proto_member(
          change.member_id, {"", change.peer_urls, change.action == MemberAction::add_learner});
      members.try_emplace(change.member_id, response.member());
    }
    for (auto& [id, member] : members) {
      *response.add_members() = std::move(member);
    }
    respond(std::move(response));
  };
  context.submit(
      change,
      [caller = context.shared_from_this(), respond, send](const replica::ClientResponse& result) {
        if (std::holds_alternative<kv::AppliedResponse>(result.body)) {
          with_local_members(*caller, respond, send);
        } else {
          respond(std::unexpected(member_change_status(result.body)));
        }
      });
}

// Like change_member(), for a change that sets the peer URLs to `urls`.
template <class ProtoResponse>
void change_member_urls(ServiceContext& context,
                        kv::MemberChangeRequest change,
                        const google::protobuf::RepeatedPtrField<std::string>& urls,
                        const Responder<ProtoResponse>& respond) {
  change.peer_urls.assign(urls.begin(), urls.end());
  if (!are_valid_peer_urls(change.peer_urls)) {
    return respond(std::unexpected(
        etcd_error(grpc::StatusCode::invalid_argument, replica::member_errors::invalid_urls)));
  }
  std::ranges::sort(change.peer_urls);
  change_member(context, change, respond);
}

}  // namespace

// After a linearizable read of any key, this member knows every change that was committed before.
void handle_member_list(ServiceContext& context,
                        const pb::MemberListRequest& request,
                        const Responder<pb::MemberListResponse>& respond) {
  if (!request.linearizable()) {
    return send_member_list(context, /*committed_only=*/false, respond);
  }
  auth::Authorizer& authorizer = context.authorizer();
  authorizer.state_sync().refresh(
      authorizer.now() + context.request_timeout(),
      [self = context.shared_from_this(), respond](const auth::AuthOutcome& refreshed) {
        if (!refreshed) {
          respond(std::unexpected(to_grpc_status(refreshed.error())));
        } else {
          send_member_list(*self, /*committed_only=*/true, respond);
        }
      });
}

void handle_member_add(ServiceContext& context,
                       const pb::MemberAddRequest& request,
                       const Responder<pb::MemberAddResponse>& respond) {
  std::random_device random;
  const std::uint64_t id = std::uniform_int_distribution<std::uint64_t>(1)(random);
  const auto action = request.islearner() ? MemberAction::add_learner : MemberAction::add_voter;
  change_member_urls(context, {action, id}, request.peerurls(), respond);
}

void handle_member_update(ServiceContext& context,
                          const pb::MemberUpdateRequest& request,
                          const Responder<pb::MemberUpdateResponse>& respond) {
  change_member_urls(context, {MemberAction::update, request.id()}, request.peerurls(), respond);
}

void handle_member_remove(ServiceContext& context,
                          const pb::MemberRemoveRequest& request,
                          const Responder<pb::MemberRemoveResponse>& respond) {
  change_member(context, {MemberAction::remove, request.id()}, respond);
}

void handle_member_promote(ServiceContext& context,
                           const pb::MemberPromoteRequest& request,
                           const Responder<pb::MemberPromoteResponse>& respond) {
  change_member(context, {MemberAction::promote, request.id()}, respond);
}

void handle_move_leader(ServiceContext& context,
                        const pb::MoveLeaderRequest& request,
                        const Responder<pb::MoveLeaderResponse>& respond) {
  const auto transfer = [id = request.targetid(), respond](ServiceContext& caller,
                                                           const replica::ClientResponse&,
                                                           const kv::MembersResponse& list) {
    const auto leader = std::ranges::find(list.members, true, &kv::MemberStatus::is_leader);
    if (leader == list.members.end() ||
        member_id_of(leader->id, leader->member) != caller.options().member->member_id) {
      return respond(
          std::unexpected(etcd_error(grpc::StatusCode::failed_precondition, "not leader")));
    }
    const auto target = std::ranges::find_if(list.members, [id](const kv::MemberStatus& status) {
      return member_id_of(status.id, status.member) == id;
    });
    if (target == list.members.end() || target->member.role != MemberRole::voter) {
      return respond(std::unexpected(
          etcd_error(grpc::StatusCode::failed_precondition, "bad leader transferee")));
    }
    caller.submit(
        kv::TransferRequest{target->id},
        [self = caller.shared_from_this(), respond](const replica::ClientResponse& result) {
          if (!std::holds_alternative<kv::AppliedResponse>(result.body)) {
            return respond(std::unexpected(to_grpc_status(result.body)));
          }
          pb::MoveLeaderResponse response;
          self->write_header(*response.mutable_header(), result);
          respond(std::move(response));
        });
  };
  with_local_members(context, respond, transfer);
}

}  // namespace graftd::etcd
