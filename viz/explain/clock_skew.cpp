#include "viz/explain/clock_skew.hpp"

#include "viz/logformat/log_time.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <set>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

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

}  // namespace graftd::viz::foreign
