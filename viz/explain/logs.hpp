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

namespace graftd::viz::foreign {

struct LogsOptions {
  std::int64_t now_us = 0;  // for times that name no year
  // Also for each_event(): this needs room for all lines.
  bool keeps_lines = false;
  std::size_t memory_bytes_max = std::size_t{64} << 20;
};

// What was read.
struct Figures {
  std::uint64_t files = 0;
  std::uint64_t lines = 0;
  std::uint64_t not_understood = 0;
  std::string first_not_understood;  // "node0.log:17"
  std::vector<std::string> broken;   // files that could not be unpacked to their end
  std::map<std::string, std::set<std::string>> programs;  // with their versions
  std::int64_t first_us = 0;
  std::int64_t last_us = 0;
  bool zoneless = false;  // some times have no zone: they were taken for UTC
};

class Logs {
 public:
  // Speakers in one file that are told apart.
  static constexpr std::size_t speakers_max = 64;

  explicit Logs(LogsOptions options);

  // The next file. What is put afterwards is of it, in pieces of any size.
  void open(const std::string& name);
  void put(std::string_view bytes);
  // Nothing more will come. The others may be called after it, each as often as you like.
  void finish();

  const Figures& figures() const { return figures_; }

  const std::vector<std::string>& files() const { return names_; }

  // In the order in which things began.
  void each_sign(const std::function<void(const story::Sign&)>& take);
  // All lines, or those that say something when there are more than `events_max`, and of these the
  // newest. Returns how many were left out.
  std::uint64_t each_event(std::size_t events_max,
                           const std::function<void(StoredEvent)>& take) const;

  // Valid after each_sign(): how often each rule of Raft was looked at.
  const std::array<std::uint64_t, rules>& looked() const { return looked_; }

  // How often each did not hold.
  const std::array<std::uint64_t, rules>& broken() const { return broken_; }

  std::uint64_t broken_rules() const;

  // Whose clocks are off, and what was added to their times. The times of a single log stay as they
  // are in it.
  std::map<std::string, std::int64_t> shifted() const;

  bool moves_times() const { return !library_.clocks.is_alone(); }

  // Whose clocks nothing compares with those of the others.
  std::vector<std::string> uncompared() const;
  // Members of other clusters than the one that is told, and that one; empty when there is one.
  std::vector<std::string> left_out() const;
  std::string cluster() const;
  // Members whose own words were read, and those that are only spoken of.
  std::vector<std::string> speakers() const;
  std::vector<std::string> missing() const;

 private:
  struct File {
    std::string name;
    std::uint32_t number = 0;
    std::uint32_t lines = 0;
    std::map<std::string, Stream, std::less<>> streams;
  };

  void close();
  void take_line(std::string_view text);
  bool take_text(std::string_view text, std::string& rest);
  void take_read();
  bool read_native();
  void read_bare_hashicorp();
  Stream& stream_of(std::string_view speaker);
  void count_program(std::string_view program);
  std::int64_t shift_us(Key speaker) const;
  // All but what is told elsewhere, or of nobody that is known; `skip` gets those.
  void each_fact(const std::function<void(const Fact&)>& take,
                 const std::function<void()>& skip) const;
  std::string place_of(const Fact& fact) const;

  LogsOptions options_;
  Library library_;
  LineReader reader_;
  std::optional<LineSplitter> splitter_;
  std::vector<std::string> names_;  // of files
  File file_;
  Line line_;
  Told told_;
  SeenEvents seen_;
  Figures figures_;
  std::uint64_t telling_ = 0;  // lines that say something
  std::array<std::uint64_t, rules> looked_{};
  std::array<std::uint64_t, rules> broken_{};
  std::set<std::string> speakers_;
  std::set<std::string> spoken_of_;
};

}  // namespace graftd::viz::foreign
