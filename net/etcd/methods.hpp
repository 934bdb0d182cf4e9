#pragma once

#include "net/auth/required_permission.hpp"
#include "net/etcd/handler.hpp"

#include <memory>
#include <span>
#include <string_view>

namespace graftd {

// What clients of etcd can call, in both forms.
struct EtcdMethod {
  Need need{};
  std::string_view name;    // "/etcdserverpb.KV/Put"
  std::string_view path{};  // of JSON, behind "/v3": "/kv/put"; empty: it has none
  const ProtoMessage& (*request)() = nullptr;                // an empty one
  std::shared_ptr<EtcdHandler> (*make_handler)() = nullptr;  // Used by EtcdHandler::open().
  bool streams = false;
  bool waits = false;       // for as long as it takes, so that it must not hold up others
  std::string_view also{};  // another path

  // Returns true if a call can stay open indefinitely.
  bool is_long_lived() const { return streams || waits; }
};

std::span<const EtcdMethod> etcd_methods();

// Null: there is none.
const EtcdMethod* find_etcd_method(std::string_view name);
const EtcdMethod* find_etcd_path(std::string_view path);

}  // namespace graftd
