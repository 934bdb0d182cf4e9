#include "viz/server/ingest/event.hpp"

#include <fmt/format.h>

namespace graftd::viz::ingest {

std::string event_id(const StoredEvent& event) {
  if (event.seq == 0) {
    return {};
  }
  return fmt::format("{}/{}/{}", event.node, event.incarnation, event.seq);
}

}  // namespace graftd::viz::ingest
