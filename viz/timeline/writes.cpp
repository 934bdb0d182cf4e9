#include "viz/timeline/writes.hpp"

#include <algorithm>

namespace graftd::viz::story {

namespace {

constexpr double first_end_us = 16;
constexpr double growth = 1.25;

}  // namespace

void Writes::take(const Sign& sign, const WriteSeen& write) {
  const std::int64_t took_us = std::max<std::int64_t>(0, write.took_us);
  const std::int64_t end_us = sign.when.from_us + took_us;
  const bool confirmed = write.outcome == WriteSeen::Outcome::confirmed;
  if (took_us >= slow_us || !confirmed) {
    slow_.push_back({.from_us = sign.when.from_us,
                     .to_us = end_us,
                     .unknown = write.outcome == WriteSeen::Outcome::unknown});
    if (slow_.size() > slow_max) {
      slow_.pop_front();
    }
  }
  if (!confirmed) {
    return;
  }
  // They come nearly in order; a second that has passed takes what is late.
  if (seconds_.empty() || seconds_.back().begin_us + second <= end_us) {
    seconds_.push_back({.begin_us = end_us - end_us % second});
  }
  if (seconds_.size() > seconds_max) {
    seconds_.pop_front();
    forgotten_ = true;
  }
  std::size_t place = 0;
  for (double end = first_end_us; end < static_cast<double>(took_us) && place + 1 < lengths;
       end *= growth) {
    ++place;
  }
  ++seconds_.back().took.at(place);
}

std::optional<Writes::Figures> Writes::between(std::int64_t from_us, std::int64_t to_us) const {
  if (seconds_.empty() || (forgotten_ && from_us < seconds_.front().begin_us)) {
    return std::nullopt;
  }
  std::array<std::uint64_t, lengths> took{};
  Figures figures;
  for (const Second& it : seconds_) {
    if (it.begin_us + second <= from_us || it.begin_us >= to_us) {
      continue;
    }
    for (std::size_t i = 0; i < lengths; ++i) {
      took.at(i) += it.took.at(i);
      figures.count += it.took.at(i);
    }
  }
  if (figures.count == 0) {
    return std::nullopt;
  }
  double end = first_end_us;
  std::uint64_t quicker = 0;
  for (const std::uint64_t count : took) {
    quicker += count;
    if (2 * quicker >= figures.count) {
      break;
    }
    end *= growth;
  }
  figures.half_within_us = static_cast<std::int64_t>(end);
  return figures;
}

std::optional<Writes::Waits> Writes::waits(std::int64_t from_us, std::int64_t to_us) const {
  std::optional<Waits> waits;
  for (const Slow& it : slow_) {
    if (it.to_us < from_us || it.from_us > to_us) {
      continue;
    }
    waits = waits.value_or(Waits{});
    waits->longest_us = std::max(waits->longest_us, it.to_us - it.from_us);
    waits->unknown += it.unknown ? 1U : 0U;
  }
  return waits;
}

}  // namespace graftd::viz::story
