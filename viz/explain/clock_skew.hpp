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

// Estimates the offsets between the clocks of the members from their logs, so that the logs can be
// merged on one time axis.
//
// The main evidence is elections. A voter sends its reply after the candidate has sent the request
// and before the candidate receives the reply, so the voter's clock minus the candidate's lies
// between `reply_sent - reply_received` and `reply_sent - request_sent`. etcd's own clock drift
// warnings give further bounds. Members that neither source covers are compared by the times at
// which they log the same connection events. The clock that most members share is taken to be
// correct.
//
// Pass every record to observe(), call finalize(), and then read the results. Not thread-safe.
class ClockSkewEstimator {
 public:
  // Maximum number of vote exchanges (a request and its reply) that are stored. Beyond this limit,
  // the exchanges with the lowest terms are dropped.
  static constexpr std::size_t exchanges_max = 1 << 14;
  // Maximum number of (member, peer) pairs for which connection times are stored. Further pairs are
  // ignored.
  static constexpr std::size_t pairs_max = 4096;
  // Maximum number of connection times stored per (member, peer) pair. The newest are kept.
  static constexpr std::size_t times_per_pair_max = 32;

  // Collects the evidence about clocks in `record`: votes, connection events and drift warnings.
  // The record must carry its uncorrected times. Files may be processed in any order.
  void observe(const LogRecord& record);
  // Computes shifts(), has_single_source() and uncompared() from the observed records. Call it
  // once, after the last observe() and after MemberNames::finalize().
  void finalize(const MemberNames& names);

  // Returns, for each member whose clock is off, the microseconds to add to its timestamps to align
  // them with the other members. The keys are results of MemberNames::resolve(). Valid after
  // finalize().
  const std::map<MemberKey, std::int64_t>& shifts() const { return shifts_; }

  // Returns true if fewer than two members wrote the observed records, so that there are no logs to
  // align with each other. Valid after finalize().
  bool has_single_source() const { return single_source_; }

  // Returns the members whose logs held too little evidence to estimate their clock offset. These
  // members have no entry in shifts(), so their timestamps stay uncorrected. Each member is given
  // by its canonical key (MemberNames::resolve()). Valid after finalize().
  const std::set<MemberKey>& uncompared() const { return uncompared_; }

 private:
  // The logged times of one vote request and its reply. Each is nullopt until its line is seen.
  struct VoteExchange {
    std::optional<timeline::TimeRange> request_sent;    // By the candidate's clock.
    std::optional<timeline::TimeRange> reply_sent;      // By the voter's clock.
    std::optional<timeline::TimeRange> reply_received;  // By the candidate's clock.
  };

  // Inclusive bounds on the second member's clock minus the first member's.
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

  // A clock offset or a shift for each member, in microseconds.
  using Offsets = std::map<MemberKey, std::int64_t>;
  using BoundsByPair = std::map<std::pair<MemberKey, MemberKey>, SkewBounds>;
  // Log times in microseconds, keyed by the logging member and the peer that the line is about.
  using TimesByPair = std::map<std::pair<MemberKey, MemberKey>, std::deque<std::int64_t>>;

  // The times at which members logged that a connection to a peer was established or reset.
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
  // Bounds from the clock drift warnings that the members logged themselves.
  std::map<std::pair<MemberKey, MemberKey>, SkewBounds> reported_;
  std::map<MemberKey, std::int64_t> shifts_;
  ConnectionTimes connections_;
  std::set<MemberKey> sources_;  // The unresolved keys of all members that wrote records.
  std::set<MemberKey> uncompared_;
  bool single_source_ = false;
};

}  // namespace graftd::viz::explain
