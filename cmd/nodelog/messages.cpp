#include "cmd/nodelog/messages.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace graftd {

namespace {

std::string member_role_field(const Member& member) {
  return member.role == MemberRole::voter ? "voter" : "learner";
}

// Returns nullopt if the difference is of no interest to an operator.
std::optional<LogMessage> change_of(const Member& before, const Member& now) {
  if (before.directory != now.directory && before.directory.value != 0) {
    return LogMessage{"member rejoined with an empty data directory",
                      {{"role", member_role_field(now)}}};
  }
  if (before.role != now.role) {
    return LogMessage{now.role == MemberRole::voter ? "member promoted" : "member demoted"};
  }
  if (before.raft_address.empty() && !now.raft_address.empty()) {
    return LogMessage{"member address recorded", {{"address", now.raft_address}}};
  }
  if (before.raft_address != now.raft_address) {
    return LogMessage{"member address changed",
                      {{"address", now.raft_address}, {"previous_address", before.raft_address}}};
  }
  return std::nullopt;
}

}  // namespace

std::map<NodeId, LogMessage> changes_between(const Configuration& before,
                                             const Configuration& now) {
  std::map<NodeId, LogMessage> changes;
  const auto note = [&](const NodeId& id, LogMessage change) {
    change.fields.insert(change.fields.begin(), LogField("member", id.text));
    change.fields.emplace_back("voters", nodes_field(now.voters()));
    changes[id] = std::move(change);
  };
  for (const auto& [id, member] : before.members) {
    if (!now.contains(id)) {
      note(id, LogMessage{"member removed"});
    }
  }
  for (const auto& [id, member] : now.members) {
    const Member* old = before.find(id);
    if (old == nullptr) {
      note(id,
           LogMessage{"member added",
                      {{"address", member.raft_address}, {"role", member_role_field(member)}}});
    } else if (const std::optional<LogMessage> change = change_of(*old, member)) {
      note(id, *change);
    }
  }
  return changes;
}

LogMessage space_message(const SpaceLeft& left) {
  const std::string available = std::to_string(left.free_bytes >> 20) + "MiB";
  if (left.space == DiskSpace::enough) {
    return LogMessage{"disk space recovered", {{"free", available}}};
  }
  if (left.space == DiskSpace::low) {
    return LogMessage{"disk space is low; rejecting writes as leader",
                      {{"free", available}, {"hint", "free some space or lower -disk-reserve"}}};
  }
  return LogMessage{"disk is full; not voting or acknowledging entries until space is freed"};
}

std::string short_text(Duration duration) {
  using std::chrono::milliseconds, std::chrono::seconds, std::chrono::minutes;
  if (duration < seconds(1)) {
    return std::to_string(duration / milliseconds(1)) + " ms";
  }
  if (duration < minutes(1)) {
    const auto tenths = duration / milliseconds(100);
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
  }
  if (duration < minutes(100)) {
    return std::to_string(duration / minutes(1)) + " min";
  }
  return std::to_string(duration / std::chrono::hours(1)) + " h";
}

std::string duration_field(Duration duration) {
  std::string text = short_text(duration);
  std::erase(text, ' ');
  if (text.ends_with("min")) {
    text.resize(text.size() - 2);
  }
  return text;
}

std::string nodes_field(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId& node : nodes) {
    text += text.empty() ? "" : ",";
    text += node.text;
  }
  return text;
}

}  // namespace graftd
