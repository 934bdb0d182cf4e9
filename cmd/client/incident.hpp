#pragma once

#include "core/host_port.hpp"

#include <boost/json/value.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace graftd::client {

// The newest thing that happened to a cluster, in vizor's words.
struct IncidentSummary {
  std::int64_t at_us = 0;  // since 1970
  std::string text;
};

// "12:04:07 node0 stopped. ...", by the clock on the wall here; with the day when it is not today.
std::string to_text(const IncidentSummary& summary, std::int64_t now_us);

// {"now":...,"incidents":[{"from":µs,"title":[...]}]}, as vizor's /api/story answers. Nothing when
// there is no incident, or when it is the story of a cluster without the member `node`.
std::optional<IncidentSummary> parse_latest_incident(const boost::json::value& timeline,
                                                     const std::string& node);

// Nodes do not know the story; each says in its status which vizor it tells, and that one is asked.
// Whoever has no vizor, or one that is not reached from here, is told nothing.
class IncidentFetcher {
 public:
  // `status` is what the node at `endpoint` says of itself.
  std::optional<IncidentSummary> fetch_latest(const HostPort& endpoint,
                                              const boost::json::value& status);

 private:
  std::map<HostPort, boost::json::value> timelines_;  // null: it gave none
};

}  // namespace graftd::client
