#pragma once

#include "cmd/modelcheck/history.hpp"

#include <map>
#include <string>
#include <vector>

// A sequential model of etcd 3.6's KV service. It shares no code with the server.
namespace graftd::modelcheck {

// All keys at one revision.
using State = std::map<std::string, pb::KeyValue>;

struct Execution {
  pb::ResponseOp response;        // without headers
  std::vector<pb::Event> events;  // in the order of the operations, with prev_kv
};

// Executes `request` on `state`; its writes get `revision`. The revision field of a Range is
// ignored, so the caller passes the state at that revision. The API leaves the order of keys with
// equal sort values open: the model orders them as `observed` does.
Execution execute(const pb::RequestOp& request,
                  const State& state,
                  Rev revision,
                  const pb::ResponseOp& observed = {});

void apply_event(State& state, const pb::Event& event);

// Returns whether `key` is in the range that a request gives as `begin` and `end`.
bool in_range(const std::string& key, const std::string& begin, const std::string& end);

// Returns the end of the range of all keys with `prefix`, whose last byte must not be 0xff.
std::string prefix_end(std::string prefix);

// Returns whether the response reports a change, so that the request created a revision.
bool reports_write(const pb::ResponseOp& response);

// Returns whether a member may answer the request from its local state.
bool is_serializable(const pb::RequestOp& request);

// Removes the headers at all levels, so that the response can be compared with the model's.
pb::ResponseOp without_headers(pb::ResponseOp response);

bool equal(const google::protobuf::Message& left, const google::protobuf::Message& right);

// Compares two events without their prev_kv.
bool same_event(const pb::Event& left, const pb::Event& right);

}  // namespace graftd::modelcheck
