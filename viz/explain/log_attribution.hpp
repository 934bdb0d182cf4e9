#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::explain {

// Whose a log is when no line says so: as JSON, hashicorp/raft leaves its own address out. It is of
// the server that it never speaks of as another one, and that no other log is of.
class LogAttribution {
 public:
  // The next ones stay without an owner.
  static constexpr std::size_t logs_max = 256;

  // What one log says of servers.
  struct LogInfo {
    std::uint32_t file_index = 0;
    std::string title;      // what it is called
    MemberKey segment = 0;  // stands for who writes it
    bool needs_inference = false;
    bool is_attributed = false;
    bool is_leader = false;
    bool lists_all_peers = false;    // who led has named all others
    std::vector<MemberKey> servers;  // of the cluster
    std::set<MemberKey> self_keys;
    std::set<MemberKey> peers;
    std::set<MemberKey> leaders;  // that it has followed
    bool acts_as_leader = false;  // it says what only a leader does

    void observe(const ParsedLine& parsed);
  };

  void add(LogInfo info);
  // Call it when all logs are read, before names are settled.
  void finalize(MemberNames& names);

 private:
  enum class Strategy : std::uint8_t { by_content, by_title, by_elimination };

  std::vector<MemberKey> candidates(const LogInfo& info,
                                    const MemberNames& names,
                                    Strategy strategy) const;
  bool try_attribute(LogInfo& info, MemberNames& names, Strategy strategy);
  void attribute_leader_log(MemberNames& names);

  std::vector<LogInfo> logs_;
  std::vector<MemberKey> servers_;  // of the log that knows most of them
  std::set<MemberKey> attributed_;  // members whose log is known
};

// Logs of several clusters in one heap: each has its own terms and leaders, so only one is told.
class ClusterSelector {
 public:
  // Further ones are taken as if their lines did not say it.
  static constexpr std::size_t clusters_max = 64;

  void observe(const std::string& cluster_id, MemberKey member, std::int64_t at_us);
  // Call it when names are settled. Told is the one with the most members; of equals the newest.
  void finalize(const MemberNames& names);

  bool is_excluded(MemberKey member) const { return excluded_.contains(member); }

  // Members of the others.
  const std::set<MemberKey>& excluded() const { return excluded_; }

  const std::string& selected() const { return selected_; }

 private:
  struct Cluster {
    std::set<MemberKey> members;
    std::int64_t last_us = 0;
  };

  std::map<std::string, Cluster> clusters_;
  std::set<MemberKey> excluded_;
  std::string selected_;
};

}  // namespace graftd::viz::explain
