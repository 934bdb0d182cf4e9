#include "viz/explain/clock_skew.hpp"

#include "viz/logformat/log_time.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <set>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

namespace {

// What both ends say of one connection is no further apart, also on a busy machine.
constexpr std::int64_t at_once_us = 300'000;
constexpr std::int64_t quarter_hour_us = 900 * us_per_s;

// Clocks are off by a little, or by their zone. Logs of different days are neither.
bool is_likely(std::int64_t apart_us) {
  constexpr std::int64_t little_us = 600 * us_per_s;
  constexpr std::int64_t zones_us = 26 * 3600 * us_per_s;
  const std::int64_t over_us = std::abs(apart_us) % quarter_hour_us;
  const std::int64_t beside_us = std::min(over_us, quarter_hour_us - over_us);
  return std::abs(apart_us) < little_us ||
         (std::abs(apart_us) < zones_us && beside_us < 2 * us_per_s);
}

// How many lie from the one at `from` on within the span.
std::ptrdiff_t count_from(const std::vector<std::int64_t>& sorted, std::int64_t from_us) {
  return std::upper_bound(sorted.begin(), sorted.end(), from_us + at_once_us) -
         std::lower_bound(sorted.begin(), sorted.end(), from_us);
}

}  // namespace

void Clocks::note(const Fact& fact) {
  if (fact.what == What::line || fact.what == What::native) {
    return;
  }
  speakers_.insert(fact.speaker);
  if (fact.what == What::connected) {
    return note_link(fact, seen_.up);
  }
  if (fact.what == What::connection &&
      fact.choice == static_cast<std::uint8_t>(story::Connection::Loss::broke_off)) {
    return note_link(fact, seen_.ended);
  }
  if (fact.what == What::clock_ahead) {
    // Measured over a round trip, and told only beyond a second.
    constexpr std::int64_t slack_us = us_per_s;
    const auto ahead_us = static_cast<std::int64_t>(fact.a);
    told_[{fact.speaker, fact.other}] = {-ahead_us - slack_us, -ahead_us + slack_us};
    return;
  }
  const bool asks = fact.what == What::asked_vote;
  const bool hears = fact.what == What::got_vote;
  // Who hears a leader gives no answer, and tells its own term and not that of the question.
  const bool answers =
      fact.what == What::vote &&
      fact.choice != static_cast<std::uint8_t>(story::VoteAnswered::Refusal::leader_alive);
  if ((!asks && !hears && !answers) || fact.term == 0) {
    return;
  }
  Answer& answer = answers_[asks || hears ? Which{fact.term, fact.speaker, fact.other}
                                          : Which{fact.term, fact.other, fact.speaker}];
  (asks ? answer.asked : hears ? answer.heard : answer.answered) = fact.when;
  if (answers_.size() > answers_max) {
    answers_.erase(answers_.begin());
  }
}

void Clocks::cut(Spans& spans, Key one, Key other, Span span) {
  if (one > other) {
    std::swap(one, other);
    span = {-span.high_us, -span.low_us};
  }
  const auto [known, added] = spans.try_emplace({one, other}, span);
  const Span both{std::max(known->second.low_us, span.low_us),
                  std::min(known->second.high_us, span.high_us)};
  // Nothing in common: a clock was set in between. The last one counts.
  known->second = both.low_us <= both.high_us ? both : span;
}

// 0 when it is possible; else a whole number of quarters of an hour, as between zones, if that is.
std::int64_t Clocks::apart_us(const Span& span) {
  if (span.low_us <= 0 && span.high_us >= 0) {
    return 0;
  }
  constexpr std::int64_t quarter_us = 900 * us_per_s;
  const std::int64_t middle_us = span.low_us + (span.high_us - span.low_us) / 2;
  const std::int64_t zone_us =
      std::llround(static_cast<double>(middle_us) / static_cast<double>(quarter_us)) * quarter_us;
  return zone_us != 0 && zone_us >= span.low_us && zone_us <= span.high_us ? zone_us : middle_us;
}

