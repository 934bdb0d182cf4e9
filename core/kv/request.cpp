#include "core/kv/request.hpp"

#include "core/ensure.hpp"
#include "core/kv/command.hpp"
#include "core/overloaded.hpp"

namespace graftd {

namespace {

enum class RequestKind : std::uint8_t {
  get = 1,
  put = 2,
  del = 3,
  join = 4,
  remove = 5,
  transfer = 6,
  members = 7,
  in_session = 8,
  promote = 9,
  list = 10,
  transaction = 11,
  renew = 12,
  leases = 13,
  compact = 14,
};

void put_kind(ByteWriter& out, RequestKind kind) { out.byte(static_cast<std::uint8_t>(kind)); }

PutRequest read_put_request(ByteReader& in) {
  PutRequest put;
  put.pairs.resize(in.count(2));
  for (KeyValue& pair : put.pairs) {
    pair.key = in.text();
    pair.value = in.text();
  }
  return put;
}

void write_session(ByteWriter& out, const std::optional<SessionKey>& session) {
  if (session) {
    put_kind(out, RequestKind::in_session);
    out.text(session->client);
    out.number(session->sequence);
  }
}

void write_put(ByteWriter& out, const PutRequest& it) {
  write_session(out, it.session);
  put_kind(out, RequestKind::put);
  out.number(it.pairs.size());
  for (const KeyValue& pair : it.pairs) {
    out.text(pair.key);
    out.text(pair.value);
  }
}

// A session key comes before the write that it names.
Request read_in_session(ByteReader& in) {
  SessionKey key;
  key.client = in.text();
  key.sequence = in.number();
  switch (static_cast<RequestKind>(in.byte())) {
    case RequestKind::put: {
      PutRequest put = read_put_request(in);
      put.session = std::move(key);
      return put;
    }
    case RequestKind::del:
      return DeleteRequest{std::string(in.text()), std::move(key)};
    case RequestKind::transaction:
      return TransactionRequest{read_transaction(in), std::move(key)};
    case RequestKind::get:
    case RequestKind::join:
    case RequestKind::remove:
    case RequestKind::transfer:
    case RequestKind::members:
    case RequestKind::in_session:
    case RequestKind::promote:
    case RequestKind::list:
    case RequestKind::renew:
    case RequestKind::leases:
    case RequestKind::compact:
      break;
  }
  in.fail();
  return MembersRequest{};
}

JoinRequest read_join(ByteReader& in) {
  JoinRequest join;
  join.id.text = in.text();
  join.raft_address = in.text();
  join.http_address = in.text();
  join.directory = {in.number()};
  join.stay_learner = in.boolean();
  join.enlist_only = in.boolean();
  return join;
}

TransferRequest read_transfer(ByteReader& in) {
  TransferRequest transfer;
  if (in.boolean()) {
    transfer.to = NodeId{std::string(in.text())};
  }
  return transfer;
}

}  // namespace

void write_request(ByteWriter& out, const Request& request) {
  std::visit(overloaded{
                 [&](const GetRequest& it) {
                   put_kind(out, RequestKind::get);
                   out.text(it.key);
                 },
                 [&](const PutRequest& it) { write_put(out, it); },
                 [&](const DeleteRequest& it) {
                   write_session(out, it.session);
                   put_kind(out, RequestKind::del);
                   out.text(it.key);
                 },
                 [&](const JoinRequest& it) {
                   put_kind(out, RequestKind::join);
                   out.text(it.id.text);
                   out.text(it.raft_address);
                   out.text(it.http_address);
                   out.number(it.directory.value);
                   out.boolean(it.stay_learner);
                   out.boolean(it.enlist_only);
                 },
                 [&](const RemoveRequest& it) {
                   put_kind(out, RequestKind::remove);
                   out.text(it.id.text);
                 },
                 [&](const PromoteRequest& it) {
                   put_kind(out, RequestKind::promote);
                   out.text(it.id.text);
                 },
                 [&](const TransferRequest& it) {
                   put_kind(out, RequestKind::transfer);
                   out.boolean(it.to.has_value());
                   if (it.to) {
                     out.text(it.to->text);
                   }
                 },
                 [&](const MembersRequest&) { put_kind(out, RequestKind::members); },
                 [&](const StatusRequest&) {
                   ensure(false, "a status is asked of the server itself, never forwarded");
                 },
                 [&](const WatchRequest&) {
                   ensure(false, "the server that is asked answers a watch, and forwards none");
                 },
                 [&](const ListRequest& it) {
                   put_kind(out, RequestKind::list);
                   write_read(out, {it.keys, it.keys_max, it.at, it.extent});
                 },
                 [&](const TransactionRequest& it) {
                   write_session(out, it.session);
                   put_kind(out, RequestKind::transaction);
                   write_transaction(out, it.transaction);
                 },
                 [&](const RenewRequest& it) {
                   put_kind(out, RequestKind::renew);
                   out.number(it.lease.value);
                 },
                 [&](const LeasesRequest& it) {
                   put_kind(out, RequestKind::leases);
                   out.number(it.lease.value);
                 },
                 [&](const CompactRequest& it) {
                   put_kind(out, RequestKind::compact);
                   out.boolean(it.to.has_value());
                   out.number(it.to.value_or(Revision{}).value);
                 },
             },
             request);
}

Request read_request(ByteReader& in) {
  switch (static_cast<RequestKind>(in.byte())) {
    case RequestKind::get:
      return GetRequest{std::string(in.text()), ReadLevel::linearizable};
    case RequestKind::put:
      return read_put_request(in);
    case RequestKind::del:
      return DeleteRequest{std::string(in.text())};
    case RequestKind::join:
      return read_join(in);
    case RequestKind::remove:
      return RemoveRequest{NodeId{std::string(in.text())}};
    case RequestKind::transfer:
      return read_transfer(in);
    case RequestKind::members:
      return MembersRequest{};
    case RequestKind::in_session:
      return read_in_session(in);
    case RequestKind::promote:
      return PromoteRequest{NodeId{std::string(in.text())}};
    case RequestKind::list: {
      ReadKeys read = read_read(in);
      return ListRequest{.keys = std::move(read.keys),
                         .keys_max = read.keys_max,
                         .at = read.at,
                         .extent = read.extent};
    }
    case RequestKind::transaction:
      return TransactionRequest{read_transaction(in)};
    case RequestKind::renew:
      return RenewRequest{{in.number()}};
    case RequestKind::leases:
      return LeasesRequest{.lease = {in.number()}};
    case RequestKind::compact: {
      const bool has_revision = in.boolean();
      const Revision to{in.number()};
      return CompactRequest{has_revision ? std::optional(to) : std::nullopt};
    }
  }
  in.fail();
  return MembersRequest{};
}

namespace {

std::uint64_t weight_of(const KeyRange& keys) {
  return keys.from.size() + (keys.to ? keys.to->size() : 0);
}

std::uint64_t weight_of(const KeyTransaction& it) {
  const auto held_by = overloaded{
      [](const KeyValue& put) { return put.key.size() + put.value.size(); },
      [](const ChangeKey& put) { return put.key.size() + (put.value ? put.value->size() : 0); },
      [](const EraseKeys& erase) { return weight_of(erase.keys); },
      [](const ReadKeys& read) { return weight_of(read.keys); },
      [](const InnerTransaction& inner) { return weight_of(inner.one.front()); },
      [](const auto& /*of_a_lease*/) { return std::uint64_t{0}; },
  };
  std::uint64_t bytes = 0;
  for (const Comparison& comparison : it.comparisons) {
    bytes += sizeof comparison + weight_of(comparison.keys) + comparison.value.size();
  }
  for (const std::vector<Operation>* operations : {&it.then, &it.otherwise}) {
    for (const Operation& operation : *operations) {
      bytes += sizeof operation + std::visit<std::uint64_t>(held_by, operation);
    }
  }
  return bytes;
}

}  // namespace

std::uint64_t weight_of(const Request& request) {
  constexpr std::uint64_t fixed = 256;
  return fixed +
         std::visit(overloaded{
                        [](const GetRequest& it) -> std::uint64_t { return it.key.size(); },
                        [](const PutRequest& it) -> std::uint64_t {
                          std::uint64_t bytes = 0;
                          for (const KeyValue& pair : it.pairs) {
                            bytes += pair.key.size() + pair.value.size();
                          }
                          return bytes;
                        },
                        [](const DeleteRequest& it) -> std::uint64_t { return it.key.size(); },
                        [](const TransactionRequest& it) { return weight_of(it.transaction); },
                        [](const auto&) -> std::uint64_t { return 0; },
                    },
                    request);
}

}  // namespace graftd
