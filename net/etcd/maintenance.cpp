#include "net/etcd/maintenance.hpp"

#include "core/kv/quota/alarms.hpp"
#include "net/service/etcd_version.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// Passes this member's status to `next`. A recovering member's revision may be older than one that
// clients have seen, so the call first waits for an empty local read, which such a member holds.
template <class ProtoResponse, class Next>
void when_recovered(ServiceContext& context,
                    const Responder<ProtoResponse>& respond,
                    const Next& next) {
  context.submit(
      kv::StatusRequest{},
      [self = context.shared_from_this(), respond, next](const replica::ClientResponse& result) {
        const auto* status = std::get_if<kv::StatusResponse>(&result.body);
        if (status == nullptr) {
          return respond(std::unexpected(to_grpc_status(result.body)));
        }
        if (!status->is_recovering()) {
          return next(result);
        }
        self->submit(kv::TxnRequest{.txn = {}, .consistency = kv::ReadConsistency::local},
                     [self, respond, next](const replica::ClientResponse& read) {
                       if (std::holds_alternative<kv::TxnResponse>(read.body)) {
                         when_recovered(*self, respond, next);
                       } else {
                         respond(std::unexpected(to_grpc_status(read.body)));
                       }
                     });
      });
}

// Reads this member's status, lets `callback(response, status)` fill in the response, and sends it.
template <class ProtoResponse, class Callback>
void with_status(ServiceContext& context,
                 const Responder<ProtoResponse>& respond,
                 Callback callback) {
  when_recovered(context,
                 respond,
                 [self = context.shared_from_this(), respond, callback](
                     const replica::ClientResponse& result) {
                   ProtoResponse response;
                   self->write_header(*response.mutable_header(), result);
                   callback(response, std::get<kv::StatusResponse>(result.body));
                   respond(std::move(response));
                 });
}

void add_alarm(pb::AlarmResponse& response, const kv::Alarm& alarm) {
  pb::AlarmMember& added = *response.add_alarms();
  added.set_memberid(alarm.member_id);
  added.set_alarm(static_cast<pb::AlarmType>(alarm.type));
}

// Responds with the alarms that `select` takes from the status. The request to the leader
// brings this member up to date, because etcd's list of alarms is linearizable.
template <class Select>
void list_alarms(ServiceContext& context,
                 Select select,
                 const Responder<pb::AlarmResponse>& respond) {
  const auto fill = [select](pb::AlarmResponse& response, const kv::StatusResponse& status) {
    for (const kv::Alarm& alarm : select(status)) {
      add_alarm(response, alarm);
    }
  };
  context.submit(
      kv::MembersRequest{},
      [self = context.shared_from_this(), respond, fill](const replica::ClientResponse& result) {
        if (std::holds_alternative<kv::MembersResponse>(result.body)) {
          with_status(*self, respond, fill);
        } else {
          respond(std::unexpected(to_grpc_status(result.body)));
        }
      });
}

// Responds with the list of the active alarms that have the type and the member ID of `wanted`.
void find_alarm(ServiceContext& context,
                const kv::Alarm& wanted,
                const Responder<pb::AlarmResponse>& respond) {
  const auto select = [wanted](const kv::StatusResponse& status) {
    std::vector<kv::Alarm> alarms = status.quota.alarms.all();
    std::erase_if(alarms, [&](const kv::Alarm& alarm) { return !alarm.has_id_of(wanted); });
    return alarms;
  };
  list_alarms(context, select, respond);
}

// Returns the alarms of `type`, or all for NONE. As in /health, a full disk counts as NOSPACE,
// because `etcdctl endpoint health` would otherwise call a member healthy that rejects writes.
std::vector<kv::Alarm> reported_alarms(const kv::StatusResponse& status, pb::AlarmType type) {
  std::vector<kv::Alarm> alarms = status.quota.alarms.all();
  if (status.service.has(ServiceState::disk_full) &&
      !status.quota.alarms.has(kv::AlarmType::no_space)) {
    alarms.push_back({kv::AlarmType::no_space, status.member_id});
  }
  std::erase_if(alarms, [type](const kv::Alarm& alarm) {
    return type != pb::NONE && type != static_cast<pb::AlarmType>(alarm.type);
  });
  return alarms;
}

// The response lists `alarm`, unless too many alarms of its type were already active.
void raise_alarm(ServiceContext& context,
                 const kv::Alarm& alarm,
                 const Responder<pb::AlarmResponse>& respond) {
  context.submit(
      kv::AlarmRequest{alarm, true},
      [self = context.shared_from_this(), alarm, respond](const replica::ClientResponse& result) {
        if (std::holds_alternative<kv::AppliedResponse>(result.body)) {
          find_alarm(*self, alarm, respond);
        } else {
          respond(std::unexpected(to_grpc_status(result.body)));
        }
      });
}

