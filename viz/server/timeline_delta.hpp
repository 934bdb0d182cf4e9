#pragma once

#include "viz/health/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace graftd::viz::server {

// Tracks which parts of the incident timeline changed in which version, so that a web UI client
// receives only what it lacks. One instance serves all clients, and each client remembers only a
// version number. A client that has missed several versions gets all changes in one message. Not
// thread-safe.
class TimelineDelta {
 public:
  // The number of newest incidents that are sent over the WebSocket, regardless of their age. Older
  // ones are available from `GET /api/story`.
  static constexpr std::size_t incidents_max = 20;

  // Replaces the stored timeline with `timeline`, and increments version() if anything other than
  // the current time has changed.
  void update(timeline::Timeline timeline);

  // Returns the timeline from the last update(), limited to the newest incidents_max incidents.
  const timeline::Timeline& timeline() const { return timeline_; }

  // Returns the version of the timeline, which increases with every update() that changes it. 0
  // before the first update().
  std::uint64_t version() const { return version_; }

  // Returns the JSON "story" message that brings a client from `known_version` (0 for a new client)
  // to version(). It contains `members`, `now` and `findings`, which replace the client's copies;
  // the `leaders` and `healthy_periods` that Timeline::keep_newest() leaves; the `incidents` and
  // `moments` that are new or changed; and `gone`, the IDs of incidents that were withdrawn because
  // later events changed the diagnosis.
  std::string message_since(std::uint64_t known_version) const;

 private:
  static constexpr std::size_t withdrawn_max = 100;

  struct VersionedIncident {
    std::string json;
    std::uint64_t version = 0;
  };

  struct VersionedMoment {
    std::shared_ptr<const timeline::Moment> moment;
    std::uint64_t version = 0;
  };

  void record_new_moments(const timeline::Moments& moments, std::uint64_t version);
  void record_withdrawn(const timeline::Timeline& timeline, std::uint64_t version);

  timeline::Timeline timeline_;
  std::uint64_t version_ = 0;
  // The timeline without its incidents and without the current time, for detecting changes.
  std::string overview_json_;
  std::map<std::string, VersionedIncident> incidents_;  // By incident ID.
  std::map<std::int64_t, VersionedMoment> moments_;     // By the time of the moment.
  // The IDs of withdrawn incidents, each with the version that withdrew it.
  std::deque<std::pair<std::string, std::uint64_t>> withdrawn_;
};

}  // namespace graftd::viz::server
