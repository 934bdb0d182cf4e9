#include "net/etcd/cluster.hpp"

#include "net/etcd_version.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

void write_members(google::protobuf::RepeatedPtrField<pb::Member>& out,
                   const MembersReport& all,
                   const std::string& scheme) {
  for (const MemberReport& report : all.members) {
    pb::Member& member = *out.Add();
    member.set_id(etcd_id_of(report.id.text));
    member.set_name(report.id.text);
    member.add_peerurls(scheme + report.member.raft_address);
    member.add_clienturls(scheme + report.member.http_address);
    member.set_islearner(report.member.role == MemberRole::learner);
  }
}

// The member that etcd's clients know by this number.
std::optional<NodeId> member_of(const MembersReport& all, std::uint64_t id) {
  const auto found = std::ranges::find_if(
      all.members, [id](const MemberReport& it) { return etcd_id_of(it.id.text) == id; });
  return found == all.members.end() ? std::nullopt : std::optional(found->id);
}

// As this node knows them: it answers without a quorum, too.
template <class Told, class Use>
void with_members(EtcdStore& store, const EtcdReply<Told>& reply, Use use) {
  store.ask(MembersRequest{ReadLevel::local},
            [self = store.shared_from_this(), reply, use = std::move(use)](const Answer& answer) {
              const auto* members = std::get_if<MembersReport>(&answer.outcome);
              members != nullptr ? use(self, answer, *members) : reply(status_of(answer.outcome));
            });
}

template <class Told, class Use>
void with_status(EtcdStore& store, const EtcdReply<Told>& reply, Use use) {
  store.ask(StatusRequest{},
            [self = store.shared_from_this(), reply, use = std::move(use)](const Answer& answer) {
              const auto* status = std::get_if<StatusReport>(&answer.outcome);
              if (status == nullptr) {
                return reply(status_of(answer.outcome));
              }
              Told told;
              self->write_header(*told.mutable_header(), answer);
              use(told, *status);
              reply(std::move(told));
            });
}

// Changes the member of this number, and tells who there is then.
template <class Told, class Change>
void change_member(EtcdStore& store,
                   std::uint64_t id,
                   const EtcdReply<Told>& reply,
                   Change change) {
  with_members(store, reply, [id, reply, change](const auto& self, const Answer&, const auto& all) {
    const std::optional<NodeId> member = member_of(all, id);
    if (!member) {
      return reply(etcd_error(GrpcCode::not_found, "member not found"));
    }
    self->ask(change(*member), [self, reply, id](const Answer& changed) {
      if (!std::holds_alternative<Applied>(changed.outcome)) {
        return reply(status_of(changed.outcome));
      }
      with_members(
          *self, reply, [reply, id](const auto& store_now, const Answer& it, MembersReport now) {
            // A member that has removed itself still has the old configuration.
            std::erase_if(now.members, [id](const MemberReport& one) {
              return std::is_same_v<Told, pb::MemberRemoveResponse> &&
                     etcd_id_of(one.id.text) == id;
            });
            Told told;
            store_now->write_header(*told.mutable_header(), it, Revision{});
            write_members(*told.mutable_members(), now, store_now->options().scheme);
            reply(std::move(told));
          });
    });
  });
}

}  // namespace

void answer_members(EtcdStore& store,
                    const pb::MemberListRequest& /*asked*/,
                    const EtcdReply<pb::MemberListResponse>& reply) {
  with_members(
      store, reply, [reply](const auto& self, const Answer& answer, const MembersReport& all) {
        pb::MemberListResponse told;
        self->write_header(*told.mutable_header(), answer, Revision{});
        write_members(*told.mutable_members(), all, self->options().scheme);
        reply(std::move(told));
      });
}

void answer_add(EtcdStore& /*store*/,
                const pb::MemberAddRequest& /*asked*/,
                const EtcdReply<pb::MemberAddResponse>& reply) {
  reply(GrpcStatus{GrpcCode::unimplemented,
                   "graftd: MemberAdd is not supported; start the new member with graftd node -id "
                   "node3 -join HOST:PORT, or run graftd client members add node3 HOST:PORT"});
}

void answer_remove(EtcdStore& store,
                   const pb::MemberRemoveRequest& asked,
                   const EtcdReply<pb::MemberRemoveResponse>& reply) {
  change_member(store, asked.id(), reply, [](const NodeId& id) { return RemoveRequest{id}; });
}

