#pragma once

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

// Reads the logs of other programs that use Raft (etcd, Consul, Nomad, Vault) as people have them,
// and recorded events of graftd, and makes signs for the story of them.

namespace graftd::viz::explain {

struct Options {
  std::int64_t now_us = 0;  // for times that name no year
  // Also for each_event(): this needs room for all lines.
  bool keep_lines = false;
  std::size_t memory_bytes_max = std::size_t{64} << 20;
};

// What was read.
struct ParseStats {
  std::uint64_t files = 0;
  std::uint64_t lines = 0;
  std::uint64_t unparsed = 0;
  std::string first_unparsed;              // "node0.log:17"
  std::vector<std::string> corrupt_files;  // files that could not be unpacked to their end
  std::map<std::string, std::set<std::string>> programs;  // with their versions
  std::int64_t first_us = 0;
  std::int64_t last_us = 0;
  bool assumed_utc = false;  // some times have no zone: they were taken for UTC
};

class LogAnalyzer {
 public:
  // Speakers in one file that are told apart.
  static constexpr std::size_t sources_max = 64;

  explicit LogAnalyzer(Options options);

  // The next file. What is put afterwards is of it, in pieces of any size.
  void open_file(const std::string& name);
  void feed(std::string_view bytes);
  // Nothing more will come. The others may be called after it, each as often as you like.
  void finish();

  const ParseStats& stats() const { return stats_; }

  const std::vector<std::string>& files() const { return file_names_; }

  // In the order in which things began.
  void for_each_observation(const std::function<void(const timeline::Observation&)>& callback);
  // All lines, or those that say something when there are more than `events_max`, and of these the
  // newest. Returns how many were left out.
  std::uint64_t for_each_event(std::size_t events_max,
                               const std::function<void(ingest::StoredEvent)>& callback) const;

  // Valid after each_sign(): how often each rule of Raft was looked at.
  const std::array<std::uint64_t, invariant_count>& check_counts() const { return check_counts_; }

  // How often each did not hold.
  const std::array<std::uint64_t, invariant_count>& violation_counts() const {
    return violation_counts_;
  }

  std::uint64_t total_violations() const;

  // Whose clocks are off, and what was added to their times. The times of a single log stay as they
  // are in it.
  std::map<std::string, std::int64_t> clock_shifts() const;

  bool corrects_timestamps() const { return !context_.clock_skew.has_single_source(); }

  // Whose clocks nothing compares with those of the others.
  std::vector<std::string> uncompared_clocks() const;
  // Members of other clusters than the one that is told, and that one; empty when there is one.
  std::vector<std::string> excluded_members() const;
  std::string cluster_id() const;
  // Members whose own words were read, and those that are only spoken of.
  std::vector<std::string> members_with_logs() const;
  std::vector<std::string> members_without_logs() const;

 private:
  struct File {
    std::string name;
    std::uint32_t index = 0;
    std::uint32_t lines = 0;
    std::map<std::string, MemberLog, std::less<>> member_logs;
  };

  void close_file();
  void on_line(std::string_view text);
  bool parse_text(std::string_view text, std::string& rest);
  void extract_records();
  bool parse_native_line();
  void parse_bare_hashicorp_line();
  MemberLog& member_log_for(std::string_view source);
  void count_program(std::string_view program);
  std::int64_t shift_us(MemberKey source) const;
  // All but what is told elsewhere, or of nobody that is known; `skip` gets those.
  void for_each_record(const std::function<void(const LogRecord&)>& callback,
                       const std::function<void()>& on_skip) const;
  std::string format_location(const LogRecord& record) const;

  Options options_;
  ParseContext context_;
  logformat::LineParser parser_;
  std::optional<logformat::LineSplitter> splitter_;
  std::vector<std::string> file_names_;  // of files
  File file_;
  logformat::Line line_;
  ParsedLine parsed_;
  ingest::SeenEvents seen_;
  ParseStats stats_;
  std::uint64_t lines_with_records_ = 0;  // lines that say something
  std::array<std::uint64_t, invariant_count> check_counts_{};
  std::array<std::uint64_t, invariant_count> violation_counts_{};
  std::set<std::string> members_with_logs_;
  std::set<std::string> mentioned_members_;
};

}  // namespace graftd::viz::explain
