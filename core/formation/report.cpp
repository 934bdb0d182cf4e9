#include "core/formation/report.hpp"

#include "core/base/bytes.hpp"
#include "core/kv/command.hpp"
#include "core/kv/quota/quota.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace graftd::formation {

namespace {

// A follower keeps naming its last leader, so only a recent contact counts.
constexpr std::int64_t leader_contact_ms_max = 1000;
constexpr Index first_entry{1};  // It is always a configuration.

bool is_valid_join(const kv::JoinRequest& join) {
  return join.storage_id.value != 0 && !address_of_url(join.raft_address).empty() &&
         (join.peer_urls.empty() || are_valid_peer_urls(join.peer_urls)) &&
         std::max({join.quota_bytes, join.strict_quota_bytes, join.disk_quota_bytes}) <=
             kv::quota_bytes_max;
}

void write_etcd_log(ByteWriter& out, const EtcdLog& log) {
  out.fixed64(log.source_id);
  out.fixed64(log.member_id);
  out.varint(log.last_term.value);
  out.varint(log.last_index.value);
  out.varint(log.commit_index.value);
  write_configuration(out, {.members = {}, .unstarted = log.members});
  out.boolean(log.is_restored);
  out.boolean(log.is_convertible);
  out.boolean(log.is_fenced);
}

EtcdLog read_etcd_log(ByteReader& in) {
  EtcdLog log{.source_id = in.fixed64(),
              .member_id = in.fixed64(),
              .last_term = {in.varint()},
              .last_index = {in.varint()},
              .commit_index = {in.varint()},
              .members = read_configuration(in).unstarted,
              .is_restored = in.boolean(),
              .is_convertible = in.boolean(),
              .is_fenced = in.boolean()};
  if (std::ranges::any_of(log.members,
                          [](const auto& member) { return member.second.peer_urls.empty(); })) {
    in.fail();
  }
  return log;
}

}  // namespace

std::optional<bool> EtcdHistory::matches(const EtcdCheckpoint& other) const {
  if (other.index == Index{} || other.index > last_index) {
    return std::nullopt;
  }
  const auto next = revisions.upper_bound(other.index);
  if (next == revisions.begin() ? other.revision > next->second
                                : other.revision != std::prev(next)->second) {
    return false;
  }
  if (other.revision < first_revision) {
    return std::nullopt;
  }
  return digests[other.revision.value - first_revision.value] == other.digest;
}

View view_of(const raft::Identity& identity, const replica::RecoveredState& stored) {
  const kv::SnapshotMetadata& snapshot = stored.snapshot.metadata;
  View view{.cluster = identity.cluster,
            .storage_id = identity.storage_id,
            .configuration = snapshot.configuration,
            .has_data = !stored.entries.empty() || snapshot.position.index != Index{},
            .may_have_writes = stored.base.index > first_entry,
            .last_index = stored.entries.empty() ? stored.base.index : stored.entries.back().index,
            .last_term = stored.entries.empty() ? stored.base.term : stored.entries.back().term,
            .configuration_index = snapshot.configuration_index};
  for (const Entry& entry : stored.entries) {
    if (std::optional<Configuration> configuration = decode_configuration_entry(entry.payload)) {
      view.configuration = *std::move(configuration);
      view.configuration_index = entry.index;
    } else if (!view.may_have_writes) {
      view.may_have_writes = kv::decode_command(entry.payload) != kv::Command(kv::Noop{});
    }
  }
  const Member* self = view.configuration.find(identity.node);
  const auto is_still_lost = [self](Incarnation lost) {
    return lost != Incarnation{} && (self == nullptr || self->min_incarnation <= lost);
  };
  view.is_rolled_back = is_still_lost(stored.lost_incarnation);
  if (is_still_lost(stored.damaged_incarnation)) {
    view.awaits_readmission = true;
    view.has_data = true;
    view.may_have_writes = true;
  }
  return view;
}

View view_of(const raft::Identity& identity, const replica::Replica& replica, Instant now) {
  const kv::StatusResponse status = replica.status(now);
  const bool has_leader = status.leader && status.leader_contact_ms >= 0 &&
                          status.leader_contact_ms <= leader_contact_ms_max;
  return {.cluster = identity.cluster,
          .storage_id = identity.storage_id,
          .configuration = replica.configuration(),
          .has_data = status.last_index != Index{},
          .may_have_writes = status.commit_index > first_entry,
          .last_index = status.last_index,
          .last_term = status.last_term,
          .configuration_index = replica.configuration_index(),
          .is_rolled_back = status.is_rolled_back,
          .is_running = true,
          .is_committed = replica.configuration_is_committed(),
          .has_leader = has_leader,
          .is_current = has_leader && status.is_caught_up(),
          .has_recovered = !status.is_recovering(),
          .is_leader = status.role == RaftRole::leader,
          .is_majority_rolled_back = status.is_majority_rolled_back,
          .disputed_entry = status.disputed_index != Index{}
                                ? replica.position_at(status.disputed_index)
                                : std::nullopt};
}

