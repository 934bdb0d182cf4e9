#include "net/etcd/cluster.hpp"

#include "net/etcd_version.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

void write_members(google::protobuf::RepeatedPtrField<pb::Member>& out,
                   const kv::MembersResponse& list,
                   const std::string& scheme) {
  for (const kv::MemberStatus& status : list.members) {
    pb::Member& member = *out.Add();
    member.set_id(to_etcd_id(status.id.text));
    member.set_name(status.id.text);
    member.add_peerurls(scheme + status.member.raft_address);
    member.add_clienturls(scheme + status.member.http_address);
    member.set_islearner(status.member.role == MemberRole::learner);
  }
}

// Writes what a client needs to find the members before it logs in, as Patroni does.
void write_endpoints(google::protobuf::RepeatedPtrField<pb::Member>& out,
                     const kv::MembersResponse& list,
                     const std::string& scheme) {
  for (const kv::MemberStatus& status : list.members) {
    pb::Member& member = *out.Add();
    member.set_name(status.id.text);
    member.add_clienturls(scheme + status.member.http_address);
  }
}

// Returns the name of the member whose numeric etcd ID is `id`, or nullopt if there is none.
std::optional<NodeId> find_member(const kv::MembersResponse& list, std::uint64_t id) {
  const auto found = std::ranges::find_if(list.members, [id](const kv::MemberStatus& member) {
    return to_etcd_id(member.id.text) == id;
  });
  return found == list.members.end() ? std::nullopt : std::optional(found->id);
}

// Reads the local member list, which needs no quorum, and calls `callback(context, result,
// members)`. Passes an error to `respond` instead.
template <class ProtoResponse, class Callback>
void with_members(ServiceContext& context,
                  const Responder<ProtoResponse>& respond,
                  Callback callback) {
  context.submit(kv::MembersRequest{kv::ReadConsistency::local},
                 [self = context.shared_from_this(), respond, callback = std::move(callback)](
                     const replica::ClientResponse& result) {
                   const auto* members = std::get_if<kv::MembersResponse>(&result.body);
                   members != nullptr ? callback(self, result, *members)
                                      : respond(to_grpc_status(result.body));
                 });
}

// Reads this member's status, lets `callback(response, status)` fill in the response, and sends it.
template <class ProtoResponse, class Callback>
void with_status(ServiceContext& context,
                 const Responder<ProtoResponse>& respond,
                 Callback callback) {
  context.submit(kv::StatusRequest{},
                 [self = context.shared_from_this(), respond, callback = std::move(callback)](
                     const replica::ClientResponse& result) {
                   const auto* status = std::get_if<kv::StatusResponse>(&result.body);
                   if (status == nullptr) {
                     return respond(to_grpc_status(result.body));
                   }
                   ProtoResponse response;
                   self->write_header(*response.mutable_header(), result);
                   callback(response, *status);
                   respond(std::move(response));
                 });
}

// Submits `make_request(name)` for the member whose etcd ID is `id`, then responds with the updated
// member list.
template <class ProtoResponse, class MakeRequest>
void change_member(ServiceContext& context,
                   std::uint64_t id,
                   const Responder<ProtoResponse>& respond,
                   MakeRequest make_request) {
  with_members(
      context,
      respond,
      [id, respond, make_request](
          const auto& self, const replica::ClientResponse&, const auto& list) {
        const std::optional<NodeId> member = find_member(list, id);
        if (!member) {
          return respond(etcd_error(grpc::StatusCode::not_found, "member not found"));
        }
        self->submit(
            make_request(*member), [self, respond, id](const replica::ClientResponse& result) {
              if (!std::holds_alternative<kv::AppliedResponse>(result.body)) {
                return respond(to_grpc_status(result.body));
              }
              with_members(*self,
                           respond,
                           [respond, id](const auto& current_context,
                                         const replica::ClientResponse& list_result,
                                         kv::MembersResponse updated) {
                             // A member that has removed itself still has the old configuration.
                             std::erase_if(updated.members, [id](const kv::MemberStatus& status) {
                               return std::is_same_v<ProtoResponse, pb::MemberRemoveResponse> &&
                                      to_etcd_id(status.id.text) == id;
                             });
                             ProtoResponse response;
                             current_context->write_header(
                                 *response.mutable_header(), list_result, Revision{});
                             write_members(*response.mutable_members(),
                                           updated,
                                           current_context->options().scheme);
                             respond(std::move(response));
                           });
            });
      });
}

// An alarm that the quota raised is attributed to the member with the smallest quota.
std::uint64_t alarm_member_id(const kv::StatusResponse& status) {
  return status.quota.alarm.state == kv::Alarm::State::manual
             ? status.quota.alarm.member_id
             : to_etcd_id(status.quota_member.text);
}

