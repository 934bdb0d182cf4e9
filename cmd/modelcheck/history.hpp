#pragma once

#include "core/types.hpp"

#include <cstdint>
#include <deque>
#include <etcd.pb.h>
#include <string>
#include <vector>

// A history records the requests and responses of a model check. All times are measured on one
// monotonic clock from the start of the run. A send time is never later, and a receive time never
// earlier, than the true one.
namespace graftd::modelcheck {

namespace pb = etcdserverpb;

// A revision as the etcd API encodes it.
using Rev = std::int64_t;

enum class Result : std::uint8_t {
  ok,
  unknown,  // a timeout or any error not listed here: a write may take effect at any later time
  compacted,
  future_revision,
  lease_not_found,
};

struct Call {
  std::string endpoint;
  Duration sent{};
  Duration received{};
  Result result = Result::ok;
  Rev revision = 0;  // of the response header, if the result is ok
};

// A Range, Put, DeleteRange or Txn request. No two puts of a history have the same value.
struct KvCall : Call {
  pb::RequestOp request;
  pb::ResponseOp response;
};

struct CompactCall : Call {
  Rev target = 0;
};

struct LeaseCall : Call {
  enum class Kind : std::uint8_t { grant, keep_alive, revoke };

  Kind kind = Kind::grant;
  std::int64_t id = 0;
  std::int64_t ttl_seconds = 0;  // from the response; 0 if the lease no longer exists
};

struct WatchMessage {
  Duration received{};
  pb::WatchResponse response;
};

// One Watch RPC. A watch that resumes on another stream is a new watch with a start revision.
//
// The client requests progress only after all watches of the stream have been created, because
// etcd does not order a "created" response relative to a progress notification.
struct WatchStream {
  std::string endpoint;
  std::vector<pb::WatchCreateRequest> requests;  // in the order in which they were sent
  std::deque<WatchMessage> messages;
  // If not 0, the member served reads at this revision for seconds while the stream stayed open,
  // so every event up to this revision is overdue.
  Rev overdue_revision = 0;
};

struct History {
  std::string prefix;      // of all keys; no other client writes under it
  Rev base_revision = 0;   // no key had the prefix at or before this revision
  Rev final_revision = 0;  // of the write that ended the run; 0 if that write failed
  std::deque<KvCall> kv_calls;
  std::deque<CompactCall> compactions;
  std::deque<LeaseCall> lease_calls;
  std::deque<WatchStream> streams;
};

// These functions format parts of a history for the description of a violation.
std::string describe(Duration time);
std::string describe(const Call& call);
std::string describe(const KvCall& call);
std::string describe(const std::vector<const pb::Event*>& events);

}  // namespace graftd::modelcheck