void answer_promote(EtcdStore& store,
                    const pb::MemberPromoteRequest& asked,
                    const EtcdReply<pb::MemberPromoteResponse>& reply) {
  change_member(store, asked.id(), reply, [](const NodeId& id) { return PromoteRequest{id}; });
}

void answer_status(EtcdStore& store,
                   const pb::StatusRequest& /*asked*/,
                   const EtcdReply<pb::StatusResponse>& reply) {
  with_status(store, reply, [](pb::StatusResponse& told, const StatusReport& status) {
    told.set_version(std::string(etcd_server_version));
    told.set_storageversion(std::string(etcd_cluster_version));
    // What is kept of the log: its state is in files of its own, which no request measures.
    told.set_dbsize(static_cast<std::int64_t>(std::max<std::uint64_t>(status.log_bytes, 1)));
    told.set_dbsizeinuse(told.dbsize());
    told.set_raftindex(status.commit.value);
    told.set_raftappliedindex(status.applied.value);
    told.set_raftterm(status.term.value);
    told.set_islearner(status.member && !status.voter);
    if (status.leader) {
      told.set_leader(etcd_id_of(status.leader->text));
    } else {
      told.add_errors("etcdserver: no leader");
    }
  });
}

void answer_alarm(EtcdStore& store,
                  const pb::AlarmRequest& /*asked*/,
                  const EtcdReply<pb::AlarmResponse>& reply) {
  with_status(store, reply, [](pb::AlarmResponse& /*response*/, const StatusReport& /*status*/) {});
}

void answer_defragment(EtcdStore& /*store*/,
                       const pb::DefragmentRequest& /*asked*/,
                       const EtcdReply<pb::DefragmentResponse>& reply) {
  reply(pb::DefragmentResponse());
}

void answer_hash(EtcdStore& store,
                 const pb::HashRequest& /*asked*/,
                 const EtcdReply<pb::HashResponse>& reply) {
  with_status(store, reply, [](pb::HashResponse& told, const StatusReport& status) {
    told.set_hash(static_cast<std::uint32_t>(status.state.value));
  });
}

// Only the current state can be hashed. Another revision is an error rather than the wrong hash.
void answer_hash_kv(EtcdStore& store,
                    const pb::HashKVRequest& asked,
                    const EtcdReply<pb::HashKVResponse>& reply) {
  const auto check_revision = [wanted = asked.revision(),
                               reply](std::variant<pb::HashKVResponse, GrpcStatus> result) {
    const auto* response = std::get_if<pb::HashKVResponse>(&result);
    if (response == nullptr || wanted <= 0 || wanted == response->header().revision()) {
      reply(std::move(result));
    } else if (wanted > response->header().revision()) {
      reply(status_of(Refused{ErrorCode::not_yet, ""}));
    } else if (wanted <= response->compact_revision()) {
      reply(status_of(Refused{ErrorCode::compacted, ""}));
    } else {
      reply(GrpcStatus{GrpcCode::unimplemented,
                       "graftd: HashKV supports only the current revision; omit the revision"});
    }
  };
  with_status<pb::HashKVResponse>(
      store, check_revision, [](pb::HashKVResponse& response, const StatusReport& status) {
        const auto compacted = static_cast<std::int64_t>(status.revisions.compacted.value);
        response.set_hash(static_cast<std::uint32_t>(status.state.value));
        response.set_compact_revision(compacted == 0 ? -1 : compacted);
      });
}

void answer_move_leader(EtcdStore& store,
                        const pb::MoveLeaderRequest& asked,
                        const EtcdReply<pb::MoveLeaderResponse>& reply) {
  with_members(
      store,
      reply,
      [id = asked.targetid(), reply](const auto& self, const Answer&, const MembersReport& all) {
        const std::optional<NodeId> to = member_of(all, id);
        if (!to) {
          return reply(etcd_error(GrpcCode::failed_precondition, "bad leader transferee"));
        }
        self->ask(TransferRequest{to}, [self, reply](const Answer& answer) {
          if (!std::holds_alternative<Applied>(answer.outcome)) {
            return reply(status_of(answer.outcome));
          }
          pb::MoveLeaderResponse told;
          self->write_header(*told.mutable_header(), answer);
          reply(std::move(told));
        });
      });
}

}  // namespace graftd