void add_alarm(pb::AlarmResponse& response, std::uint64_t member_id) {
  pb::AlarmMember& alarm = *response.add_alarms();
  alarm.set_memberid(member_id);
  alarm.set_alarm(pb::NOSPACE);
}

// Responds with the active alarm, if `type` selects it. The request to the leader brings this
// member up to date, because etcd's list of alarms is linearizable.
void list_alarms(ServiceContext& context,
                 pb::AlarmType type,
                 const Responder<pb::AlarmResponse>& respond) {
  const auto fill = [type](pb::AlarmResponse& response, const kv::StatusResponse& status) {
    if (status.quota.alarm.is_active() && (type == pb::NONE || type == pb::NOSPACE)) {
      add_alarm(response, alarm_member_id(status));
    }
  };
  context.submit(
      kv::MembersRequest{},
      [self = context.shared_from_this(), respond, fill](const replica::ClientResponse& result) {
        std::holds_alternative<kv::MembersResponse>(result.body)
            ? with_status(*self, respond, fill)
            : respond(to_grpc_status(result.body));
      });
}

// Raises or disarms the NOSPACE alarm. As in etcd, the response lists the alarm that was raised or
// disarmed, and is empty if there was none to disarm.
void change_alarm(ServiceContext& context,
                  const kv::Alarm& alarm,
                  const Responder<pb::AlarmResponse>& respond) {
  list_alarms(context,
              pb::NOSPACE,
              [self = context.shared_from_this(), alarm, respond](
                  std::variant<pb::AlarmResponse, grpc::Status> listed) {
                auto* response = std::get_if<pb::AlarmResponse>(&listed);
                if (response == nullptr || (!alarm.is_active() && response->alarms().empty())) {
                  return respond(std::move(listed));
                }
                if (alarm.is_active()) {
                  response->clear_alarms();
                  add_alarm(*response, alarm.member_id);
                }
                self->submit(kv::AlarmRequest{alarm},
                             [respond, listed](const replica::ClientResponse& result) {
                               std::holds_alternative<kv::AppliedResponse>(result.body)
                                   ? respond(listed)
                                   : respond(to_grpc_status(result.body));
                             });
              });
}

}  // namespace

void handle_member_list(ServiceContext& context,
                        const pb::MemberListRequest& /*request*/,
                        const Responder<pb::MemberListResponse>& respond) {
  const auto list_members = [caller = context.shared_from_this(), respond](bool is_user) {
    with_members(*caller,
                 respond,
                 [respond, is_user](const auto& self,
                                    const replica::ClientResponse& result,
                                    const kv::MembersResponse& list) {
                   pb::MemberListResponse response;
                   pb::ResponseHeader& header = *response.mutable_header();
                   if (is_user) {
                     self->write_header(header, result, Revision{});
                     write_members(*response.mutable_members(), list, self->options().scheme);
                   } else {
                     write_endpoints(*response.mutable_members(), list, self->options().scheme);
                   }
                   respond(std::move(response));
                 });
  };
  context.auth_context()->check_optional_credentials(list_members);
}

void handle_member_add(ServiceContext& /*context*/,
                       const pb::MemberAddRequest& /*request*/,
                       const Responder<pb::MemberAddResponse>& respond) {
  respond(
      grpc::Status{grpc::StatusCode::unimplemented,
                   "graftd: MemberAdd is not supported; start the new member with graftd node -id "
                   "node3 -join HOST:PORT, or run graftd client members add node3 HOST:PORT"});
}

void handle_member_remove(ServiceContext& context,
                          const pb::MemberRemoveRequest& request,
                          const Responder<pb::MemberRemoveResponse>& respond) {
  change_member(
      context, request.id(), respond, [](const NodeId& id) { return kv::RemoveRequest{id}; });
}

void handle_member_promote(ServiceContext& context,
                           const pb::MemberPromoteRequest& request,
                           const Responder<pb::MemberPromoteResponse>& respond) {
  change_member(
      context, request.id(), respond, [](const NodeId& id) { return kv::PromoteRequest{id}; });
}

void handle_status(ServiceContext& context,
                   const pb::StatusRequest& /*request*/,
                   const Responder<pb::StatusResponse>& respond) {
  with_status(context, respond, [](pb::StatusResponse& response, const kv::StatusResponse& status) {
    response.set_version(std::string(net::etcd_server_version));
    response.set_storageversion(std::string(net::etcd_cluster_version));
    // etcdctl divides by dbSize. Nothing needs defragmentation, so all of it is in use.
    response.set_dbsize(
        static_cast<std::int64_t>(std::max<std::uint64_t>(status.quota.used_bytes(), 1)));
    response.set_dbsizeinuse(response.dbsize());
    response.set_dbsizequota(static_cast<std::int64_t>(status.quota.limit_bytes));
    response.set_raftindex(status.commit_index.value);
    response.set_raftappliedindex(status.applied_index.value);
    response.set_raftterm(status.term.value);
    response.set_islearner(status.is_member && !status.is_voter);
    if (status.leader) {
      response.set_leader(to_etcd_id(status.leader->text));
    } else {
      response.add_errors("etcdserver: no leader");
    }
    if (status.quota.alarm.is_active()) {
      // This is the protobuf text format of an AlarmMember, as etcd prints it.
      const std::uint64_t id = alarm_member_id(status);
      response.add_errors((id == 0 ? "" : "memberID:" + std::to_string(id) + " ") +
                          "alarm:NOSPACE ");
    }
  });
}

