#pragma once

#include "viz/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

namespace graftd::viz {

// What is new in the story, for pages that know it up to some version. There is no queue: a page
// that looks rarely gets everything since in one message.
class StoryNews {
 public:
  // Of the newest incidents, whatever their age. `GET /api/story` has the older ones.
  static constexpr std::size_t incidents_max = 20;

  void take(story::Story story);

  // As it was taken, with as many incidents as pages get.
  const story::Story& story() const { return story_; }

  // Grows with each change; 0: nothing was taken yet.
  std::uint64_t version() const { return version_; }

  // The message "story": `members`, `now`, `leaders` and `healthy_periods`, which replace
  // the web UI's copies; the `incidents` that are new or changed after version `known`; and
  // `gone`, the IDs of incidents that were withdrawn because later events changed the diagnosis.
  std::string since(std::uint64_t known) const;

 private:
  static constexpr std::size_t gone_max = 100;

  struct Told {
    std::string json;
    std::uint64_t version = 0;
  };

  void note_gone(const story::Story& story, std::uint64_t version);

  story::Story story_;
  std::uint64_t version_ = 0;
  std::string frame_;  // all but the incidents, and without the times that go on by themselves
  std::map<std::string, Told> incidents_;                   // by id
  std::deque<std::pair<std::string, std::uint64_t>> gone_;  // with the version that left them out
};

}  // namespace graftd::viz
