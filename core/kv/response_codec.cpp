#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "core/kv/command.hpp"
#include "core/kv/deferred_reads.hpp"
#include "core/kv/request.hpp"

// The encoding of the response that the leader returns to a follower that forwarded a request.

namespace graftd::kv {

namespace {

void write_deferred_reads(ByteWriter& out, const std::vector<DeferredRead>& reads) {
  out.varint(reads.size());
  for (const DeferredRead& read : reads) {
    out.varint(read.position);
    write_range_op(out, read.op);
    out.byte(read.is_within_revision ? 1 : 0);
  }
}

// Fails the reader unless the reads fit the result and the revision of `txn`.
std::vector<DeferredRead> read_deferred_reads(ByteReader& in, const TxnResponse& txn) {
  std::vector<DeferredRead> reads;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const std::uint64_t position = in.varint();
    DeferredRead read{.position = static_cast<std::uint32_t>(position), .op = read_range_op(in)};
    const std::uint8_t is_within_revision = in.byte();
    read.is_within_revision = is_within_revision == 1;
    if (read.position != position || is_within_revision > 1 || read.op.revision > txn.revision) {
      in.fail();
    }
    reads.push_back(std::move(read));
  }
  if (in.ok() && !reads.empty() && !DeferredReads::is_valid(txn.result, reads)) {
    in.fail();
  }
  return reads;
}

enum class ResponseKind : std::uint8_t {
  applied = 1,
  not_found = 3,
  members = 4,
  error = 5,
  unknown = 6,
  txn = 8,
  keep_alive = 9,
  leases = 10,
};

void write_kind(ByteWriter& out, ResponseKind kind) { out.byte(static_cast<std::uint8_t>(kind)); }

void write_member_status(ByteWriter& out, const MemberStatus& status) {
  out.text(status.id.text);
  write_member(out, status.member);
  out.boolean(status.is_leader);
  out.boolean(status.reachable);
  out.varint(status.match_index.value);
  out.boolean(status.lag.has_value());
  out.varint(status.lag.value_or(0));
  out.signed_varint(status.last_contact_us);
}

MemberStatus read_member_status(ByteReader& in) {
  MemberStatus status;
  status.id.text = in.text();
  status.member = read_member(in);
  status.is_leader = in.boolean();
  status.reachable = in.boolean();
  status.match_index = {in.varint()};
  const bool has_lag = in.boolean();
  const std::uint64_t lag = in.varint();
  status.lag = has_lag ? std::optional(lag) : std::nullopt;
  status.last_contact_us = in.signed_varint();
  return status;
}

MembersResponse read_members(ByteReader& in) {
  MembersResponse response;
  response.members.resize(in.list_size(11));
  for (MemberStatus& status : response.members) {
    status = read_member_status(in);
  }
  return response;
}

Error read_error(ByteReader& in) {
  Error error;
  const std::uint8_t code = in.byte();
  if (code > static_cast<std::uint8_t>(ErrorCode::quorum_timeout)) {
    in.fail();
  }
  error.code = static_cast<ErrorCode>(code);
  error.message = in.text();
  return error;
}

void write_renewals(ByteWriter& out, const KeepAliveResponse& response) {
  out.varint(response.renewals.size());
  for (const LeaseRenewal& renewal : response.renewals) {
    out.varint(renewal.lease.value);
    out.signed_varint(renewal.ttl.count());
  }
}

KeepAliveResponse read_renewals(ByteReader& in) {
  KeepAliveResponse response;
  response.renewals.resize(in.list_size(2));
  for (LeaseRenewal& renewal : response.renewals) {
    renewal = {.lease = {in.varint()}, .ttl = Duration(in.signed_varint())};
  }
  if (response.renewals.empty()) {
    in.fail();
  }
  return response;
}

LeasesResponse read_leases(ByteReader& in) {
  LeasesResponse response;
  response.revision = {in.varint()};
  response.more = in.boolean();
  response.leases.resize(in.list_size(5));
  for (LeaseStatus& lease : response.leases) {
    lease.id = {in.varint()};
    lease.ttl = Duration(in.signed_varint());
    lease.remaining = Duration(in.signed_varint());
    lease.key_count = in.varint();
    lease.keys.resize(in.list_size(1));
    for (std::string& key : lease.keys) {
      key = in.text();
    }
  }
  return response;
}

void write_leases(ByteWriter& out, const LeasesResponse& response) {
  out.varint(response.revision.value);
  out.boolean(response.more);
  out.varint(response.leases.size());
  for (const LeaseStatus& lease : response.leases) {
    out.varint(lease.id.value);
    out.signed_varint(lease.ttl.count());
    out.signed_varint(lease.remaining.count());
    out.varint(lease.key_count);
    out.varint(lease.keys.size());
    for (const std::string& key : lease.keys) {
      out.text(key);
    }
  }
}

}  // namespace

