#pragma once

#include "viz/explain/log_record.hpp"
#include "viz/explain/member_names.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace graftd::viz::explain {

// How far the clocks of members are apart. An election bounds it: the voter answered after it was
// asked, and before its answer was there. So the voter's clock minus the candidate's lies between
// `answered - heard` and `answered - asked`.
class ClockSkewEstimator {
 public:
  // Answers that wait for their other half; the oldest go.
  static constexpr std::size_t exchanges_max = 1 << 14;
  // Connections that are compared: of so many pairs, the newest of each.
  static constexpr std::size_t pairs_max = 4096;
  static constexpr std::size_t times_per_pair_max = 32;

  // Call it for each fact with its own times, in whatever order the files come.
  void observe(const LogRecord& record);
  // Call it when names are settled.
  void finalize(const MemberNames& names);

  // Members whose clocks are off: what is to be added to their times, so that all are by one clock.
  const std::map<MemberKey, std::int64_t>& shifts() const { return shifts_; }

  // Only one member speaks: nothing is compared with its times.
  bool has_single_source() const { return single_source_; }

  // Members that nothing compares with the others.
  const std::set<MemberKey>& uncompared() const { return uncompared_; }

 private:
  struct VoteExchange {
    std::optional<timeline::TimeRange> request_sent;
    std::optional<timeline::TimeRange> reply_sent;
    std::optional<timeline::TimeRange> reply_received;
  };

  // The second clock minus the first.
  struct SkewBounds {
    std::int64_t low_us = 0;
    std::int64_t high_us = 0;
  };

  struct ExchangeKey {
    std::uint64_t term = 0;
    MemberKey candidate = 0;
    MemberKey voter = 0;
    auto operator<=>(const ExchangeKey&) const = default;
  };

  using Offsets = std::map<MemberKey, std::int64_t>;
  using BoundsByPair = std::map<std::pair<MemberKey, MemberKey>, SkewBounds>;
  // By who says it, and of whom.
  using TimesByPair = std::map<std::pair<MemberKey, MemberKey>, std::deque<std::int64_t>>;

  // When members say that they are connected with others, and that others have ended.
  struct ConnectionTimes {
    TimesByPair established;
    TimesByPair lost;
  };

  static void intersect(BoundsByPair& bounds_by_pair,
                        MemberKey first,
                        MemberKey second,
                        SkewBounds bounds);
  static std::int64_t estimate_skew_us(const SkewBounds& bounds);
  static Offsets offsets_from(const BoundsByPair& bounds_by_pair, MemberKey reference);
  static std::int64_t most_common_offset(const Offsets& offsets);
  static bool is_same_offset(std::int64_t first_us, std::int64_t second_us);

  static void record_connection_time(const LogRecord& record, TimesByPair& times_by_pair);
  static TimesByPair group_by_member(const TimesByPair& times_by_pair, const MemberNames& names);
  static std::vector<std::int64_t> connection_skews(const ConnectionTimes& connections,
                                                    MemberKey first,
                                                    MemberKey second);
  static void refine(SkewBounds& bounds, const std::vector<std::int64_t>& skews_us);
  void compare_one_way_votes(const MemberNames& names, BoundsByPair& bounds_by_pair) const;
  MemberKey choose_reference(const ConnectionTimes& connections) const;
  void compare_connections(const ConnectionTimes& connections,
                           const MemberNames& names,
                           std::set<MemberKey> compared);
  std::optional<std::int64_t> shift_from_connections(const ConnectionTimes& connections,
                                                     MemberKey member,
                                                     const std::set<MemberKey>& compared) const;

  std::map<ExchangeKey, VoteExchange> exchanges_;
  std::map<std::pair<MemberKey, MemberKey>, SkewBounds>
      reported_;                              // by the members' own measurements
  std::map<MemberKey, std::int64_t> shifts_;  // by member
  ConnectionTimes connections_;
  std::set<MemberKey> sources_;
  std::set<MemberKey> uncompared_;
  bool single_source_ = false;
};

}  // namespace graftd::viz::explain
