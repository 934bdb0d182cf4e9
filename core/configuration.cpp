#include "core/configuration.hpp"

#include "core/bytes.hpp"

namespace graftd {

namespace {

// The bits of the flags byte in an encoded member.
constexpr std::uint8_t promote_flag = 1;
constexpr std::uint8_t since_flag = 2;

std::vector<NodeId> members_with(const Configuration& configuration, MemberRole role) {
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

std::vector<NodeId> Configuration::voters() const { return members_with(*this, MemberRole::voter); }

std::vector<NodeId> Configuration::learners() const {
  return members_with(*this, MemberRole::learner);
}

std::vector<Digest> Configuration::voter_directories() const {
  std::vector<Digest> directories;
  for (const auto& [id, member] : members) {
    if (member.role == MemberRole::voter) {
      directories.push_back({member.directory.value});
    }
  }
  return directories;
}

void write_configuration(ByteWriter& out, const Configuration& configuration) {
  out.number(configuration.members.size());
  for (const auto& [id, member] : configuration.members) {
    out.text(id.text);
    write_member(out, member);
  }
}

Configuration read_configuration(ByteReader& in) {
  Configuration configuration;
  const std::uint64_t members = in.count(5);
  for (std::uint64_t i = 0; i < members; ++i) {
    NodeId id{std::string(in.text())};
    configuration.members[id] = read_member(in);
  }
  return configuration;
}

void write_member(ByteWriter& out, const Member& member) {
  out.boolean(member.role == MemberRole::voter);
  const bool has_since = member.since != Incarnation{};
  out.byte((member.promote ? promote_flag : 0) | (has_since ? since_flag : 0));
  out.text(member.raft_address);
  out.text(member.http_address);
  out.number(member.directory.value);
  if (has_since) {
    out.number(member.since.value);
  }
}

Member read_member(ByteReader& in) {
  Member member;
  member.role = in.boolean() ? MemberRole::voter : MemberRole::learner;
  const std::uint8_t flags = in.byte();
  member.promote = (flags & promote_flag) != 0;
  member.raft_address = in.text();
  member.http_address = in.text();
  member.directory = {in.number()};
  if ((flags & since_flag) != 0) {
    member.since = {in.number()};
  }
  if ((flags & ~(promote_flag | since_flag)) != 0) {
    in.fail();
  }
  return member;
}

}  // namespace graftd
