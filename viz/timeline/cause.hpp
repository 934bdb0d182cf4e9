#pragma once

#include "viz/timeline/activity.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::viz::story {

struct Cause {
  enum class Kind : std::uint8_t {
    unknown,
    told_to_end,
    handed_over,
    removed,
    failed,  // its process ended by itself
    no_majority,
    unheard,  // by a majority, and it is not known of all why
    stopped,
    slow_disk,
    full_disk,
    stood_still,
    cut_off,
    deposed,  // another had begun a later term
  };
  Kind kind = Kind::unknown;
  bool likely = false;  // it fits and nothing speaks against it; else it is proved
  When since;           // when the member did not serve any more
  std::vector<std::string> proof;
  std::int64_t took_us = 0;  // it stood still, or its disk took so long
  std::int64_t open_us = 0;  // or by so much less
  std::string text;          // why it failed, or by what it was ordered
  std::string by;            // who deposed it, or to whom it handed over
};

// Why `member` went away or did not lead any more: the first cause that fits the signs, by when
// they began. "Unknown" is a good answer.
Cause cause_of(const Episode& episode,
               const std::string& member,
               const Cluster& cluster,
               const Voices& voices);

}  // namespace graftd::viz::story
