#include "cmd/node/log/messages.hpp"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <ranges>
#include <utility>

namespace graftd::nodelog {

namespace {

std::string member_role_field(const Member& member) {
  return member.role == MemberRole::voter ? "voter" : "learner";
}

// Returns nullopt if the difference is of no interest to an operator.
std::optional<logging::Message> describe_member_change(const Member& old_member,
                                                       const Member& new_member) {
  if (old_member.storage_id != new_member.storage_id && old_member.storage_id.value != 0) {
    return logging::Message{"member rejoined with an empty data directory",
                            {{"role", member_role_field(new_member)}}};
  }
  if (old_member.role != new_member.role) {
    return logging::Message{new_member.role == MemberRole::voter ? "member promoted"
                                                                 : "member demoted"};
  }
  if (old_member.raft_address.empty() && !new_member.raft_address.empty()) {
    return logging::Message{"member address recorded", {{"address", new_member.raft_address}}};
  }
  if (old_member.raft_address != new_member.raft_address) {
    return logging::Message{
        "member address changed",
        {{"address", new_member.raft_address}, {"previous_address", old_member.raft_address}}};
  }
  return std::nullopt;
}

}  // namespace

std::map<NodeId, logging::Message> describe_member_changes(const Configuration& old_configuration,
                                                           const Configuration& new_configuration) {
  std::map<NodeId, logging::Message> changes;
  const auto add_change = [&](const NodeId& id, logging::Message change) {
    change.fields.insert(change.fields.begin(), logging::Field("member", id.text));
    change.fields.emplace_back("voters", nodes_field(new_configuration.voters()));
    changes[id] = std::move(change);
  };
  for (const auto& [id, member] : old_configuration.members) {
    if (!new_configuration.contains(id)) {
      add_change(id, logging::Message{"member removed"});
    }
  }
  for (const auto& [id, member] : new_configuration.members) {
    const Member* old_member = old_configuration.find(id);
    if (old_member == nullptr) {
      add_change(id,
                 logging::Message{
                     "member added",
                     {{"address", member.raft_address}, {"role", member_role_field(member)}}});
    } else if (const std::optional<logging::Message> change =
                   describe_member_change(*old_member, member)) {
      add_change(id, *change);
    }
  }
  return changes;
}

logging::Message disk_space_message(const replica::DiskSpaceChange& change) {
  const std::string available = fmt::format("{}MiB", change.free_bytes >> 20);
  if (change.space == DiskSpace::enough) {
    return logging::Message{"disk space recovered", {{"free", available}}};
  }
  if (change.space == DiskSpace::low) {
    return logging::Message{"disk space is low; rejecting writes as leader",
                            {{"free", available},
                             {"hint",
                              "free some space, or delete keys and compact the history; if enough "
                              "is free, check the inodes and the disk quota"}}};
  }
  return logging::Message{"disk is full; not voting or acknowledging entries until space is freed"};
}

std::string nodes_field(const std::vector<NodeId>& nodes) {
  return fmt::to_string(fmt::join(nodes | std::views::transform(&NodeId::text), ","));
}

}  // namespace graftd::nodelog
