#include "core/configuration.hpp"

#include "core/bytes.hpp"

namespace graftd {

namespace {

// The bits of the flags byte in an encoded member.
constexpr std::uint8_t auto_promote_flag = 1;
constexpr std::uint8_t min_incarnation_flag = 2;
constexpr std::uint8_t quota_flag = 4;

std::vector<NodeId> members_with_role(const Configuration& configuration, MemberRole role) {
  std::vector<NodeId> ids;
  ids.reserve(configuration.members.size());
  for (const auto& [id, member] : configuration.members) {
    if (member.role == role) {
      ids.push_back(id);
    }
  }
  return ids;
}

}  // namespace

bool Configuration::is_voter(const NodeId& id) const {
  const Member* member = find(id);
  return member != nullptr && member->role == MemberRole::voter;
}

const Member* Configuration::find(const NodeId& id) const {
  const auto found = members.find(id);
  return found == members.end() ? nullptr : &found->second;
}

std::vector<NodeId> Configuration::voters() const {
  return members_with_role(*this, MemberRole::voter);
}

std::vector<NodeId> Configuration::learners() const {
  return members_with_role(*this, MemberRole::learner);
}

std::vector<StorageId> Configuration::voter_storage_ids() const {
  std::vector<StorageId> storage_ids;
  for (const auto& [id, member] : members) {
    if (member.role == MemberRole::voter) {
      storage_ids.push_back(member.storage_id);
    }
  }
  return storage_ids;
}

void write_configuration(ByteWriter& out, const Configuration& configuration) {
  out.varint(configuration.members.size());
  for (const auto& [id, member] : configuration.members) {
    out.text(id.text);
    write_member(out, member);
  }
  out.fixed64(configuration.hash_key.low);
  out.fixed64(configuration.hash_key.high);
}

Configuration read_configuration(ByteReader& in) {
  Configuration configuration;
  const std::uint64_t count = in.list_size(5);
  for (std::uint64_t i = 0; i < count; ++i) {
    NodeId id{std::string(in.text())};
    configuration.members[id] = read_member(in);
  }
  configuration.hash_key = {.low = in.fixed64(), .high = in.fixed64()};
  return configuration;
}

void write_member(ByteWriter& out, const Member& member) {
  out.boolean(member.role == MemberRole::voter);
  const bool has_min_incarnation = member.min_incarnation != Incarnation{};
  out.byte((member.auto_promote ? auto_promote_flag : 0) |
           (has_min_incarnation ? min_incarnation_flag : 0) |
           (member.quota_bytes != 0 ? quota_flag : 0));
  out.text(member.raft_address);
  out.text(member.http_address);
  out.varint(member.storage_id.value);
  if (has_min_incarnation) {
    out.varint(member.min_incarnation.value);
  }
  if (member.quota_bytes != 0) {
    out.varint(member.quota_bytes);
  }
}

Member read_member(ByteReader& in) {
  Member member;
  member.role = in.boolean() ? MemberRole::voter : MemberRole::learner;
  const std::uint8_t flags = in.byte();
  member.auto_promote = (flags & auto_promote_flag) != 0;
  member.raft_address = in.text();
  member.http_address = in.text();
  member.storage_id = {in.varint()};
  if ((flags & min_incarnation_flag) != 0) {
    member.min_incarnation = {in.varint()};
  }
  if ((flags & quota_flag) != 0) {
    member.quota_bytes = in.varint();
  }
  if ((flags & ~(auto_promote_flag | min_incarnation_flag | quota_flag)) != 0) {
    in.fail();
  }
  return member;
}

}  // namespace graftd