// As in etcd, the response lists `alarm` if it was active.
void disarm_alarm(ServiceContext& context,
                  const kv::Alarm& alarm,
                  const Responder<pb::AlarmResponse>& respond) {
  const auto disarm = [self = context.shared_from_this(), alarm, respond](
                          const std::expected<pb::AlarmResponse, grpc::Status>& found) {
    if (!found || found->alarms().empty()) {
      return respond(found);
    }
    self->submit(kv::AlarmRequest{alarm, false},
                 [respond, found](const replica::ClientResponse& result) {
                   if (std::holds_alternative<kv::AppliedResponse>(result.body)) {
                     respond(found);
                   } else {
                     respond(std::unexpected(to_grpc_status(result.body)));
                   }
                 });
  };
  find_alarm(context, alarm, disarm);
}

}  // namespace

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
    response.mutable_downgradeinfo()->set_enabled(false);
    if (status.leader) {
      response.set_leader(status.leader_member_id);
    } else {
      response.add_errors("etcdserver: no leader");
    }
    if (status.service.has(ServiceState::disk_full)) {
      response.add_errors(fmt::format("graftd: {}", reason_for(ServiceState::disk_full)));
    }
    for (const kv::Alarm& alarm : status.quota.alarms.all()) {
      // This is the protobuf text format of an AlarmMember, as etcd prints it.
      const std::string member =
          alarm.member_id == 0 ? "" : fmt::format("memberID:{} ", alarm.member_id);
      response.add_errors(fmt::format("{}alarm:{} ", member, kv::name_of(alarm.type)));
    }
  });
}

void handle_alarm(ServiceContext& context,
                  const pb::AlarmRequest& request,
                  const Responder<pb::AlarmResponse>& respond) {
  const pb::AlarmType type = request.alarm();
  const bool activates = request.action() == pb::AlarmRequest::ACTIVATE;
  if (!activates && request.action() != pb::AlarmRequest::DEACTIVATE) {
    return list_alarms(
        context, [type](const auto& status) { return reported_alarms(status, type); }, respond);
  }
  if (type != pb::NOSPACE && type != pb::CORRUPT) {
    return with_status(context, respond, [](pb::AlarmResponse&, const kv::StatusResponse&) {});
  }
  const kv::Alarm alarm{static_cast<kv::AlarmType>(type), request.memberid()};
  const auto change = activates ? raise_alarm : disarm_alarm;
  const auto admin = context.auth_context()->requiring(auth::RequiredPermission::admin);
  admin->authenticate(
      [self = context.for_client(admin), change, alarm, respond](const auth::AuthOutcome& allowed) {
        if (!allowed) {
          respond(std::unexpected(to_grpc_status(allowed.error())));
        } else {
          change(*self, alarm, respond);
        }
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

void handle_hash_kv(ServiceContext& context,
                    const pb::HashKVRequest& request,
                    const Responder<pb::HashKVResponse>& respond) {
  constexpr Duration scan_timeout = std::chrono::minutes(1);
  const auto on_read = [self = context.shared_from_this(),
                        respond](const replica::ClientResponse& result) {
    const auto* range = std::get_if<kv::RangeResponse>(&result.body);
    if (range == nullptr) {
      return respond(std::unexpected(to_grpc_status(result.body)));
    }
    // A compaction may have passed the revision during the scan.
    const auto compacted =
        static_cast<std::int64_t>(std::min(result.revisions.compacted, range->revision).value);
    pb::HashKVResponse response;
    self->write_header(*response.mutable_header(), result, range->current_revision);
    response.set_hash(static_cast<std::uint32_t>(range->hash.value));
    response.set_hash_revision(static_cast<std::int64_t>(range->revision.value));
    response.set_compact_revision(compacted == 0 ? -1 : compacted);
    respond(std::move(response));
  };
  const Revision revision{
      static_cast<std::uint64_t>(std::max<std::int64_t>(request.revision(), 0))};
  const kv::RangeRequest scan{.range = kv::prefix_range(""),
                              .revision = revision,
                              .consistency = kv::ReadConsistency::local,
                              .mode = kv::RangeMode::hash,
                              .paging = kv::Paging::pinned};
  when_recovered(
      context, respond, [=, self = context.shared_from_this()](const replica::ClientResponse&) {
        self->submit(scan, on_read, scan_timeout);
      });
}

}  // namespace graftd::etcd