void Clocks::settle(const Names& names) {
  std::set<Key> speaking;
  for (const Key speaker : speakers_) {
    speaking.insert(names.member_of(speaker));
  }
  alone_ = speaking.size() < 2;
  Spans spans;
  for (const auto& [pair, span] : told_) {
    cut(spans, names.member_of(pair.first), names.member_of(pair.second), span);
  }
  for (const auto& [which, answer] : answers_) {
    const Key candidate = names.member_of(which.candidate);
    const Key voter = names.member_of(which.voter);
    if (answer.asked && answer.answered && answer.heard && candidate != voter) {
      cut(spans,
          candidate,
          voter,
          {answer.answered->from_us - answer.heard->to_us,
           answer.answered->to_us - answer.asked->from_us});
    }
  }
  compare_answers(names, spans);
  const Seen seen{joined(seen_.up, names), joined(seen_.ended, names)};
  std::set<Key> open;
  for (auto& [pair, span] : spans) {
    refine(span, apart(seen, pair.first, pair.second));
    open.insert(pair.first);
    open.insert(pair.second);
  }
  const std::set<Key> known = open;
  while (!open.empty()) {
    const Offsets offsets = connected(spans, *open.begin());
    const std::int64_t right_us = usual(offsets);
    for (const auto& [member, offset_us] : offsets) {
      open.erase(member);
      if (!is_same(offset_us, right_us)) {
        shifts_[member] = right_us - offset_us;
      }
    }
  }
  compare_links(seen, names, known);
}

// The clocks of all that are connected with `first`, compared with its own.
Clocks::Offsets Clocks::connected(const Spans& spans, Key first) {
  Offsets offsets = {{first, 0}};
  std::vector<Key> reached = {first};
  for (std::size_t at = 0; at < reached.size(); ++at) {
    for (const auto& [pair, span] : spans) {
      const bool forward = pair.first == reached[at];
      const Key other = forward ? pair.second : pair.first;
      if ((forward || pair.second == reached[at]) && !offsets.contains(other)) {
        offsets[other] = offsets[reached[at]] + (forward ? apart_us(span) : -apart_us(span));
        reached.push_back(other);
      }
    }
  }
  return offsets;
}

// The time that most clocks show.
std::int64_t Clocks::usual(const Offsets& offsets) {
  const auto agree = [&](std::int64_t offset_us) {
    return std::count_if(offsets.begin(), offsets.end(), [&](const auto& it) {
      return is_same(it.second, offset_us);
    });
  };
  const auto most = std::max_element(offsets.begin(), offsets.end(), [&](auto& a, auto& b) {
    return agree(a.second) < agree(b.second);
  });
  return most->second;
}

// As well as an election can tell it.
bool Clocks::is_same(std::int64_t one_us, std::int64_t other_us) {
  constexpr std::int64_t precision_us = 20'000;
  return std::abs(one_us - other_us) < precision_us;
}

// ---- Skew estimates from connections ----
// Both ends log a new connection at nearly the same moment, which relates the clocks of members
// that took part in no election.

void Clocks::note_link(const Fact& fact, Links& links) {
  if (links.size() >= pairs_max && !links.contains({fact.speaker, fact.other})) {
    return;
  }
  std::deque<std::int64_t>& times = links[{fact.speaker, fact.other}];
  if (times.empty() || fact.told_us - times.back() > us_per_s) {
    times.push_back(fact.told_us);
  }
  if (times.size() > links_max) {
    times.pop_front();
  }
}

Clocks::Links Clocks::joined(const Links& links, const Names& names) {
  Links all;
  for (const auto& [ends, times] : links) {
    auto& of_both = all[{names.member_of(ends.first), names.member_of(ends.second)}];
    of_both.insert(of_both.end(), times.begin(), times.end());
  }
  return all;
}

// The clock of `other` minus that of `one`, if what both say was of the same moment: that they are
// connected with each other, or that a third one came or went.
std::vector<std::int64_t> Clocks::apart(const Seen& seen, Key one, Key other) {
  std::vector<std::int64_t> apart_us;
  const auto compare = [&](const Links& links, Key of_one, Key of_other) {
    const auto ones = links.find({one, of_one});
    const auto others = links.find({other, of_other});
    if (ones == links.end() || others == links.end()) {
      return;
    }
    for (const std::int64_t one_us : ones->second) {
      for (const std::int64_t other_us : others->second) {
        apart_us.push_back(other_us - one_us);
      }
    }
  };
  compare(seen.up, other, one);
  for (const auto& [ends, times] : seen.ended) {
    if (ends.first == one && ends.second != other) {
      compare(seen.ended, ends.second, ends.second);
      compare(seen.up, ends.second, ends.second);
    }
  }
  return apart_us;
}

// An election of which only whole seconds are told says that a clock is off, and not by how much.
void Clocks::refine(Span& span, const std::vector<std::int64_t>& links_us) {
  if (apart_us(span) % quarter_hour_us == 0) {
    return;
  }
  for (const std::int64_t us : links_us) {
    if (us >= span.low_us && us <= span.high_us) {
      span = {us, us};
      return;
    }
  }
}

