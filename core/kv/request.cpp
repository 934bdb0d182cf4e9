#include "core/kv/request.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "core/kv/command.hpp"

namespace graftd::kv {

namespace {

enum class RequestKind : std::uint8_t {
  put = 2,
  del = 3,
  join = 4,
  transfer = 6,
  members = 7,
  in_session = 8,
  txn = 11,
  keep_alive = 12,
  leases = 13,
  compact = 14,
  alarm = 20,
  member_change = 21,
  set_auth = 22,
  open_session = 23,
};

void write_kind(ByteWriter& out, RequestKind kind) { out.byte(static_cast<std::uint8_t>(kind)); }

PutRequest read_put_request(ByteReader& in) {
  PutRequest put;
  put.pairs.resize(in.list_size(2));
  for (PutOp& pair : put.pairs) {
    pair.key = in.text();
    pair.value = in.text();
  }
  return put;
}

void write_session_key(ByteWriter& out, const std::optional<SessionKey>& session) {
  if (session) {
    write_kind(out, RequestKind::in_session);
    out.text(session->id);
    out.varint(session->sequence);
  }
}

void write_put_request(ByteWriter& out, const PutRequest& put) {
  write_session_key(out, put.session);
  write_kind(out, RequestKind::put);
  out.varint(put.pairs.size());
  for (const PutOp& pair : put.pairs) {
    out.text(pair.key);
    out.text(pair.value);
  }
}

// Reads a session key and the put, delete or transaction that follows it.
Request read_request_in_session(ByteReader& in) {
  SessionKey key;
  key.id = in.text();
  key.sequence = in.varint();
  switch (static_cast<RequestKind>(in.byte())) {
    case RequestKind::put: {
      PutRequest put = read_put_request(in);
      put.session = std::move(key);
      return put;
    }
    case RequestKind::del:
      return DeleteRequest{std::string(in.text()), std::move(key)};
    case RequestKind::txn:
      return TxnRequest{read_txn(in), std::move(key)};
    case RequestKind::join:
    case RequestKind::transfer:
    case RequestKind::members:
    case RequestKind::in_session:
    case RequestKind::member_change:
    case RequestKind::keep_alive:
    case RequestKind::leases:
    case RequestKind::compact:
    case RequestKind::alarm:
    case RequestKind::set_auth:
    case RequestKind::open_session:
      break;
  }
  in.fail();
  return MembersRequest{};
}

constexpr std::uint8_t add_only_flag = 1;
constexpr std::uint8_t has_disk_quota_flag = 2;

JoinRequest read_join(ByteReader& in) {
  JoinRequest join;
  join.id.text = in.text();
  if (join.id.text.empty()) {
    in.fail();
  }
  join.raft_address = in.text();
  join.http_address = in.text();
  join.storage_id = {in.varint()};
  join.stay_learner = in.boolean();
  const std::uint8_t flags = in.byte();
  if (flags > (add_only_flag | has_disk_quota_flag)) {
    in.fail();
  }
  join.add_only = (flags & add_only_flag) != 0;
  join.disk_quota_bytes = (flags & has_disk_quota_flag) != 0 ? in.varint() : 0;
  join.quota_bytes = in.varint();
  join.strict_quota_bytes = in.varint();
  join.member_id = in.varint();
  join.peer_urls = read_urls(in);
  join.client_urls = read_urls(in);
  return join;
}

void write_join(ByteWriter& out, const JoinRequest& join) {
  write_kind(out, RequestKind::join);
  out.text(join.id.text);
  out.text(join.raft_address);
  out.text(join.http_address);
  out.varint(join.storage_id.value);
  out.boolean(join.stay_learner);
  std::uint8_t flags = 0;
  if (join.add_only) {
    flags |= add_only_flag;
  }
  if (join.disk_quota_bytes != 0) {
    flags |= has_disk_quota_flag;
  }
  out.byte(flags);
  if (join.disk_quota_bytes != 0) {
    out.varint(join.disk_quota_bytes);
  }
  out.varint(join.quota_bytes);
  out.varint(join.strict_quota_bytes);
  out.varint(join.member_id);
  write_urls(out, join.peer_urls);
  write_urls(out, join.client_urls);
}

void write_member_change(ByteWriter& out, const MemberChangeRequest& change) {
  write_kind(out, RequestKind::member_change);
  out.byte(static_cast<std::uint8_t>(change.action));
  out.fixed64(change.member_id);
  write_urls(out, change.peer_urls);
  out.text(change.name.text);
  out.boolean(change.waits_until_voter);
}

MemberChangeRequest read_member_change(ByteReader& in) {
  const auto action = static_cast<MemberChangeRequest::Action>(in.byte());
  if (action > MemberChangeRequest::Action::remove) {
    in.fail();
  }
  return {.action = action,
          .member_id = in.fixed64(),
          .peer_urls = read_urls(in),
          .name = {std::string(in.text())},
          .waits_until_voter = in.boolean()};
}

TransferRequest read_transfer(ByteReader& in) {
  TransferRequest transfer;
  if (in.boolean()) {
    transfer.to = NodeId{std::string(in.text())};
  }
  return transfer;
}

void write_keep_alive(ByteWriter& out, const KeepAliveRequest& keep_alive) {
  write_kind(out, RequestKind::keep_alive);
  out.varint(keep_alive.leases.size());
  for (const LeaseId id : keep_alive.leases) {
    out.varint(id.value);
  }
}

KeepAliveRequest read_keep_alive(ByteReader& in) {
  KeepAliveRequest keep_alive;
  keep_alive.leases.resize(in.list_size(1));
  for (LeaseId& id : keep_alive.leases) {
    id = {in.varint()};
  }
  if (keep_alive.leases.empty() || keep_alive.leases.size() > KeepAliveRequest::leases_max) {
    in.fail();
  }
  return keep_alive;
}

void write_leases_request(ByteWriter& out, const LeasesRequest& leases) {
  write_kind(out, RequestKind::leases);
  out.varint(leases.lease.value);
  out.boolean(leases.with_keys);
  out.varint(leases.after_lease.value);
  out.text(leases.after_key);
}

}  // namespace

std::string_view name_of(MemberChangeRequest::Action action) {
  constexpr std::array<std::string_view, 5> names = {
      "add voter", "add learner", "update member", "promote member", "remove member"};
  return names.at(static_cast<std::size_t>(action));
}

void write_request(ByteWriter& out, const Request& request) {
  std::visit(Overloaded{
                 [&](const GetRequest&) {
                   abort_on_invariant_violation("a read of a key is never forwarded");
                 },
                 [&](const PutRequest& put) { write_put_request(out, put); },
                 [&](const DeleteRequest& del) {
                   write_session_key(out, del.session);
                   write_kind(out, RequestKind::del);
                   out.text(del.key);
                 },
                 [&](const OpenSessionRequest& open) {
                   write_kind(out, RequestKind::open_session);
                   out.text(open.nonce);
                 },
                 [&](const JoinRequest& join) { write_join(out, join); },
                 [&](const MemberChangeRequest& change) { write_member_change(out, change); },
                 [&](const TransferRequest& transfer) {
                   write_kind(out, RequestKind::transfer);
                   out.boolean(transfer.to.has_value());
                   if (transfer.to) {
                     out.text(transfer.to->text);
                   }
                 },
                 [&](const MembersRequest&) { write_kind(out, RequestKind::members); },
                 [&](const StatusRequest&) {
                   abort_on_invariant_violation("a status request is never forwarded");
                 },
                 [&](const WatchRequest&) {
                   abort_on_invariant_violation("a watch request is never forwarded");
                 },
                 [&](const RangeRequest&) {
                   abort_on_invariant_violation("a read of a range is never forwarded");
                 },
                 [&](const TxnRequest& txn) {
                   write_session_key(out, txn.session);
                   write_kind(out, RequestKind::txn);
                   write_txn(out, txn.txn);
                 },
                 [&](const KeepAliveRequest& keep_alive) { write_keep_alive(out, keep_alive); },
                 [&](const LeasesRequest& leases) { write_leases_request(out, leases); },
                 [&](const AlarmRequest& set) {
                   write_kind(out, RequestKind::alarm);
                   write_alarm(out, set.alarm);
                   out.boolean(set.is_active);
                 },
                 [&](const PagesRequest&) {
                   abort_on_invariant_violation("a read of pages is never forwarded");
                 },
                 [&](const ValuesRequest&) {
                   abort_on_invariant_violation("a load of values is never forwarded");
                 },
                 [&](const GetAuthRequest&) {
                   abort_on_invariant_violation("a read of the users is never forwarded");
                 },
                 [&](const SetAuthRequest& set) {
                   write_kind(out, RequestKind::set_auth);
                   write_auth_record(out, set.record);
                 },
                 [&](const CompactRequest& compact) {
                   write_kind(out, RequestKind::compact);
                   out.boolean(compact.revision.has_value());
                   out.varint(compact.revision.value_or(Revision{}).value);
                 },
             },
             request);
}

Request read_request(ByteReader& in) {
  switch (static_cast<RequestKind>(in.byte())) {
    case RequestKind::put:
      return read_put_request(in);
    case RequestKind::del:
      return DeleteRequest{std::string(in.text())};
    case RequestKind::join:
      return read_join(in);
    case RequestKind::member_change:
      return read_member_change(in);
    case RequestKind::transfer:
      return read_transfer(in);
    case RequestKind::members:
      return MembersRequest{};
    case RequestKind::open_session:
      return OpenSessionRequest{std::string(in.text())};
    case RequestKind::in_session:
      return read_request_in_session(in);
    case RequestKind::txn:
      return TxnRequest{read_txn(in)};
    case RequestKind::keep_alive:
      return read_keep_alive(in);
    case RequestKind::leases:
      return LeasesRequest{.lease = {in.varint()},
                           .with_keys = in.boolean(),
                           .after_lease = {in.varint()},
                           .after_key = std::string(in.text())};
    case RequestKind::alarm:
      return AlarmRequest{read_alarm(in), in.boolean()};
    case RequestKind::set_auth:
      return SetAuthRequest{read_auth_record(in)};
    case RequestKind::compact: {
      const bool has_revision = in.boolean();
      const Revision revision{in.varint()};
      return CompactRequest{has_revision ? std::optional(revision) : std::nullopt};
    }
  }
  in.fail();
  return MembersRequest{};
}

namespace {

std::uint64_t approximate_bytes(const KeyRange& range) {
  return range.from.size() + (range.to ? range.to->size() : 0);
}

std::uint64_t approximate_bytes(const Txn& txn) {
  const auto operation_bytes = Overloaded{
      [](const PutOp& put) { return put.key.size() + put.value.size(); },
      [](const UpdateOp& put) { return put.key.size() + (put.value ? put.value->size() : 0); },
      [](const DeleteRangeOp& del) { return approximate_bytes(del.range); },
      [](const RangeOp& op) { return approximate_bytes(op.range); },
      [](const NestedTxn& nested) { return approximate_bytes(nested.nested.front()); },
      [](const auto& /*lease_operation*/) { return std::uint64_t{0}; },
  };
  std::uint64_t bytes = 0;
  for (const Comparison& comparison : txn.comparisons) {
    bytes += sizeof comparison + approximate_bytes(comparison.range) + comparison.value.size();
  }
  for (const std::vector<Operation>* operations : {&txn.then_ops, &txn.else_ops}) {
    for (const Operation& operation : *operations) {
      bytes += sizeof operation + std::visit<std::uint64_t>(operation_bytes, operation);
    }
  }
  return bytes;
}

}  // namespace

std::uint64_t approximate_bytes(const Request& request) {
  constexpr std::uint64_t overhead = 256;
  // A keep-alive also takes memory in the response and in a checkpoint.
  constexpr std::uint64_t keep_alive_bytes = 48;
  return overhead +
         std::visit(
             Overloaded{
                 [](const GetRequest& get) -> std::uint64_t { return get.key.size(); },
                 [](const PutRequest& put) -> std::uint64_t {
                   std::uint64_t bytes = 0;
                   for (const PutOp& pair : put.pairs) {
                     bytes += pair.key.size() + pair.value.size();
                   }
                   return bytes;
                 },
                 [](const DeleteRequest& del) -> std::uint64_t { return del.key.size(); },
                 [](const RangeRequest& read) { return approximate_bytes(read.range); },
                 [](const PagesRequest& pages) {
                   std::uint64_t bytes = 0;
                   for (const RangeRequest& read : pages.ranges) {
                     bytes += sizeof(read) + approximate_bytes(read.range);
                   }
                   return bytes;
                 },
                 [](const TxnRequest& txn) { return approximate_bytes(txn.txn); },
                 [](const KeepAliveRequest& keep_alive) -> std::uint64_t {
                   return keep_alive.leases.size() * keep_alive_bytes;
                 },
                 [](const SetAuthRequest& set) -> std::uint64_t { return set.record.bytes.size(); },
                 [](const auto&) -> std::uint64_t { return 0; },
             },
             request);
}

}  // namespace graftd::kv

template struct graftd::LargeVariant<graftd::kv::Request::Variant>;
template struct graftd::LargeVariant<graftd::kv::Response::Variant>;
