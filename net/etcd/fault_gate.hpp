#pragma once

#include "core/kv/transaction.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <variant>

// Where the streams of etcd's API meet the faults toward clients (net/faults/client_faults.hpp).
// While such a fault is injected, a handler asks before each step that the fault can disturb, and
// the node holds the step by answering late. Writes need no gate, because the node disturbs them on
// their way to the replica.

namespace graftd::etcd {

// A stream is about to start a watch.
struct NewWatch {
  kv::KeyRange range;
  Revision start_revision;  // 0 for the next revision.
};

// A stream is about to report the change of `key` at `revision`, and perhaps later ones.
struct StreamEvent {
  std::string key;
  Revision revision;
};

// A stream is about to renew a lease.
struct KeepAlive {
  LeaseId lease;
};

using StreamStep = std::variant<NewWatch, StreamEvent, KeepAlive>;

// Only a StreamEvent can break its stream.
enum class Verdict : std::uint8_t { proceed, break_stream };

using VerdictCallback = std::function<void(Verdict)>;

// Exists only on a node with -chaos. Thread-safe.
struct FaultGate {
  std::atomic<bool> disturbs_watches = false;  // Ask about NewWatch and StreamEvent.
  std::atomic<bool> disturbs_leases = false;   // Ask about KeepAlive.
  // The callback runs once, later and on any thread.
  std::function<void(StreamStep, VerdictCallback)> ask;
};

}  // namespace graftd::etcd
