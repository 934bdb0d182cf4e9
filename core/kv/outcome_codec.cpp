#include "core/ensure.hpp"
#include "core/kv/command.hpp"
#include "core/kv/request.hpp"
#include "core/overloaded.hpp"

// Outcomes as they travel from the leader to who forwarded a request.

namespace graftd {

namespace {

enum class OutcomeKind : std::uint8_t {
  applied = 1,
  found = 2,
  missing = 3,
  members = 4,
  refused = 5,
  unknown = 6,
  listed = 7,
  decided = 8,
  renewed = 9,
  leases = 10,
};

void put_kind(ByteWriter& out, OutcomeKind kind) { out.byte(static_cast<std::uint8_t>(kind)); }

void write_report(ByteWriter& out, const MemberReport& report) {
  out.text(report.id.text);
  write_member(out, report.member);
  out.boolean(report.leader);
  out.boolean(report.reachable);
  out.number(report.match.value);
  out.number(report.lag);
  out.signed_number(report.last_contact_us);
}

MemberReport read_report(ByteReader& in) {
  MemberReport report;
  report.id.text = in.text();
  report.member = read_member(in);
  report.leader = in.boolean();
  report.reachable = in.boolean();
  report.match = {in.number()};
  report.lag = in.number();
  report.last_contact_us = in.signed_number();
  return report;
}

MembersReport read_members(ByteReader& in) {
  MembersReport members;
  members.members.resize(in.count(11));
  for (MemberReport& report : members.members) {
    report = read_report(in);
  }
  return members;
}

Refused read_refused(ByteReader& in) {
  Refused refused;
  const std::uint8_t code = in.byte();
  if (code > static_cast<std::uint8_t>(ErrorCode::auth_changed)) {
    in.fail();
  }
  refused.code = static_cast<ErrorCode>(code);
  refused.message = in.text();
  return refused;
}

LeasesReport read_leases(ByteReader& in) {
  LeasesReport report;
  report.revision = {in.number()};
  report.leases.resize(in.count(5));
  for (LeaseReport& lease : report.leases) {
    lease.id = {in.number()};
    lease.time = Duration(in.signed_number());
    lease.left = Duration(in.signed_number());
    lease.keys_tied = in.number();
    lease.keys.resize(in.count(1));
    for (std::string& key : lease.keys) {
      key = in.text();
    }
  }
  return report;
}

void write_leases(ByteWriter& out, const LeasesReport& report) {
  out.number(report.revision.value);
  out.number(report.leases.size());
  for (const LeaseReport& lease : report.leases) {
    out.number(lease.id.value);
    out.signed_number(lease.time.count());
    out.signed_number(lease.left.count());
    out.number(lease.keys_tied);
    out.number(lease.keys.size());
    for (const std::string& key : lease.keys) {
      out.text(key);
    }
  }
}

}  // namespace

void write_outcome(ByteWriter& out, const Outcome& outcome) {
  std::visit(overloaded{
                 [&](const Applied& it) {
                   put_kind(out, OutcomeKind::applied);
                   out.number(it.index.value);
                   out.number(it.revision.value);
                 },
                 [&](const Found& it) {
                   put_kind(out, OutcomeKind::found);
                   out.text(it.value);
                   out.number(it.revision.value);
                 },
                 [&](const Missing&) { put_kind(out, OutcomeKind::missing); },
                 [&](const MembersReport& it) {
                   put_kind(out, OutcomeKind::members);
                   out.number(it.members.size());
                   for (const MemberReport& report : it.members) {
                     write_report(out, report);
                   }
                 },
                 [&](const StatusReport&) {
                   ensure(false, "a status is asked of the server itself, never forwarded");
                 },
                 [&](const Watched&) {
                   ensure(false, "the server that is asked answers a watch, and forwards none");
                 },
                 [&](const Refused& it) {
                   put_kind(out, OutcomeKind::refused);
                   out.byte(static_cast<std::uint8_t>(it.code));
                   out.text(it.message);
                 },
                 [&](const Unknown& it) {
                   put_kind(out, OutcomeKind::unknown);
                   out.text(it.message);
                 },
                 [&](const Listed& it) {
                   put_kind(out, OutcomeKind::listed);
                   out.number(it.revision.value);
                   out.number(it.current.value);
                   write_listing(out, it.listing);
                 },
                 [&](const Decided& it) {
                   put_kind(out, OutcomeKind::decided);
                   out.number(it.index.value);
                   out.number(it.revision.value);
                   write_decision(out, it.decision);
                 },
                 [&](const Renewed& it) {
                   put_kind(out, OutcomeKind::renewed);
                   out.number(it.lease.value);
                   out.signed_number(it.time.count());
                 },
                 [&](const LeasesReport& it) {
                   put_kind(out, OutcomeKind::leases);
                   write_leases(out, it);
                 },
             },
             outcome);
}

Outcome read_outcome(ByteReader& in) {
  switch (static_cast<OutcomeKind>(in.byte())) {
    case OutcomeKind::applied:
      return Applied{.index = {in.number()}, .revision = {in.number()}};
    case OutcomeKind::found: {
      Found found;
      found.value = in.text();
      found.revision = {in.number()};
      return found;
    }
    case OutcomeKind::missing:
      return Missing{};
    case OutcomeKind::members:
      return read_members(in);
    case OutcomeKind::refused:
      return read_refused(in);
    case OutcomeKind::unknown:
      return Unknown{std::string(in.text())};
    case OutcomeKind::listed: {
      Listed listed;
      listed.revision = {in.number()};
      listed.current = {in.number()};
      listed.listing = read_listing(in);
      return listed;
    }
    case OutcomeKind::decided: {
      Decided decided;
      decided.index = {in.number()};
      decided.revision = {in.number()};
      decided.decision = read_decision(in);
      return decided;
    }
    case OutcomeKind::renewed: {
      Renewed renewed{.lease = {in.number()}, .time = {}};
      renewed.time = Duration(in.signed_number());
      return renewed;
    }
    case OutcomeKind::leases:
      return read_leases(in);
  }
  in.fail();
  return Missing{};
}

}  // namespace graftd
