#pragma once

#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace graftd::viz::foreign {

// Puts signs into the order in which things began. A line may come long after that: a slow sync is
// written down when it is over. And whoever writes whole seconds leaves the order between members
// open; then nothing comes before what led to it.
class SignOrder {
 public:
  // A sign waits for so long for those that began before it, and for so many of them.
  static constexpr std::int64_t wait_us = 30'000'000;
  static constexpr std::size_t waiting_max = 1 << 16;

  using Take = std::function<void(const story::Sign&)>;

  explicit SignOrder(Take take) : take_(std::move(take)) {}

  // `told_us`: when the line was written. It does not fall.
  void put(story::Sign sign, std::int64_t told_us);
  void finish();

  // Nothing of this term happened before somebody asked for votes in it, or was told to.
  void stands_in(std::uint64_t term, std::int64_t from_us);
  void is_told_to_stand_in(std::uint64_t term, std::int64_t from_us);

 private:
  static constexpr std::size_t terms_max = 4096;

  struct Waiting {
    story::Sign sign;
    int step = 0;  // within an election
    std::uint64_t number = 0;
  };

  struct Begin {
    std::optional<std::int64_t> stands_us;  // the first of those who do
    std::int64_t told_us = 0;
  };

  Begin& begin_of(std::uint64_t term);
  static bool is_later(const Waiting& one, const Waiting& other);
  void give_first();

  Take take_;
  std::vector<Waiting> waiting_;  // a heap
  std::uint64_t numbers_ = 0;
  std::map<std::uint64_t, Begin> terms_;
};

}  // namespace graftd::viz::foreign
