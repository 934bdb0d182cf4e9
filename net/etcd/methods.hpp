#pragma once

#include "net/auth/access_rules.hpp"
#include "net/auth/required_permission.hpp"
#include "net/etcd/handler.hpp"

#include <memory>
#include <span>
#include <string_view>

namespace graftd::etcd {

// Describes one method of the etcd API: its gRPC name, its JSON gateway path, and how to serve it.
struct Method {
  auth::RequiredPermission required{};  // Under graftd's rules; see required_permission().
  // The full gRPC name, for example "/etcdserverpb.KV/Put".
  std::string_view name;
  // The JSON gateway path after "/v3", for example "/kv/put". Empty if the method is gRPC only.
  std::string_view path{};
  // Returns an empty message of the request type, from which requests are created for parsing.
  const ProtoMessage& (*request_prototype)() = nullptr;
  // Creates the handler for one call. Used by Handler::open().
  std::shared_ptr<Handler> (*make_handler)() = nullptr;
  bool is_streaming = false;  // True if the method has a stream of responses.
  // True if the first response can take indefinitely long, as with Lock. The transport must not
  // make other calls wait for it.
  bool is_blocking = false;
  std::string_view alias_path{};  // A second JSON gateway path; empty if there is none.
  // A call waits at the StartGate until the member admits these calls.
  AdmittedCalls admitted_with = AdmittedCalls::all;
  // If set, the call fails after waiting there for this time, with the reason why it waits.
  std::optional<Duration> start_timeout{};

  // Returns true if a call can stay open indefinitely.
  bool is_long_lived() const { return is_streaming || is_blocking; }

  // Returns true if a call stays open after the authentication `error`. As in etcd, a Watch stream
  // cancels each of its watches instead, after which clients log in again.
  bool survives(const kv::Error& error) const { return path == "/watch" && is_denial(error); }
};

// Returns the permission that a caller of `method` needs under `rules`.
auth::RequiredPermission required_permission(const Method& method, const auth::AccessRules& rules);

// Returns the static table of all methods that graftd serves.
std::span<const Method> all_methods();

// Returns the method with the full gRPC name `name`, such as "/etcdserverpb.KV/Put", or null if
// there is none.
const Method* find_method(std::string_view name);
// Returns the method with the JSON gateway path `path`, given without the version prefix
// ("/kv/put"), or null if there is none.
const Method* find_method_by_path(std::string_view path);

}  // namespace graftd::etcd
