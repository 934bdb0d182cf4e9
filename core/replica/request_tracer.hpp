#pragma once

#include "core/entry.hpp"
#include "core/event/recorder.hpp"
#include "core/kv/state_machine.hpp"
#include "core/replica/pending_requests.hpp"

namespace graftd {

// Records the events that describe client requests and their results. All functions do nothing
// unless the trace level is Trace::full. Long values and lists of keys are truncated.
class RequestTracer {
 public:
  explicit RequestTracer(EventRecorder& recorder) : recorder_(recorder) {}

  // Records event::ClientAsk, as the cause of the later events of this step.
  void trace_request(Occasion& turn, const PendingRequest& request);

  // Records event::ClientAnswer.
  void trace_response(Occasion& turn, const PendingRequest& request, const Outcome& outcome);

  // Records event::Decide for the transaction in `entry`, which has just been applied to `store`.
  // `before` is the revision that the store had before.
  void trace_transaction(Occasion& turn,
                         const Entry& entry,
                         Revision before,
                         const Decided& decided,
                         const StateMachine& store);

 private:
  EventRecorder& recorder_;
};

}  // namespace graftd
