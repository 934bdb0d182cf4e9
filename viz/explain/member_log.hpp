#pragma once

#include "viz/explain/clock_skew.hpp"
#include "viz/explain/initial_state.hpp"
#include "viz/explain/log_attribution.hpp"
#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"
#include "viz/explain/record_spool.hpp"
#include "viz/logformat/envelope.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::explain {

// Where facts go, and what all streams learn together.
struct ParseContext {
  MemberNames names;
  LogAttribution attribution;
  ClockSkewEstimator clock_skew;
  RecordSpool spool;
  InitialStates initial_states = {};
  ClusterSelector clusters = {};
  std::set<MemberKey> ambiguous_segments =
      {};  // lines of several members that do not say whose they are
};

// The lines of one file, or of one speaker in it, in their order. Gives facts their speaker, place
// and time: a line may not say who wrote it, and may know its time only to a second, but those
// around it do.
class MemberLog {
 public:
  // Facts that wait for a line that says who speaks, or when.
  static constexpr std::size_t pending_max = 4096;

  // `title`: what the file or the speaker is called.
  MemberLog(ParseContext& context,
            std::uint32_t file_index,
            std::string title,
            MemberNames::NameRank rank);

  void add(const logformat::LogTime& time, ParsedLine& parsed, std::uint32_t line_number);
  // Nothing more will come.
  void flush();

 private:
  void begin_run();
  void begin_segment();
  void finish_segment();
  void commit_name();
  void learn_name(ParsedLine& parsed);
  void assign_time(const logformat::LogTime& time, LogRecord& record) const;
  void learn_self(ParsedLine& parsed);
  void narrow_times(std::int64_t until_us);
  void flush_pending();

  ParseContext* context_;
  std::uint32_t file_index_;
  std::string title_;
  MemberNames::NameRank rank_;
  std::uint32_t segment_count_ = 0;
  std::uint32_t run_ = 0;
  // Stands for whoever writes the lines that do not say whose they are. That is known at the end:
  // the one whom other lines name, if they all name the same.
  MemberKey segment_ = 0;
  MemberKey owner_ = 0;
  MemberKey self_ = 0;                // 0: a process began, and has not said yet who it is
  std::string name_;                  // of the speaker, told without its id
  LogAttribution::LogInfo log_info_;  // for a speaker that is never named
  // Several members write here without saying who: lines that name nobody are nobody's.
  bool has_mixed_sources_ = false;
  std::int64_t last_us_ = 0;
  std::vector<LogRecord> pending_;
  std::size_t narrowed_count_ =
      0;  // of those that wait: so many know their time as well as they can
};

}  // namespace graftd::viz::explain
