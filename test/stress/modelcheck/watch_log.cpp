#include "test/stress/modelcheck/watch_log.hpp"

#include "test/stress/modelcheck/model.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace graftd::modelcheck {
namespace {

// The watch ID of a progress notification that applies to all watches of a stream.
constexpr std::int64_t all_watches = -1;

// Appends the contents of one response to the watch's deliveries, grouping the events by revision.
void append_message(WatchLog& watch, const WatchMessage& message) {
  const pb::WatchResponse& response = message.response;
  std::vector<Delivery>& deliveries = watch.deliveries;
  const std::size_t earlier = deliveries.size();
  for (const pb::Event& event : response.events()) {
    const Rev revision = event.kv().mod_revision();
    if (deliveries.empty() || deliveries.back().kind != Delivery::Kind::events ||
        deliveries.back().revision != revision) {
      deliveries.push_back({Delivery::Kind::events, message.received, revision});
    } else if (deliveries.size() == earlier) {
      deliveries.back().is_split = true;
    }
    deliveries.back().events.push_back(&event);
  }
  if (response.compact_revision() != 0) {
    deliveries.push_back(
        {Delivery::Kind::compacted, message.received, response.compact_revision()});
  } else if (response.events().empty() && !response.created() && !response.canceled()) {
    deliveries.push_back(
        {Delivery::Kind::progress, message.received, response.header().revision()});
  }
  watch.is_canceled = response.canceled() || response.compact_revision() != 0;
}

}  // namespace

Rev WatchLog::first_revision() const {
  if (request->start_revision() > 0) {
    return request->start_revision();
  }
  // etcd registers a watch before it reads the revision for the "created" response, so a watch
  // without a start revision may receive events at or below that revision.
  const auto first = std::ranges::find(deliveries, Delivery::Kind::events, &Delivery::kind);
  return first == deliveries.end() ? created_revision + 1
                                   : std::min(first->revision, created_revision + 1);
}

bool WatchLog::matches(const pb::Event& event) const {
  const int filter = event.type() == pb::Event::PUT ? pb::WatchCreateRequest::NOPUT
                                                    : pb::WatchCreateRequest::NODELETE;
  return in_range(event.kv().key(), request->key(), request->range_end()) &&
         std::count(request->filters().begin(), request->filters().end(), filter) == 0;
}

std::vector<WatchLog> split_stream(const WatchStream& stream, Report& report) {
  std::vector<WatchLog> watches;
  std::map<std::int64_t, std::size_t> index_of_id;
  for (const WatchMessage& message : stream.messages) {
    const pb::WatchResponse& response = message.response;
    // A server answers create requests in the order in which it receives them.
    if (response.created() && watches.size() < stream.requests.size()) {
      index_of_id[response.watch_id()] = watches.size();
      watches.push_back({.stream = &stream,
                         .request = &stream.requests[watches.size()],
                         .created_at = message.received,
                         .created_revision = response.header().revision()});
      append_message(watches.back(), message);
    } else if (response.watch_id() == all_watches && response.events().empty()) {
      for (WatchLog& watch : watches) {
        if (!watch.is_canceled) {
          append_message(watch, message);
        }
      }
    } else if (const auto found = index_of_id.find(response.watch_id());
               found != index_of_id.end() && !watches[found->second].is_canceled) {
      append_message(watches[found->second], message);
    } else if (!response.events().empty()) {
      report.add(
          "watch-event",
          fmt::format("watch stream to {} at {}", stream.endpoint, describe(message.received)),
          "events only for watches that are open",
          response.ShortDebugString());
    }
  }
  return watches;
}

std::string describe(const WatchLog& watch) {
  return "watch { " + watch.request->ShortDebugString() + " } (created on " +
         watch.stream->endpoint + " at " + describe(watch.created_at) + " with header revision " +
         std::to_string(watch.created_revision) + ")";
}

}  // namespace graftd::modelcheck
