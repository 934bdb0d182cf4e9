#pragma once

#include "viz/event.hpp"
#include "viz/timeline/observation.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

namespace graftd::viz::timeline {

// An observation that arrives up to this much later than newer ones is still sorted into place.
inline constexpr std::int64_t reorder_window_us = 10'000'000;

// Limits on the size of a timeline, which also bound the memory use of its Builder.
struct Limits {
  std::size_t members = 16;     // Further members are ignored.
  std::size_t incidents = 200;  // The newest incidents are kept.
  std::size_t steps = 40;       // Per incident; the middle steps are replaced by a count.
};

// Builds the incident timeline of a cluster from a stream of observations. The result depends only
// on the observations and on the time passed to build_live(); the builder uses no clock or I/O. Not
// thread-safe. See timeline.hpp for an overview.
class Builder {
 public:
  // Creates a builder without observations. `limits` caps the numbers of members, incidents and
  // steps in the timelines that it builds.
  explicit Builder(Limits limits = {});
  ~Builder();
  Builder(Builder&&) noexcept;
  Builder& operator=(Builder&&) noexcept;

  // Adds an observation. Observations should arrive roughly in the order of their start times. A
  // late one is sorted into place if it is within the reorder buffer, which holds the last 10 s and
  // at most 2,000 observations.
  void add(const Observation& obs);
  // Records that one event of the EventGap with the evidence `gap` has arrived after all.
  void add_late_event(const std::string& gap);
  // Returns the number of leaders that an injected fault has hit since `since_us`.
  std::int64_t count_leaders_hit(std::int64_t since_us) const;

  // Returns the timeline of a running cluster as of `now_us` (microseconds since the Unix epoch),
  // or as of the newest observation if that is later. Open incidents use the present tense.
  // `findings` become part of the timeline, and the causes of the incidents that they explain. The
  // health is `verdict`; without one, as in the lessons, it follows from the observations.
  Timeline build_live(std::int64_t now_us,
                      std::vector<diagnosis::Finding> findings = {},
                      const std::optional<diagnosis::Verdict>& verdict = {}) const;
  // Returns the timeline of a recording, in the past tense. Silence at
  // the end of a member's log is not treated as a failure. `findings` are used as in build_live().
  Timeline build_final(std::vector<diagnosis::Finding> findings = {}) const;

  // Returns a counter that increases whenever an observation may have changed the incidents. A live
  // timeline also changes as time passes, without a new version.
  std::uint64_t version() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// Converts a graftd event to an observation. A member's event of a type that the timeline does not
// interpret yields an Alive observation. Returns nullopt if such an event comes from a non-member,
// or if an event lacks a type or time or has invalid details.
std::optional<Observation> to_observation(const Event& event);

}  // namespace graftd::viz::timeline