void handle_alarm(ServiceContext& context,
                  const pb::AlarmRequest& request,
                  const Responder<pb::AlarmResponse>& respond) {
  const bool activates = request.action() == pb::AlarmRequest::ACTIVATE;
  if (!activates && request.action() != pb::AlarmRequest::DEACTIVATE) {
    return list_alarms(context, request.alarm(), respond);
  }
  if (activates && request.alarm() == pb::CORRUPT) {
    return respond(grpc::Status{grpc::StatusCode::unimplemented,
                                "graftd: the CORRUPT alarm is not supported; use NOSPACE"});
  }
  if (request.alarm() != pb::NOSPACE) {
    return with_status(context, respond, [](pb::AlarmResponse&, const kv::StatusResponse&) {});
  }
  const kv::Alarm alarm =
      activates ? kv::Alarm{kv::Alarm::State::manual, request.memberid()} : kv::Alarm{};
  const auto admin = context.auth_context()->requiring(auth::RequiredPermission::admin);
  admin->authenticate(
      [self = context.with_auth_context(admin), alarm, respond](const auth::AuthResult& error) {
        error ? respond(to_grpc_status(*error)) : change_alarm(*self, alarm, respond);
      });
}

void handle_defragment(ServiceContext& /*context*/,
                       const pb::DefragmentRequest& /*request*/,
                       const Responder<pb::DefragmentResponse>& respond) {
  respond(pb::DefragmentResponse());
}

void handle_hash(ServiceContext& context,
                 const pb::HashRequest& /*request*/,
                 const Responder<pb::HashResponse>& respond) {
  with_status(context, respond, [](pb::HashResponse& response, const kv::StatusResponse& status) {
    response.set_hash(static_cast<std::uint32_t>(status.state_hash.value));
  });
}

// Only the current state can be hashed. Another revision is an error rather than the wrong hash.
void handle_hash_kv(ServiceContext& context,
                    const pb::HashKVRequest& request,
                    const Responder<pb::HashKVResponse>& respond) {
  const auto check_revision = [requested = request.revision(),
                               respond](std::variant<pb::HashKVResponse, grpc::Status> result) {
    const auto* response = std::get_if<pb::HashKVResponse>(&result);
    if (response == nullptr || requested <= 0 || requested == response->header().revision()) {
      respond(std::move(result));
    } else if (requested > response->header().revision()) {
      respond(to_grpc_status(kv::Error{kv::ErrorCode::future_revision, ""}));
    } else if (requested <= response->compact_revision()) {
      respond(to_grpc_status(kv::Error{kv::ErrorCode::compacted, ""}));
    } else {
      respond(grpc::Status{grpc::StatusCode::unimplemented,
                           "graftd: HashKV supports only the current revision; omit the revision"});
    }
  };
  with_status<pb::HashKVResponse>(
      context, check_revision, [](pb::HashKVResponse& response, const kv::StatusResponse& status) {
        const auto compacted = static_cast<std::int64_t>(status.revisions.compacted.value);
        response.set_hash(static_cast<std::uint32_t>(status.state_hash.value));
        response.set_compact_revision(compacted == 0 ? -1 : compacted);
      });
}

void handle_move_leader(ServiceContext& context,
                        const pb::MoveLeaderRequest& request,
                        const Responder<pb::MoveLeaderResponse>& respond) {
  with_members(
      context,
      respond,
      [id = request.targetid(), respond](
          const auto& self, const replica::ClientResponse&, const kv::MembersResponse& list) {
        const std::optional<NodeId> transferee = find_member(list, id);
        if (!transferee) {
          return respond(
              etcd_error(grpc::StatusCode::failed_precondition, "bad leader transferee"));
        }
        self->submit(kv::TransferRequest{transferee},
                     [self, respond](const replica::ClientResponse& result) {
                       if (!std::holds_alternative<kv::AppliedResponse>(result.body)) {
                         return respond(to_grpc_status(result.body));
                       }
                       pb::MoveLeaderResponse response;
                       self->write_header(*response.mutable_header(), result);
                       respond(std::move(response));
                     });
      });
}

}  // namespace graftd::etcd
