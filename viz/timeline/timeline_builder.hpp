#pragma once

#include "viz/timeline/observation.hpp"
#include "viz/timeline/timeline.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

namespace graftd::viz::timeline {

struct Limits {
  std::size_t members = 16;     // the next ones are left out
  std::size_t incidents = 200;  // the newest ones are kept
  std::size_t steps = 40;       // of one incident; what is between is told as a number
};

// Turns signs into incidents, and incidents into sentences. A function of the signs and of the time
// that it is asked at: no clock, no I/O.
class Builder {
 public:
  explicit Builder(Limits limits = {});
  ~Builder();
  Builder(Builder&&) noexcept;
  Builder& operator=(Builder&&) noexcept;

  // In the order of their beginnings, as far as that is known. One that comes late is taken where
  // it belongs, as long as its incident can still change.
  void add(const Observation& obs);

  // While it goes on: in the present tense, silence counts, as seen at `now_us`.
  Timeline build_live(std::int64_t now_us) const;
  // Of a record that has ended: in the past tense. Silence at its end means nothing.
  Timeline build_final() const;

  // Grows when a sign changed what is told. Durations also change as time goes by.
  std::uint64_t version() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// What an event of graftd's stream says for the story; nothing when it says nothing new. `event` is
// the whole line: its envelope and "d".
std::optional<Observation> parse_observation(const boost::json::object& event);

}  // namespace graftd::viz::timeline
