#include "viz/explain/log_attribution.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace graftd::viz::explain {

void LogAttribution::LogInfo::observe(const ParsedLine& parsed) {
  if (!parsed.needs_inference) {
    return;
  }
  needs_inference = true;
  is_attributed = is_attributed || parsed.self != 0;
  peers.insert(parsed.peers.begin(), parsed.peers.end());
  lists_all_peers = lists_all_peers || is_leader || !parsed.peers.empty();
  for (const LogRecord& record : parsed.records) {
    acts_as_leader =
        acts_as_leader || (record.kind == RecordKind::connection_lost && record.arg1 == 1);
    if (record.kind == RecordKind::following &&
        static_cast<LeaderStatus>(record.subtype) != LeaderStatus::announced) {
      leaders.insert(record.peer != 0 ? record.peer : static_cast<MemberKey>(record.arg1));
    }
    if (record.kind == RecordKind::voters) {
      servers = decode_keys(record.text);
    } else if (record.kind == RecordKind::role_changed) {
      is_leader = static_cast<timeline::Role>(record.subtype) == timeline::Role::leader;
    } else if (record.kind != RecordKind::following) {
      peers.insert(record.peer);
    } else if (is_leader) {
      self_keys.insert(record.peer);
    } else if (static_cast<LeaderStatus>(record.subtype) != LeaderStatus::announced) {
      peers.insert(record.peer != 0 ? record.peer : static_cast<MemberKey>(record.arg1));
    }
  }
}

void LogAttribution::add(LogInfo info) {
  if (info.needs_inference && logs_.size() < logs_max) {
    info.self_keys.erase(0);
    info.peers.erase(0);
    logs_.push_back(std::move(info));
  }
}

// Returns the servers that could have written the log `info`, according to `strategy`.
std::vector<MemberKey> LogAttribution::candidates(const LogInfo& info,
                                                  const MemberNames& names,
                                                  Strategy strategy) const {
  std::set<MemberKey> peers;
  for (const MemberKey peer : info.peers) {
    peers.insert(names.resolve(peer));
  }
  std::set<MemberKey> matches;
  for (const MemberKey server : info.servers.empty() ? servers_ : info.servers) {
    const MemberKey member = names.resolve(server);
    const bool is_claimed = strategy != Strategy::by_content && attributed_.contains(member);
    if (!peers.contains(member) && !is_claimed &&
        (strategy != Strategy::by_title || names.name_contains_word(member, info.title))) {
      matches.insert(member);
    }
  }
  return {matches.begin(), matches.end()};
}

// Attributes the log to a server if exactly one qualifies. Returns true if this call attributed it.
bool LogAttribution::try_attribute(LogInfo& info, MemberNames& names, Strategy strategy) {
  if (info.is_attributed) {
    return false;
  }
  // Rotated files such as "a.log" and "a.log.1" have the same title and the same writer.
  const auto same_title = std::find_if(logs_.begin(), logs_.end(), [&](const LogInfo& candidate) {
    return candidate.is_attributed && candidate.title == info.title &&
           candidate.file_index != info.file_index;
  });
  const std::vector<MemberKey> matches = same_title != logs_.end()
                                             ? std::vector<MemberKey>{same_title->segment}
                                             : candidates(info, names, strategy);
  if (matches.size() != 1) {
    return false;
  }
  names.merge(matches.front(), info.segment);
  info.is_attributed = true;
  attributed_.insert(names.resolve(info.segment));
  return true;
}

// If all logs name the same leader and exactly one log was written by a leader, attributes that log
// to that leader.
void LogAttribution::attribute_leader_log(MemberNames& names) {
  std::set<MemberKey> leaders;
  std::vector<LogInfo*> leader_logs;
  for (LogInfo& info : logs_) {
    for (const MemberKey leader : info.leaders) {
      leaders.insert(names.resolve(leader));
    }
    if (info.acts_as_leader) {
      leader_logs.push_back(&info);
    }
  }
  leaders.erase(0);
  if (leaders.size() != 1 || leader_logs.size() != 1 || leader_logs.front()->is_attributed) {
    return;
  }
  LogInfo& info = *leader_logs.front();
  const bool leader_is_peer =
      std::any_of(info.peers.begin(), info.peers.end(), [&](const MemberKey peer) {
        return names.resolve(peer) == *leaders.begin();
      });
  if (!leader_is_peer) {
    names.merge(*leaders.begin(), info.segment);
    info.is_attributed = true;
    attributed_.insert(names.resolve(info.segment));
  }
}

void LogAttribution::finalize(MemberNames& names) {
  for (LogInfo& info : logs_) {
    for (const MemberKey key : info.self_keys) {
      names.merge(info.segment, key);
    }
    info.is_attributed = info.is_attributed || !info.self_keys.empty();
    if (info.is_attributed) {
      attributed_.insert(names.resolve(info.segment));
    }
    std::vector<MemberKey> all = info.servers;
    if (all.empty() && info.is_attributed && info.lists_all_peers) {
      all.assign(info.peers.begin(), info.peers.end());
      all.push_back(info.segment);
    }
    servers_ = all.size() > servers_.size() ? all : servers_;
  }
  attribute_leader_log(names);
  for (const Strategy strategy :
       {Strategy::by_content, Strategy::by_title, Strategy::by_elimination}) {
    bool progressed = true;
    while (progressed) {
      progressed = std::any_of(logs_.begin(), logs_.end(), [&](LogInfo& info) {
        return try_attribute(info, names, strategy);
      });
    }
  }
}

void ClusterSelector::observe(const std::string& cluster_id, MemberKey member, std::int64_t at_us) {
  if (clusters_.size() >= clusters_max && !clusters_.contains(cluster_id)) {
    return;
  }
  Cluster& entry = clusters_[cluster_id];
  entry.members.insert(member);
  entry.last_us = std::max(entry.last_us, at_us);
}

void ClusterSelector::finalize(const MemberNames& names) {
  for (auto& [id, cluster] : clusters_) {
    std::set<MemberKey> members;
    for (const MemberKey member : cluster.members) {
      members.insert(names.resolve(member));
    }
    cluster.members = std::move(members);
  }
  const auto chosen = std::max_element(clusters_.begin(), clusters_.end(), [](auto& a, auto& b) {
    return std::tuple(a.second.members.size(), a.second.last_us) <
           std::tuple(b.second.members.size(), b.second.last_us);
  });
  for (const auto& [id, cluster] : clusters_) {
    if (id != chosen->first) {
      excluded_.insert(cluster.members.begin(), cluster.members.end());
    }
  }
  if (chosen != clusters_.end()) {
    selected_ = chosen->first;
    for (const MemberKey member : chosen->second.members) {
      excluded_.erase(member);
    }
  }
}

}  // namespace graftd::viz::explain
