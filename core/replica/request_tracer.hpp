#pragma once

#include "core/entry.hpp"
#include "core/event/recorder.hpp"
#include "core/kv/state_machine.hpp"
#include "core/replica/pending_requests.hpp"

namespace graftd::replica {

// Records the events that describe client requests and their results. All functions do nothing
// unless the trace level is Trace::full. Long values and lists of keys are truncated.
class RequestTracer {
 public:
  explicit RequestTracer(event::Recorder& recorder) : recorder_(recorder) {}

  // Records event::ClientAsk, as the cause of the later events of this step.
  void trace_request(event::Context& ctx, const PendingRequest& request);

  // Records event::ClientAnswer.
  void trace_response(event::Context& ctx,
                      const PendingRequest& request,
                      const kv::Response& response);

  // Records event::Decide for the transaction in `entry`, which has just been applied to `store`.
  // `before` is the revision that the store had before.
  void trace_txn(event::Context& ctx,
                 const Entry& entry,
                 Revision old_revision,
                 const kv::TxnResponse& response,
                 const kv::StateMachine& store);

 private:
  event::Recorder& recorder_;
};

}  // namespace graftd::replica
