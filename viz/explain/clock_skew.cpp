#include "viz/explain/clock_skew.hpp"

#include "viz/logformat/log_time.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <set>
#include <utility>
#include <vector>

namespace graftd::viz::explain {

namespace {

// The two ends of a connection log the same event at most this far apart, even on a busy machine.
constexpr std::int64_t simultaneous_us = 300'000;
constexpr std::int64_t quarter_hour_us = 900 * logformat::us_per_s;

// Returns true if `skew_us` can be explained by drift (less than 10 minutes) or by a time zone
// (close to a multiple of 15 minutes). This rules out matches between logs of different days.
bool is_plausible_skew(std::int64_t skew_us) {
  constexpr std::int64_t drift_max_us = 600 * logformat::us_per_s;
  constexpr std::int64_t zone_offset_max_us = 26 * 3600 * logformat::us_per_s;
  const std::int64_t remainder_us = std::abs(skew_us) % quarter_hour_us;
  const std::int64_t distance_us = std::min(remainder_us, quarter_hour_us - remainder_us);
  return std::abs(skew_us) < drift_max_us ||
         (std::abs(skew_us) < zone_offset_max_us && distance_us < 2 * logformat::us_per_s);
}

// Returns the number of values in [from_us, from_us + simultaneous_us].
std::ptrdiff_t count_in_window(const std::vector<std::int64_t>& sorted, std::int64_t from_us) {
  return std::upper_bound(sorted.begin(), sorted.end(), from_us + simultaneous_us) -
         std::lower_bound(sorted.begin(), sorted.end(), from_us);
}

}  // namespace

void ClockSkewEstimator::observe(const LogRecord& record) {
  if (record.kind == RecordKind::line || record.kind == RecordKind::native) {
    return;
  }
  sources_.insert(record.source);
  if (record.kind == RecordKind::connected) {
    return record_connection_time(record, connections_.established);
  }
  if (record.kind == RecordKind::connection_lost &&
      record.subtype == static_cast<std::uint8_t>(timeline::Connection::Loss::reset)) {
    return record_connection_time(record, connections_.lost);
  }
  if (record.kind == RecordKind::clock_ahead) {
    // etcd measures the drift over a round trip and logs it only if it exceeds one second.
    constexpr std::int64_t slack_us = logformat::us_per_s;
    const auto ahead_us = static_cast<std::int64_t>(record.arg1);
    reported_[{record.source, record.peer}] = {-ahead_us - slack_us, -ahead_us + slack_us};
    return;
  }
  const bool is_request = record.kind == RecordKind::vote_requested;
  const bool is_reply_received = record.kind == RecordKind::vote_reply_received;
  // A member that has a live leader ignores the request without replying, and logs its own term
  // instead of the term of the request.
  const bool is_reply_sent =
      record.kind == RecordKind::vote &&
      record.subtype != static_cast<std::uint8_t>(timeline::VoteCast::RejectReason::leader_alive);
  if ((!is_request && !is_reply_received && !is_reply_sent) || record.term == 0) {
    return;
  }
  VoteExchange& exchange = exchanges_[is_request || is_reply_received
                                          ? ExchangeKey{record.term, record.source, record.peer}
                                          : ExchangeKey{record.term, record.peer, record.source}];
  (is_request          ? exchange.request_sent
   : is_reply_received ? exchange.reply_received
                       : exchange.reply_sent) = record.when;
  if (exchanges_.size() > exchanges_max) {
    exchanges_.erase(exchanges_.begin());
  }
}

// Narrows the stored bounds of a pair of members by `bounds`. Pairs are stored with the smaller key
// first.
void ClockSkewEstimator::intersect(BoundsByPair& bounds_by_pair,
                                   MemberKey first,
                                   MemberKey second,
                                   SkewBounds bounds) {
  if (first > second) {
    std::swap(first, second);
    bounds = {-bounds.high_us, -bounds.low_us};
  }
  const auto [existing, inserted] = bounds_by_pair.try_emplace({first, second}, bounds);
  const SkewBounds intersection{std::max(existing->second.low_us, bounds.low_us),
                                std::min(existing->second.high_us, bounds.high_us)};
  // Disjoint bounds mean that a clock was adjusted in the meantime, so the new bounds replace the
  // old.
  existing->second = intersection.low_us <= intersection.high_us ? intersection : bounds;
}

// Returns the most likely skew within `bounds`: 0 if the bounds allow it, otherwise a multiple of
// 15 minutes (a time zone offset) if they allow that, otherwise their midpoint.
std::int64_t ClockSkewEstimator::estimate_skew_us(const SkewBounds& bounds) {
  if (bounds.low_us <= 0 && bounds.high_us >= 0) {
    return 0;
  }
  constexpr std::int64_t quarter_us = 900 * logformat::us_per_s;
  const std::int64_t middle_us = bounds.low_us + (bounds.high_us - bounds.low_us) / 2;
  const std::int64_t zone_us =
      std::llround(static_cast<double>(middle_us) / static_cast<double>(quarter_us)) * quarter_us;
  return zone_us != 0 && zone_us >= bounds.low_us && zone_us <= bounds.high_us ? zone_us
                                                                               : middle_us;
}

void ClockSkewEstimator::finalize(const MemberNames& names) {
  std::set<MemberKey> members;
  for (const MemberKey source : sources_) {
    members.insert(names.resolve(source));
  }
  single_source_ = members.size() < 2;
  BoundsByPair bounds_by_pair;
  for (const auto& [pair, bounds] : reported_) {
    intersect(bounds_by_pair, names.resolve(pair.first), names.resolve(pair.second), bounds);
  }
  for (const auto& [key, exchange] : exchanges_) {
    const MemberKey candidate = names.resolve(key.candidate);
    const MemberKey voter = names.resolve(key.voter);
    if (exchange.request_sent && exchange.reply_sent && exchange.reply_received &&
        candidate != voter) {
      intersect(bounds_by_pair,
                candidate,
                voter,
                {exchange.reply_sent->from_us - exchange.reply_received->to_us,
                 exchange.reply_sent->to_us - exchange.request_sent->from_us});
    }
  }
  compare_one_way_votes(names, bounds_by_pair);
  const ConnectionTimes connections{group_by_member(connections_.established, names),
                                    group_by_member(connections_.lost, names)};
  std::set<MemberKey> remaining;
  for (auto& [pair, bounds] : bounds_by_pair) {
    refine(bounds, connection_skews(connections, pair.first, pair.second));
    remaining.insert(pair.first);
    remaining.insert(pair.second);
  }
  const std::set<MemberKey> compared = remaining;
  // Align each group of mutually comparable members with the most common clock in that group.
  while (!remaining.empty()) {
    const Offsets offsets = offsets_from(bounds_by_pair, *remaining.begin());
    const std::int64_t baseline_us = most_common_offset(offsets);
    for (const auto& [member, offset_us] : offsets) {
      remaining.erase(member);
      if (!is_same_offset(offset_us, baseline_us)) {
        shifts_[member] = baseline_us - offset_us;
      }
    }
  }
  compare_connections(connections, names, compared);
}

// Returns the clock offset, relative to `reference`, of every member that `bounds_by_pair` links to
// `reference` directly or indirectly.
ClockSkewEstimator::Offsets ClockSkewEstimator::offsets_from(const BoundsByPair& bounds_by_pair,
                                                             MemberKey reference) {
  Offsets offsets = {{reference, 0}};
  std::vector<MemberKey> reached = {reference};
  for (std::size_t i = 0; i < reached.size(); ++i) {
    for (const auto& [pair, bounds] : bounds_by_pair) {
      const bool forward = pair.first == reached[i];
      const MemberKey neighbor = forward ? pair.second : pair.first;
      if ((forward || pair.second == reached[i]) && !offsets.contains(neighbor)) {
        offsets[neighbor] =
            offsets[reached[i]] + (forward ? estimate_skew_us(bounds) : -estimate_skew_us(bounds));
        reached.push_back(neighbor);
      }
    }
  }
  return offsets;
}

// Returns the offset that the most members share. Requires: `offsets` is not empty.
std::int64_t ClockSkewEstimator::most_common_offset(const Offsets& offsets) {
  const auto count_agreeing = [&](std::int64_t offset_us) {
    return std::count_if(offsets.begin(), offsets.end(), [&](const auto& entry) {
      return is_same_offset(entry.second, offset_us);
    });
  };
  const auto most_common = std::max_element(offsets.begin(), offsets.end(), [&](auto& a, auto& b) {
    return count_agreeing(a.second) < count_agreeing(b.second);
  });
  return most_common->second;
}

// Returns true if the offsets are equal within the precision that an election provides.
bool ClockSkewEstimator::is_same_offset(std::int64_t first_us, std::int64_t second_us) {
  constexpr std::int64_t precision_us = 20'000;
  return std::abs(first_us - second_us) < precision_us;
}

// ---- Skew estimates from connections ----
// Both ends log a new connection at nearly the same moment, which relates the clocks of members
// that took part in no election.

void ClockSkewEstimator::record_connection_time(const LogRecord& record,
                                                TimesByPair& times_by_pair) {
  if (times_by_pair.size() >= pairs_max && !times_by_pair.contains({record.source, record.peer})) {
    return;
  }
  std::deque<std::int64_t>& times = times_by_pair[{record.source, record.peer}];
  if (times.empty() || record.logged_us - times.back() > logformat::us_per_s) {
    times.push_back(record.logged_us);
  }
  if (times.size() > times_per_pair_max) {
    times.pop_front();
  }
}

// Returns `times_by_pair` with resolved keys, which merges the entries of each member's aliases.
ClockSkewEstimator::TimesByPair ClockSkewEstimator::group_by_member(
    const TimesByPair& times_by_pair, const MemberNames& names) {
  TimesByPair grouped;
  for (const auto& [pair, times] : times_by_pair) {
    auto& merged = grouped[{names.resolve(pair.first), names.resolve(pair.second)}];
    merged.insert(merged.end(), times.begin(), times.end());
  }
  return grouped;
}

// Returns candidate values for the clock of `second` minus the clock of `first`. Each value is the
// difference between two lines that might describe the same event: the two members connecting to
// each other, or a third member connecting or disconnecting.
std::vector<std::int64_t> ClockSkewEstimator::connection_skews(const ConnectionTimes& connections,
                                                               MemberKey first,
                                                               MemberKey second) {
  std::vector<std::int64_t> skews_us;
  const auto compare =
      [&](const TimesByPair& times_by_pair, MemberKey first_peer, MemberKey second_peer) {
        const auto first_times = times_by_pair.find({first, first_peer});
        const auto second_times = times_by_pair.find({second, second_peer});
        if (first_times == times_by_pair.end() || second_times == times_by_pair.end()) {
          return;
        }
        for (const std::int64_t first_us : first_times->second) {
          for (const std::int64_t second_us : second_times->second) {
            skews_us.push_back(second_us - first_us);
          }
        }
      };
  compare(connections.established, second, first);
  for (const auto& [pair, times] : connections.lost) {
    if (pair.first == first && pair.second != second) {
      compare(connections.lost, pair.second, pair.second);
      compare(connections.established, pair.second, pair.second);
    }
  }
  return skews_us;
}

// Narrows `bounds` to the first of `skews_us` that lies within them, unless they already indicate
// no skew or a time zone offset. An election that is logged in whole seconds shows that a clock is
// off, but not precisely by how much.
void ClockSkewEstimator::refine(SkewBounds& bounds, const std::vector<std::int64_t>& skews_us) {
  if (estimate_skew_us(bounds) % quarter_hour_us == 0) {
    return;
  }
  for (const std::int64_t us : skews_us) {
    if (us >= bounds.low_us && us <= bounds.high_us) {
      bounds = {us, us};
      return;
    }
  }
}

// Adds bounds for pairs of members whose vote replies the candidate did not log. One such exchange
// gives only an upper bound, because the reply may have been delayed. Two exchanges with the same
// delay were answered promptly, since a paused voter would answer all waiting requests at once.
void ClockSkewEstimator::compare_one_way_votes(const MemberNames& names,
                                               BoundsByPair& bounds_by_pair) const {
  constexpr std::int64_t tolerance_us = 20'000;
  std::map<std::pair<MemberKey, MemberKey>, std::int64_t> last_skew_us;
  for (const auto& [key, exchange] : exchanges_) {
    const std::pair pair(names.resolve(key.candidate), names.resolve(key.voter));
    const bool is_exact = exchange.request_sent && exchange.reply_sent &&
                          !exchange.reply_received &&
                          exchange.request_sent->from_us == exchange.request_sent->to_us &&
                          exchange.reply_sent->from_us == exchange.reply_sent->to_us;
    if (!is_exact || pair.first == pair.second ||
        bounds_by_pair.contains(std::minmax(pair.first, pair.second))) {
      continue;
    }
    const std::int64_t skew_us = exchange.reply_sent->from_us - exchange.request_sent->from_us;
    const auto [previous, inserted] = last_skew_us.try_emplace(pair, skew_us);
    if (!inserted && std::abs(previous->second - skew_us) < tolerance_us) {
      intersect(bounds_by_pair, pair.first, pair.second, {skew_us - 2 * tolerance_us, skew_us});
    }
    previous->second = skew_us;
  }
}

// Returns the microseconds to add to the timestamps of `member`, based on the connection events
// that it shares with the already aligned members in `compared`. Returns nullopt if the evidence is
// missing or ambiguous.
std::optional<std::int64_t> ClockSkewEstimator::shift_from_connections(
    const ConnectionTimes& connections,
    MemberKey member,
    const std::set<MemberKey>& compared) const {
  std::vector<std::int64_t> skews_us;
  for (const MemberKey reference : compared) {
    const auto shift = shifts_.find(reference);
    const std::int64_t shift_us = shift == shifts_.end() ? 0 : shift->second;
    for (const std::int64_t us : connection_skews(connections, reference, member)) {
      skews_us.push_back(us - shift_us);
    }
  }
  std::sort(skews_us.begin(), skews_us.end());
  const std::ptrdiff_t zero_skew_count = count_in_window(skews_us, -simultaneous_us / 2);
  std::ptrdiff_t best_count = 1;  // A single match may be a coincidence.
  std::int64_t best_skew_us = 0;
  bool is_ambiguous = false;  // True if a different skew has as many matches as the best one.
  for (const std::int64_t us : skews_us) {
    const std::ptrdiff_t count = count_in_window(skews_us, us);
    if (count > std::max(best_count, zero_skew_count) && is_plausible_skew(us)) {
      best_count = count;
      best_skew_us = us;
      is_ambiguous = false;
    } else if (count == best_count && us - best_skew_us > simultaneous_us &&
               is_plausible_skew(us)) {
      is_ambiguous = true;
    }
  }
  if (best_skew_us == 0 || is_ambiguous) {
    return zero_skew_count > 0 ? std::optional<std::int64_t>(0) : std::nullopt;
  }
  const std::int64_t zone_us =
      std::llround(static_cast<double>(best_skew_us) / static_cast<double>(quarter_hour_us)) *
      quarter_hour_us;
  return zone_us != 0 && std::abs(best_skew_us - zone_us) < 2 * logformat::us_per_s ? -zone_us
                                                                                    : -best_skew_us;
}

// Returns the first member of uncompared_ with which another can be compared, or the first member
// if there is none. Requires: uncompared_ is not empty.
MemberKey ClockSkewEstimator::choose_reference(const ConnectionTimes& connections) const {
  constexpr std::size_t members_max = 64;
  for (const MemberKey candidate : uncompared_) {
    const bool is_comparable =
        uncompared_.size() <= members_max &&
        std::any_of(uncompared_.begin(), uncompared_.end(), [&](const MemberKey member) {
          return member != candidate && shift_from_connections(connections, member, {candidate});
        });
    if (is_comparable) {
      return candidate;
    }
  }
  return *uncompared_.begin();
}

// Aligns the members that are not in `compared` by their connection events, and leaves those that
// cannot be aligned in uncompared_.
void ClockSkewEstimator::compare_connections(const ConnectionTimes& connections,
                                             const MemberNames& names,
                                             std::set<MemberKey> compared) {
  uncompared_.clear();
  for (const MemberKey source : sources_) {
    if (const MemberKey member = names.resolve(source); !compared.contains(member)) {
      uncompared_.insert(member);
    }
  }
  if (compared.empty() && !uncompared_.empty()) {
    compared.insert(uncompared_.extract(choose_reference(connections)).value());
  }
  for (bool progressed = true; progressed;) {
    progressed = false;
    for (auto it = uncompared_.begin(); it != uncompared_.end();) {
      const std::optional<std::int64_t> shift_us =
          shift_from_connections(connections, *it, compared);
      if (!shift_us) {
        ++it;
        continue;
      }
      if (*shift_us != 0) {
        shifts_[*it] = *shift_us;
      }
      compared.insert(*it);
      it = uncompared_.erase(it);
      progressed = true;
    }
  }
  // Rebase the shifts on the clock that most members share, which is taken to be correct.
  Offsets shifts;
  for (const MemberKey member : compared) {
    const auto shift = shifts_.find(member);
    shifts[member] = shift == shifts_.end() ? 0 : shift->second;
  }
  const auto count_agreeing = [&](std::int64_t shift_us) {
    return std::count_if(shifts.begin(), shifts.end(), [&](auto& entry) {
      return is_same_offset(entry.second, shift_us);
    });
  };
  const std::int64_t baseline_us = shifts.empty() ? 0 : most_common_offset(shifts);
  if (count_agreeing(baseline_us) > count_agreeing(0)) {
    shifts_.clear();
    for (const auto& [member, shift_us] : shifts) {
      if (!is_same_offset(shift_us, baseline_us)) {
        shifts_[member] = shift_us - baseline_us;
      }
    }
  }
}

}  // namespace graftd::viz::explain
