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

// Determines which server wrote a hashicorp/raft log when no line identifies the writer, as in JSON
// logs, which omit the server's own address. The writer is the one server of the cluster that the
// log never mentions as a peer. If several servers qualify, the name of the log and the writers of
// the other logs narrow the choice. Not thread-safe.
class LogAttribution {
 public:
  // Maximum number of log segments (parts of a log with one writer; see MemberLog) that are
  // considered. This class does not identify the writers of further segments.
  static constexpr std::size_t logs_max = 256;

  // The clues to which server wrote one log segment (a part of a log with one writer; see
  // MemberLog), collected line by line with observe().
  struct LogInfo {
    std::uint32_t file_index = 0;    // The index in LogAnalyzer::files().
    std::string title;               // The name of the file (without extensions), pod or host.
    MemberKey segment = 0;           // The placeholder key for the segment's writer.
    bool needs_inference = false;    // True if the segment has hashicorp/raft lines.
    bool is_attributed = false;      // True once the writer is identified.
    bool is_leader = false;          // True if the writer's latest logged role is leader.
    bool lists_all_peers = false;    // True if the writer was leader and so named all its peers.
    std::vector<MemberKey> servers;  // The voters in the latest logged configuration.
    std::set<MemberKey> self_keys;   // Keys that the writer logged as leader while it was leader.
    std::set<MemberKey> peers;       // Servers mentioned as peers, which cannot be the writer.
    std::set<MemberKey> leaders;     // The leaders that the writer followed.
    bool acts_as_leader = false;     // True if the segment has a line that only a leader writes.

    // Collects the clues in `parsed`, the next log line, about which server wrote the log, such as
    // the peers and leaders that it names. Ignores lines that are not from a hashicorp/raft
    // program.
    void observe(const ParsedLine& parsed);
  };

  // Stores `info`, the clues to the writer of a completely read log segment, for finalize().
  // Ignores segments without hashicorp/raft lines, and segments beyond logs_max.
  void add(LogInfo info);
  // Identifies, where possible, the server that wrote each log segment passed to add(), and records
  // in `names` that LogInfo::segment denotes that server. Call it after all logs have been read and
  // before MemberNames::finalize().
  void finalize(MemberNames& names);

 private:
  // The ways to identify a writer, in the order in which they are tried. All consider only servers
  // that the log never mentions as peers. by_elimination also excludes the writers of other logs,
  // and by_title further requires the log's title to occur in one of the server's names.
  enum class Strategy : std::uint8_t { by_content, by_title, by_elimination };

  std::vector<MemberKey> candidates(const LogInfo& info,
                                    const MemberNames& names,
                                    Strategy strategy) const;
  bool try_attribute(LogInfo& info, MemberNames& names, Strategy strategy);
  void attribute_leader_log(MemberNames& names);

  std::vector<LogInfo> logs_;
  std::vector<MemberKey> servers_;  // The longest server list that any log provides.
  std::set<MemberKey> attributed_;  // The members whose logs have been identified.
};

// Selects one cluster when the input mixes the logs of several. Each cluster has its own terms and
// leaders, so only one can be analyzed. Not thread-safe.
class ClusterSelector {
 public:
  // Maximum number of cluster IDs that are tracked. Lines with further IDs are treated as if they
  // had no cluster ID.
  static constexpr std::size_t clusters_max = 64;

  // Records that `member` logged a line with `cluster_id` at `at_us` (microseconds since the Unix
  // epoch).
  void observe(const std::string& cluster_id, MemberKey member, std::int64_t at_us);
  // Selects the cluster with the most logging members or, in a tie, the one that was logged most
  // recently. Call it after the last observe() and after MemberNames::finalize().
  void finalize(const MemberNames& names);

  // Returns true if `member`, a result of MemberNames::resolve(), belongs only to clusters that
  // were not selected. Valid after finalize().
  bool is_excluded(MemberKey member) const { return excluded_.contains(member); }

  // Returns the members to leave out of the analysis because they belong only to clusters other
  // than selected(). Each is given by its canonical key (MemberNames::resolve()). Valid after
  // finalize().
  const std::set<MemberKey>& excluded() const { return excluded_; }

  // Returns the ID of the selected cluster, or an empty string if no line had a cluster ID. Valid
  // after finalize().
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
