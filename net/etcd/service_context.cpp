#include "net/etcd/service_context.hpp"

#include "core/entry.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

std::uint64_t etcd_id_of(std::string_view name) {
  return std::max<std::uint64_t>(digest_of(name).value, 1);
}

EtcdStore::EtcdStore(Gate& gate, EtcdOptions options)
    : gate_(gate), options_(std::move(options)), member_(etcd_id_of(options_.own.text)) {}

std::shared_ptr<EtcdStore> EtcdStore::for_visit(std::shared_ptr<Visit> visit) const {
  auto store = std::make_shared<EtcdStore>(*this);
  store->visit_ = std::move(visit);
  return store;
}

void EtcdStore::ask(Request request, Duration time, Done done) {
  gate_.ask(visit_.get(), std::move(request), gate_.outlets().now() + time, {}, std::move(done));
}

void EtcdStore::write_header(etcdserverpb::ResponseHeader& header,
                             const Answer& answer,
                             std::optional<Revision> revision) const {
  header.set_cluster_id(answer.cluster.value);
  header.set_member_id(member_);
  header.set_raft_term(answer.term.value);
  header.set_revision(
      static_cast<std::int64_t>(revision.value_or(answer.revisions.revision).value));
}

void EtcdStore::bind_to_leader(const std::shared_ptr<std::function<void()>>& end) {
  auto& [streams, alive] = *leader_bound_;
  if (streams.size() > 2 * alive) {
    std::erase_if(streams, [](const auto& stream) { return stream.expired(); });
    alive = streams.size();
  }
  streams.push_back(end);
}

void EtcdStore::end_leader_bound_streams() {
  for (const auto& stream : std::exchange(*leader_bound_, {}).streams) {
    if (const auto end = stream.lock()) {
      (*end)();
    }
  }
}

GrpcStatus etcd_error(GrpcCode code, std::string_view text) {
  return {code, "etcdserver: " + std::string(text)};
}

GrpcStatus status_of(const Refused& refused) {
  switch (refused.code) {
    case ErrorCode::not_found:
      return etcd_error(GrpcCode::not_found, "requested lease not found");
    case ErrorCode::busy:
      return etcd_error(GrpcCode::resource_exhausted, "too many requests");
    case ErrorCode::not_leader:
    case ErrorCode::no_quorum:
    case ErrorCode::unavailable:
      return etcd_error(GrpcCode::unavailable, "no leader");
    case ErrorCode::read_only_disk:
      return etcd_error(GrpcCode::resource_exhausted, "mvcc: database space exceeded");
    case ErrorCode::compacted:
      return etcd_error(GrpcCode::out_of_range, "mvcc: required revision has been compacted");
    case ErrorCode::not_yet:
      return etcd_error(GrpcCode::out_of_range, "mvcc: required revision is a future revision");
    case ErrorCode::key_missing:
      return etcd_error(GrpcCode::invalid_argument, "key not found");
    case ErrorCode::key_repeated:
      return etcd_error(GrpcCode::invalid_argument, "duplicate key given in txn request");
    case ErrorCode::unauthenticated:
      return etcd_error(GrpcCode::unauthenticated, "invalid auth token");
    case ErrorCode::forbidden:
      return etcd_error(GrpcCode::permission_denied, "permission denied");
    case ErrorCode::auth_changed:
      return etcd_error(GrpcCode::invalid_argument, "revision of auth store is old");
    case ErrorCode::conflict:
      return {GrpcCode::failed_precondition, "graftd: " + refused.message};
    case ErrorCode::bad_request:
      break;
  }
  return {GrpcCode::invalid_argument, "graftd: " + refused.message};
}

// Of a write whose outcome nobody knows, clients must not believe that it can be sent again.
GrpcStatus status_of(const Outcome& outcome) {
  if (const auto* refused = std::get_if<Refused>(&outcome)) {
    return status_of(*refused);
  }
  return {GrpcCode::unknown, "context deadline exceeded"};
}

}  // namespace graftd
