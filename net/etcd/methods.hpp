#pragma once

#include "net/auth/required_permission.hpp"
#include "net/etcd/handler.hpp"

#include <memory>
#include <span>
#include <string_view>

namespace graftd::etcd {

// What clients of etcd can call, in both forms.
struct Method {
  auth::RequiredPermission required{};
  std::string_view name;    // "/etcdserverpb.KV/Put"
  std::string_view path{};  // of JSON, behind "/v3": "/kv/put"; empty: it has none
  const ProtoMessage& (*request_prototype)() = nullptr;  // an empty one
  std::shared_ptr<Handler> (*make_handler)() = nullptr;  // Used by EtcdHandler::open().
  bool is_streaming = false;
  bool is_blocking = false;       // for as long as it takes, so that it must not hold up others
  std::string_view alias_path{};  // another path

  // Returns true if a call can stay open indefinitely.
  bool is_long_lived() const { return is_streaming || is_blocking; }
};

std::span<const Method> all_methods();

// Null: there is none.
const Method* find_method(std::string_view name);
const Method* find_method_by_path(std::string_view path);

}  // namespace graftd::etcd
