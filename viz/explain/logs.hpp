#pragma once

#include "viz/explain/bursts.hpp"
#include "viz/explain/findings.hpp"
#include "viz/explain/invariants.hpp"
#include "viz/explain/member_log.hpp"
#include "viz/ingest/duplicates.hpp"
#include "viz/ingest/event.hpp"
#include "viz/logformat/envelope.hpp"
#include "viz/logformat/line_splitter.hpp"
#include "viz/timeline/observation.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

// Log analysis: reconstructs what happened in a Raft cluster from its members' log files. This
// module backs `graftd vizor explain` and the log upload of the web UI
// (docs/guides/log-analysis.md). It reads the logs of etcd, Consul, Nomad, Vault and graftd, as
// well as recorded graftd events, and produces the observations from which viz/timeline builds the
// incident timeline.
//
// Real logs are untidy. They may be partial, overlapping or mixed in one file, a line may not say
// which member wrote it, and the clocks may differ. Member identities and clock offsets are known
// only after all input has been read, so LogAnalyzer works in two passes.
//
// The first pass (open_file() and feed()) reads the files one after another:
// 1. viz/logformat splits the bytes into lines, removes envelopes and detects each line's format.
// 2. A parser (etcd.hpp, hashicorp.hpp, graftd.hpp) converts the line into LogRecords
//    (log_record.hpp). MemberNames learns which IDs, addresses and names denote the same member.
// 3. MemberLog gives each record its source member and its time, and stores it in the RecordSpool.
// 4. BurstCollector keeps the warnings and errors, from which findings.hpp derives the findings.
//
// finish() then identifies the writers of anonymous logs (LogAttribution), chooses the members'
// names, estimates the clock offsets (ClockSkewEstimator), reconstructs the state at the beginning
// of partial logs (InitialStates) and selects one cluster (ClusterSelector).
//
// The second pass (for_each_observation()) merges all records by corrected time:
// 1. DuplicateFilter drops the records that overlapping files repeat.
// 2. InvariantChecker checks the election invariants, and HashicorpInference adds the facts that
//    hashicorp/raft does not log.
// 3. Correlator converts the records into observations, and ObservationSorter orders them by the
//    time at which their events began.
//
// Alternatively, for_each_event() replays the lines as events for the web UI (events.hpp).
// summary.hpp builds the timeline and formats the results.
//
// The input is untrusted. Unrecognized lines are counted and skipped, the tables of members, terms
// and logs have size limits, and records beyond the memory limit are spilled to a temporary file.
// Human-readable logs contain no Raft entries or stored data, so neither is checked. No class in
// this module is thread-safe.

namespace graftd::viz::explain {

// The settings of a LogAnalyzer.
struct Options {
  // The current time in microseconds since the Unix epoch. It supplies the year for timestamps that
  // have none, as in syslog.
  std::int64_t now_us = 0;
  // If true, every recognized line is stored, not only the records parsed from it. This is required
  // for LogAnalyzer::for_each_event() and takes more space.
  bool keep_lines = false;
  // The size of the records kept in memory before they are spilled to a temporary file.
  std::size_t memory_bytes_max = std::size_t{64} << 20;
};

// Statistics about the input of a LogAnalyzer.
struct ParseStats {
  std::uint64_t files = 0;
  std::uint64_t lines = 0;     // All lines, including blank and unrecognized ones.
  std::uint64_t unparsed = 0;  // Lines in no recognized format.
  std::string first_unparsed;  // The first such line, as "node0.log:17"; empty if there is none.
  std::vector<std::string> corrupt_files;  // The names of truncated or corrupt gzip files.
  // The products whose lines produced records, such as "etcd", each with the versions that were
  // logged.
  std::map<std::string, std::set<std::string>> programs;
  // The earliest timestamp, in microseconds since the Unix epoch and without clock correction. 0 if
  // no line was recognized.
  std::int64_t first_us = 0;
  // The latest timestamp, in microseconds since the Unix epoch and without clock correction. 0 if
  // no line was recognized.
  std::int64_t last_us = 0;
  bool assumed_utc = false;  // True if some timestamps had no time zone and were read as UTC.
};

// Reads the log files of a Raft cluster's members and merges them into one time-ordered sequence of
// observations or events.
//
// Call open_file() and feed() for each file, then finish(), and then read the results as often as
// needed. Methods that store or replay records throw std::runtime_error if the temporary file for
// large inputs cannot be written or read. Not thread-safe.
class LogAnalyzer {
 public:
  // Maximum number of sources (the pods, hosts or nodes that prefix the lines) that are
  // distinguished within one file. The lines of further sources are added to the log of an existing
  // source.
  static constexpr std::size_t sources_max = 64;

  // Creates an analyzer with no input. Supply each log file with open_file() and feed().
  explicit LogAnalyzer(Options options);

  // Ends the current file, if any, and begins a new one, whose content the caller passes to feed().
  // Does not access the file system: `name` appears in locations such as "node0.log:17", and names
  // the member if the lines do not.
  void open_file(const std::string& name);
  // Parses the next chunk of the current file. Chunks may have any size, and the file may be
  // gzip-compressed. Requires: open_file() has been called, and finish() has not.
  void feed(std::string_view bytes);
  // Ends the last file and determines the members' names, their clock offsets and the cluster to
  // analyze. Call it once, after all input and before reading any results.
  void finish();

