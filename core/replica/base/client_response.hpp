#pragma once

#include "core/base/types.hpp"
#include "core/kv/request.hpp"
#include "core/time/stage_times.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace graftd::replica {

// Keeps a revision readable on one member; see RevisionPins. Any thread may destroy a copy.
using RevisionPin = std::shared_ptr<const Revision>;

// The replica's response to a ClientRequest, with the member's state for the response header.
struct ClientResponse {
  kv::RequestId id;  // The ID of the ClientRequest.
  kv::Response body;
  // The term, applied index and leader as this member knew them when it responded.
  Term term;
  Index applied_index;
  std::optional<NodeId> leader;
  // The current and the compacted revision of this member's store. A forwarded request is answered
  // after the member has applied the state that produced the response, unless it has lost the
  // leader or is receiving a snapshot.
  Revisions revisions{};
  Digest cluster_hash{};  // The hash of the cluster ID.
  // Set if the response to a paged request was cut short; see kv::Paging::pinned.
  RevisionPin pin{};
  StageTimes stages{};       // The time between the steps that accepted and answered the request.
  bool loads_values = true;  // The Loop loads the values in `body` before it delivers the response.
  std::function<bool(Instant)> is_awaited{};  // See ClientRequest. Ends the wait for those values.
  bool is_write = false;
};

}  // namespace graftd::replica
