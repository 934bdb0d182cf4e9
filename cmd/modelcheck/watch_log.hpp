#pragma once

#include "cmd/modelcheck/history.hpp"
#include "cmd/modelcheck/report.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::modelcheck {

// One item that a watch received: the events of one revision, a progress notification, or a
// cancellation with a compact revision.
struct Delivery {
  enum class Kind : std::uint8_t { events, progress, compacted };

  Kind kind = Kind::events;
  Duration received{};
  Rev revision = 0;
  std::vector<const pb::Event*> events{};
  bool is_split = false;  // the events arrived in more than one response
};

// Everything that one watch received, in order. It points into the History.
struct WatchLog {
  const WatchStream* stream = nullptr;
  const pb::WatchCreateRequest* request = nullptr;
  Duration created_at{};
  Rev created_revision = 0;  // the header of the "created" response
  std::vector<Delivery> deliveries{};
  bool is_canceled = false;

  // Returns the first revision whose events the watch must deliver.
  Rev first_revision() const;

  // Returns whether the event is in the watch's key range and passes its filters.
  bool matches(const pb::Event& event) const;
};

// Demultiplexes a stream into its watches. Reports events that belong to no open watch.
std::vector<WatchLog> split_stream(const WatchStream& stream, Report& report);

std::string describe(const WatchLog& watch);

}  // namespace graftd::modelcheck
