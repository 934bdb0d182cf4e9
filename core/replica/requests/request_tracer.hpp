#pragma once

#include "core/cluster/entry.hpp"
#include "core/event/event.hpp"
#include "core/event/recorder.hpp"
#include "core/kv/state_machine.hpp"
#include "core/replica/requests/pending_requests.hpp"

namespace graftd::replica {

// Records the events that describe client requests and their results. All functions do nothing
// unless the trace level is event::TraceLevel::full. Long values and lists of keys are truncated.
class RequestTracer {
 public:
  // Records events through `recorder`, which must outlive this object.
  explicit RequestTracer(event::Recorder& recorder) : recorder_(recorder) {}

  // Records an event::ClientRequest for a newly arrived request, as the cause of the later events
  // of this step.
  void trace_request(event::Context& ctx, const PendingRequest& request, event::Client&& client);

  // Records an event::ClientResponse with the status and latency of the response to `request`.
  void trace_response(event::Context& ctx,
                      const PendingRequest& request,
                      const kv::Response& response);

  // Records an event::TxnApply for the transaction in `entry`, which has just been applied to
  // `store` with the result `response`. `old_revision` is the store's revision before the
  // transaction.
  void trace_txn(event::Context& ctx,
                 const Entry& entry,
                 Revision old_revision,
                 const kv::TxnResponse& response,
                 const kv::StateMachine& store);

 private:
  event::Recorder& recorder_;
};

// Sets the fields `key` and `range_end` of `request` to `range`.
void trace_range(event::ClientRequest& request, const kv::KeyRange& range);

// Decodes `entry` and describes it for the event stream: its position, its kind of operation and,
// for a put or delete, the first key and up to 128 bytes of the value. The operation is
// "unreadable" if the payload cannot be decoded.
event::EntrySummary summarize_entry(const Entry& entry);

}  // namespace graftd::replica
