#include "cmd/news/sentences.hpp"

#include <array>
#include <chrono>
#include <utility>

namespace graftd {

namespace {

std::string role_text(const Member& member) {
  return member.role == MemberRole::voter ? "a voter" : "a learner";
}

std::string voters_text(const Configuration& configuration) {
  const std::vector<NodeId> voters = configuration.voters();
  return voters.size() == 1 ? "the only voter is " + list_text(voters)
                            : "the voters are " + list_text(voters);
}

// Nothing when the difference concerns nobody.
std::string change_of(const Member& before, const Member& now) {
  if (before.directory != now.directory && before.directory.value != 0) {
    return "has come back with an empty directory, as " + role_text(now);
  }
  if (before.role != now.role) {
    return now.role == MemberRole::voter ? "was promoted" : "votes no more";
  }
  if (before.raft_address != now.raft_address) {
    return before.raft_address.empty()  // a backup is restored without one
               ? "is reached at " + now.raft_address
               : "has moved from " + before.raft_address + " to " + now.raft_address;
  }
  return "";
}

}  // namespace

std::map<NodeId, std::string> changes_between(const Configuration& before,
                                              const Configuration& now) {
  std::map<NodeId, std::string> changes;
  const auto note = [&](const NodeId& id, const std::string& change) {
    if (!change.empty()) {
      changes[id] = id.text + " " + change + "; " + voters_text(now);
    }
  };
  for (const auto& [id, member] : before.members) {
    if (!now.contains(id)) {
      note(id, "was removed");
    }
  }
  for (const auto& [id, member] : now.members) {
    const Member* old = before.find(id);
    note(id,
         old == nullptr ? "was added at " + member.raft_address + " as " + role_text(member)
                        : change_of(*old, member));
  }
  return changes;
}

std::string loss_of_leadership(std::string_view why) {
  constexpr std::array<std::pair<std::string_view, const char*>, 5> reasons = {{
      {"quorum-lost",
       "it heard no majority of the voters for an election timeout; are the others up, and does "
       "the "
       "network let them through?"},
      {"disk-stalled", "its disk took longer for a write than -disk-stall-timeout allows"},
      {"removed", "it was removed from the cluster"},
      {"message", "another server has begun a newer term"},
      {"forgot", "its directory had lost what it promised earlier"},
  }};
  for (const auto& [name, sentence] : reasons) {
    if (name == why) {
      return sentence;
    }
  }
  return std::string(why);
}

std::string space_sentence(const SpaceLeft& left) {
  const std::string mebibytes = std::to_string(left.free_bytes >> 20);
  switch (left.space) {
    case DiskSpace::enough:
      return "the disk has room again, " + mebibytes + " MiB: everything goes on";
    case DiskSpace::low:
      return "the disk has only " + mebibytes +
             " MiB left: as a leader this node hands over, and it takes no writes of clients until "
             "there is more; free some space, or give a smaller -disk-reserve";
    case DiskSpace::none:
      return "the disk is full: this node neither votes nor acknowledges anything until there is "
             "space; then it goes on by itself";
  }
  return "";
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

std::string list_text(const std::vector<NodeId>& nodes) {
  std::string text;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    text += i == 0 ? "" : i + 1 == nodes.size() ? " and " : ", ";
    text += nodes[i].text;
  }
  return text.empty() ? "nobody" : text;
}

}  // namespace graftd