// The candidate may have heard no answer. Two that took the same time came at once, since who stood
// still answers all at the same moment.
void Clocks::compare_answers(const Names& names, Spans& spans) const {
  constexpr std::int64_t same_us = 20'000;
  std::map<std::pair<Key, Key>, std::int64_t> last_us;
  for (const auto& [which, answer] : answers_) {
    const std::pair pair(names.member_of(which.candidate), names.member_of(which.voter));
    const bool is_exact = answer.asked && answer.answered && !answer.heard &&
                          answer.asked->from_us == answer.asked->to_us &&
                          answer.answered->from_us == answer.answered->to_us;
    if (!is_exact || pair.first == pair.second ||
        spans.contains(std::minmax(pair.first, pair.second))) {
      continue;
    }
    const std::int64_t apart_us = answer.answered->from_us - answer.asked->from_us;
    const auto [known, added] = last_us.try_emplace(pair, apart_us);
    if (!added && std::abs(known->second - apart_us) < same_us) {
      cut(spans, pair.first, pair.second, {apart_us - 2 * same_us, apart_us});
    }
    known->second = apart_us;
  }
}

// What is to be added to the times of a member, by those whose clocks are known.
std::optional<std::int64_t> Clocks::shift_by_links(const Seen& seen,
                                                   Key member,
                                                   const std::set<Key>& known) const {
  std::vector<std::int64_t> apart_us;
  for (const Key other : known) {
    const auto shift = shifts_.find(other);
    const std::int64_t shift_us = shift == shifts_.end() ? 0 : shift->second;
    for (const std::int64_t us : apart(seen, other, member)) {
      apart_us.push_back(us - shift_us);
    }
  }
  std::sort(apart_us.begin(), apart_us.end());
  const std::ptrdiff_t right = count_from(apart_us, -at_once_us / 2);
  std::ptrdiff_t most = 1;  // a single one may be chance
  std::int64_t off_us = 0;
  bool is_open = false;  // another time fits as well
  for (const std::int64_t us : apart_us) {
    const std::ptrdiff_t count = count_from(apart_us, us);
    if (count > std::max(most, right) && is_likely(us)) {
      most = count;
      off_us = us;
      is_open = false;
    } else if (count == most && us - off_us > at_once_us && is_likely(us)) {
      is_open = true;
    }
  }
  if (off_us == 0 || is_open) {
    return right > 0 ? std::optional<std::int64_t>(0) : std::nullopt;
  }
  const std::int64_t zone_us =
      std::llround(static_cast<double>(off_us) / static_cast<double>(quarter_hour_us)) *
      quarter_hour_us;
  return zone_us != 0 && std::abs(off_us - zone_us) < 2 * us_per_s ? -zone_us : -off_us;
}

// The first one that another can be compared with.
Key Clocks::first_of(const Seen& seen) const {
  constexpr std::size_t few = 64;
  for (const Key one : unknown_) {
    const bool fits = unknown_.size() <= few &&
                      std::any_of(unknown_.begin(), unknown_.end(), [&](const Key other) {
                        return other != one && shift_by_links(seen, other, {one});
                      });
    if (fits) {
      return one;
    }
  }
  return *unknown_.begin();
}

void Clocks::compare_links(const Seen& seen, const Names& names, std::set<Key> known) {
  unknown_.clear();
  for (const Key speaker : speakers_) {
    if (const Key member = names.member_of(speaker); !known.contains(member)) {
      unknown_.insert(member);
    }
  }
  if (known.empty() && !unknown_.empty()) {
    known.insert(unknown_.extract(first_of(seen)).value());
  }
  for (bool found = true; found;) {
    found = false;
    for (auto it = unknown_.begin(); it != unknown_.end();) {
      const std::optional<std::int64_t> shift_us = shift_by_links(seen, *it, known);
      if (!shift_us) {
        ++it;
        continue;
      }
      if (*shift_us != 0) {
        shifts_[*it] = *shift_us;
      }
      known.insert(*it);
      it = unknown_.erase(it);
      found = true;
    }
  }
  // The clock that most members have is the right one.
  Offsets shifts;
  for (const Key member : known) {
    const auto shift = shifts_.find(member);
    shifts[member] = shift == shifts_.end() ? 0 : shift->second;
  }
  const auto agree = [&](std::int64_t shift_us) {
    return std::count_if(
        shifts.begin(), shifts.end(), [&](auto& it) { return is_same(it.second, shift_us); });
  };
  const std::int64_t right_us = shifts.empty() ? 0 : usual(shifts);
  if (agree(right_us) > agree(0)) {
    shifts_.clear();
    for (const auto& [member, shift_us] : shifts) {
      if (!is_same(shift_us, right_us)) {
        shifts_[member] = shift_us - right_us;
      }
    }
  }
}

}  // namespace graftd::viz::foreign