std::string encode_query(const Query& query) {
  std::string body;
  ByteWriter out(body);
  out.varint(query.entry_index.value);
  out.text(query.cluster.text);
  out.fixed64(query.backup_id);
  out.boolean(query.join.has_value());
  if (query.join) {
    kv::write_request(out, *query.join);
  }
  out.text(query.address);
  out.text(query.call_back);
  return body;
}

std::optional<Query> decode_query(std::string_view body) {
  ByteReader in(body);
  Query query{
      .entry_index = {in.varint()}, .cluster = {std::string(in.text())}, .backup_id = in.fixed64()};
  if (in.boolean()) {
    const kv::Request request = kv::read_request(in);
    const auto* join = std::get_if<kv::JoinRequest>(&request);
    if (join == nullptr || !is_valid_join(*join)) {
      return std::nullopt;
    }
    query.join = *join;
  }
  query.address = in.text();
  query.call_back = in.text();
  return in.ok() ? std::optional(std::move(query)) : std::nullopt;
}

std::string encode_report(Report report) {
  report.configuration.hash_key = {};
  std::string body;
  ByteWriter out(body);
  out.text(report.node.text);
  out.text(report.peer_address);
  write_lineage(out, report.lineage);
  out.fixed64(report.list_id);
  write_urls(out, report.voters);
  out.text(report.listed_as);
  out.boolean(report.can_create);
  out.text(report.candidate);
  out.boolean(report.etcd.has_value());
  if (report.etcd) {
    write_etcd_log(out, *report.etcd);
  }
  out.text(report.cluster.text);
  out.fixed64(report.storage_id.value);
  write_configuration(out, report.configuration);
  out.varint(report.configuration_index.value);
  out.boolean(report.is_committed);
  out.boolean(report.is_current);
  out.boolean(report.is_leader);
  out.boolean(report.is_established);
  out.boolean(report.has_just_forced);
  out.varint(report.last_index.value);
  out.varint(report.entry_term.value);
  out.boolean(report.has_joined);
  out.text(report.join_rejection);
  out.boolean(report.is_starting);
  out.text(report.stored_cluster.text);
  out.varint(report.last_term.value);
  out.fixed64(report.entry_hash.value);
  out.boolean(report.wants_force);
  write_urls(out, report.abandoned);
  write_urls(out, report.matching);
  write_urls(out, report.differing);
  if (report.etcd) {
    out.varint(report.etcd->checkpoint.index.value);
    out.varint(report.etcd->checkpoint.revision.value);
    out.fixed64(report.etcd->checkpoint.digest.value);
    out.fixed64(report.etcd->leases_and_users.value);
  }
  out.boolean(report.is_rolled_back);
  out.boolean(report.is_majority_rolled_back);
  return body;
}

std::optional<Report> decode_report(std::string_view body) {
  ByteReader in(body);
  Report report{.node = {std::string(in.text())},
                .peer_address = std::string(in.text()),
                .lineage = read_lineage(in),
                .list_id = in.fixed64(),
                .voters = read_urls(in),
                .listed_as = std::string(in.text()),
                .can_create = in.boolean(),
                .candidate = std::string(in.text()),
                .etcd = in.boolean() ? std::optional(read_etcd_log(in)) : std::nullopt,
                .cluster = {std::string(in.text())},
                .storage_id = {in.fixed64()},
                .configuration = read_configuration(in),
                .configuration_index = {in.varint()},
                .is_committed = in.boolean(),
                .is_current = in.boolean(),
                .is_leader = in.boolean(),
                .is_established = in.boolean(),
                .has_just_forced = in.boolean(),
                .last_index = {in.varint()},
                .entry_term = {in.varint()},
                .has_joined = in.boolean(),
                .join_rejection = std::string(in.text()),
                .is_starting = in.boolean(),
                .stored_cluster = {std::string(in.text())},
                .last_term = {in.varint()},
                .entry_hash = {in.fixed64()},
                .wants_force = in.boolean(),
                .abandoned = read_urls(in),
                .matching = read_urls(in),
                .differing = read_urls(in)};
  if (report.etcd) {
    report.etcd->checkpoint = {{in.varint()}, {in.varint()}, {in.fixed64()}};
    report.etcd->leases_and_users = {in.fixed64()};
  }
  if (in.remaining() > 0) {  // During an upgrade, a member of 0.3.0 sends no more.
    report.is_rolled_back = in.boolean();
    report.is_majority_rolled_back = in.boolean();
  }
  return in.ok() ? std::optional(std::move(report)) : std::nullopt;
}

void set_queried_entry(Report& report, const Query& query, const replica::Replica& replica) {
  const Position entry = replica.position_at(query.entry_index).value_or(Position{});
  report.entry_term = entry.term;
  report.entry_hash = entry.log_hash;
}

void set_join_result(Report& report, const kv::Response& response) {
  report.has_joined = std::holds_alternative<kv::AppliedResponse>(response);
  const auto* error = std::get_if<kv::Error>(&response);
  if (error != nullptr && error->code == kv::ErrorCode::conflict) {
    report.join_rejection = error->message;
  }
}

}  // namespace graftd::formation