void write_response(ByteWriter& out, const Response& response) {
  std::visit(Overloaded{
                 [&](const AppliedResponse& applied) {
                   write_kind(out, ResponseKind::applied);
                   out.varint(applied.index.value);
                   out.varint(applied.revision.value);
                 },
                 [&](const GetResponse&) {
                   abort_on_invariant_violation("a read of a key is never forwarded");
                 },
                 [&](const NotFound&) { write_kind(out, ResponseKind::not_found); },
                 [&](const MembersResponse& members) {
                   write_kind(out, ResponseKind::members);
                   out.varint(members.members.size());
                   for (const MemberStatus& status : members.members) {
                     write_member_status(out, status);
                   }
                 },
                 [&](const StatusResponse&) {
                   abort_on_invariant_violation("a status response is never forwarded");
                 },
                 [&](const PagesResponse&) {
                   abort_on_invariant_violation("a read of pages is never forwarded");
                 },
                 [&](const ValuesResponse&) {
                   abort_on_invariant_violation("loaded values are never forwarded");
                 },
                 [&](const WatchResponse&) {
                   abort_on_invariant_violation("a watch response is never forwarded");
                 },
                 [&](const Error& error) {
                   write_kind(out, ResponseKind::error);
                   out.byte(static_cast<std::uint8_t>(error.code));
                   out.text(error.message);
                 },
                 [&](const UnknownOutcome& unknown) {
                   write_kind(out, ResponseKind::unknown);
                   out.text(unknown.message);
                 },
                 [&](const RangeResponse&) {
                   abort_on_invariant_violation("a read of a range is never forwarded");
                 },
                 [&](const TxnResponse& txn) {
                   write_kind(out, ResponseKind::txn);
                   out.varint(txn.index.value);
                   out.varint(txn.revision.value);
                   write_txn_result(out, txn.result);
                   write_deferred_reads(out, txn.deferred_reads);
                 },
                 [&](const KeepAliveResponse& keep_alive) {
                   write_kind(out, ResponseKind::keep_alive);
                   write_renewals(out, keep_alive);
                 },
                 [&](const LeasesResponse& leases) {
                   write_kind(out, ResponseKind::leases);
                   write_leases(out, leases);
                 },
             },
             response);
}

Response read_response(ByteReader& in) {
  switch (static_cast<ResponseKind>(in.byte())) {
    case ResponseKind::applied:
      return AppliedResponse{.index = {in.varint()}, .revision = {in.varint()}};
    case ResponseKind::not_found:
      return NotFound{};
    case ResponseKind::members:
      return read_members(in);
    case ResponseKind::error:
      return read_error(in);
    case ResponseKind::unknown:
      return UnknownOutcome{std::string(in.text())};
    case ResponseKind::txn: {
      TxnResponse txn;
      txn.index = {in.varint()};
      txn.revision = {in.varint()};
      txn.result = read_txn_result(in);
      txn.deferred_reads = read_deferred_reads(in, txn);
      return txn;
    }
    case ResponseKind::keep_alive:
      return read_renewals(in);
    case ResponseKind::leases:
      return read_leases(in);
  }
  in.fail();
  return NotFound{};
}

}  // namespace graftd::kv
