#pragma once

#include "viz/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

namespace graftd::viz::server {

// What is new in the story, for pages that know it up to some version. There is no queue: a page
// that looks rarely gets everything since in one message.
class TimelineDelta {
 public:
  // Of the newest incidents, whatever their age. `GET /api/story` has the older ones.
  static constexpr std::size_t incidents_max = 20;

  void update(timeline::Timeline timeline);

  // As it was taken, with as many incidents as pages get.
  const timeline::Timeline& timeline() const { return timeline_; }

  // Grows with each change; 0: nothing was taken yet.
  std::uint64_t version() const { return version_; }

  // The message "story": `members`, `now`, `leaders` and `healthy_periods`, which replace
  // the web UI's copies; the `incidents` that are new or changed after version `known`; and
  // `gone`, the IDs of incidents that were withdrawn because later events changed the diagnosis.
  std::string message_since(std::uint64_t known_version) const;

 private:
  static constexpr std::size_t withdrawn_max = 100;

  struct VersionedIncident {
    std::string json;
    std::uint64_t version = 0;
  };

  void record_withdrawn(const timeline::Timeline& timeline, std::uint64_t version);

  timeline::Timeline timeline_;
  std::uint64_t version_ = 0;
  std::string
      overview_json_;  // all but the incidents, and without the times that go on by themselves
  std::map<std::string, VersionedIncident> incidents_;  // by id
  std::deque<std::pair<std::string, std::uint64_t>>
      withdrawn_;  // with the version that left them out
};

}  // namespace graftd::viz::server