  // Returns statistics about the input so far. They are complete after finish().
  const ParseStats& stats() const { return stats_; }

  // Returns the members' problems and the remaining warnings. Members are named as in the
  // observations. Valid after finish().
  const LogFindings& findings() const { return findings_; }

  // Returns the names passed to open_file(), in order.
  const std::vector<std::string>& files() const { return file_names_; }

  // Correlates the records of all files and calls `callback` for each resulting observation, in the
  // order in which the events began. Also checks the Raft invariants and recomputes the check
  // counts and member lists. Requires: finish() has been called.
  void for_each_observation(const std::function<void(const timeline::Observation&)>& callback);
  // Calls `callback` with one web UI event for each recognized line, in time order. If the input
  // has more than `events_max` lines, only lines that produced records are included, and only the
  // newest `events_max` of those. Returns the number of lines omitted because of this limit.
  // Requires: Options::keep_lines is set, and finish() has been called.
  std::uint64_t for_each_event(std::size_t events_max,
                               const std::function<void(ingest::StoredEvent)>& callback) const;

  // Returns how often each Raft invariant was checked, indexed by Invariant. A count of 0 means
  // that the logs lack the information for that invariant. Valid after for_each_observation().
  const std::array<std::uint64_t, invariant_count>& check_counts() const { return check_counts_; }

  // Returns how often each Raft invariant was violated, indexed by Invariant. Valid after
  // for_each_observation().
  const std::array<std::uint64_t, invariant_count>& violation_counts() const {
    return violation_counts_;
  }

  // Returns the number of violations of all Raft invariants together. Valid after
  // for_each_observation().
  std::uint64_t total_violations() const;

  // Returns the names of the members whose clocks are off, each with the microseconds to add to its
  // timestamps; a negative value means that the clock is ahead. The shifts are applied only if
  // corrects_timestamps() is true. Valid after finish().
  std::map<std::string, std::int64_t> clock_shifts() const;

  // Returns true if clock_shifts() are applied to the times in the results. Returns false if the
  // logs come from a single member, whose timestamps are left unchanged. Valid after finish().
  bool corrects_timestamps() const { return !context_.clock_skew.has_single_source(); }

  // Returns the sorted names of the members whose logs could not be checked for clock skew. The
  // check needs an election, a clock drift warning or a connection event that involves another
  // member. Empty if only one member has a log. Valid after for_each_observation().
  std::vector<std::string> uncompared_clocks() const;
  // Returns the sorted names of the members whose logs are skipped because they belong to a cluster
  // other than cluster_id(). Empty unless the input mixes several clusters. Valid after finish().
  std::vector<std::string> excluded_members() const;
  // Returns the ID of the analyzed cluster, or an empty string if no line has a cluster ID. If the
  // input mixes several clusters, this is the one with the most logging members. Valid after
  // finish().
  std::string cluster_id() const;
  // Returns the sorted names of the members whose own lines produced at least one observation.
  // Valid after for_each_observation().
  std::vector<std::string> members_with_logs() const;
  // Returns the sorted names of the members that appear in a logged list of voters but are not in
  // members_with_logs(). Valid after for_each_observation().
  std::vector<std::string> members_without_logs() const;

 private:
  // The file that is being read.
  struct File {
    std::string name;
    std::uint32_t index = 0;
    std::uint32_t lines = 0;
    std::string title;  // Names the writer of lines without a source.
    std::string location_prefix;
    std::int64_t last_us = 0;  // The time of the latest line, for lines without a timestamp.
    std::map<std::string, MemberLog, std::less<>> member_logs;  // By Line::source.
    std::set<std::string> sources{};  // Up to three sources of known messages.
  };

  void close_file();
  void on_line(std::string_view text);
  bool parse_text(std::string_view text, std::string& rest);
  void extract_records();
  bool collect_signals(MemberKey self);
  void diagnose();
  void diagnose_health_reports();
  bool parse_native_line();
  void parse_bare_hashicorp_line();
  MemberLog& member_log_for(std::string_view source);
  void count_program(std::string_view program);
  std::int64_t shift_us(MemberKey source) const;
  // Calls `callback` for each stored record, in the order of the corrected times. Calls `on_skip`
  // instead for duplicates, for records of excluded clusters, and for records whose writer is
  // ambiguous.
  void for_each_record(const std::function<void(const LogRecord&)>& callback,
                       const std::function<void()>& on_skip) const;
  std::string format_location(const LogRecord& record) const;

  Options options_;
  ParseContext context_;
  logformat::LineParser parser_;
  std::optional<logformat::LineSplitter> splitter_;
  std::vector<std::string> file_names_;
  File file_;
  logformat::Line line_;  // The current line; a member so that its buffers are reused.
  ParsedLine parsed_;
  ingest::SeenEvents seen_;  // Detects duplicate graftd events.
  ParseStats stats_;
  BurstCollector collector_;
  // The first segment of each file title or source. It identifies the writer of lines that precede
  // the segment or are in another file, such as the kernel's.
  std::map<std::string, MemberKey> first_segments_;
  LogFindings findings_;
  bool has_native_events_ = false;
  std::uint64_t lines_with_records_ = 0;
  std::array<std::uint64_t, invariant_count> check_counts_{};
  std::array<std::uint64_t, invariant_count> violation_counts_{};
  std::set<std::string> members_with_logs_;
  std::set<std::string> mentioned_members_;  // The names in all logged lists of voters.
};

}  // namespace graftd::viz::explain
