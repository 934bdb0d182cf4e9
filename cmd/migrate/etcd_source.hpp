#pragma once

#include "core/host_port.hpp"
#include "core/types.hpp"
#include "net/http/client.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace graftd::migrate {

// In base64. The first key; as the end of a range: there is none.
inline constexpr const char* zero_byte_base64 = "AA==";

// As JSON has them on both sides: bytes in base64, numbers as texts.
struct KeyValue {
  std::string key;
  std::string value;
  std::string lease;  // empty: none
};

struct RangePage {
  std::vector<KeyValue> kvs;
  bool more = false;
  std::int64_t revision = 0;  // of the store
};

struct WatchEvent {
  std::int64_t revision = 0;
  bool is_delete = false;
  KeyValue kv;
};

struct WatchBatch {
  std::int64_t revision = 0;  // of the store, when this was sent
  std::vector<WatchEvent> events;
};

// A running etcd, read through its JSON gateway (`/v3`, from 3.4 on). Every call tries all
// endpoints until one answers or the time is up, and throws std::runtime_error then.
class EtcdSource {
 public:
  // What was wanted is compacted: to be read anew.
  struct Compacted {};

  EtcdSource(const std::vector<HostPort>& endpoints, Duration timeout);

  // The keys from `from` on, which is in base64, as they were at `revision`; 0: as they are.
  RangePage read_range(const std::string& start_key, std::int64_t revision);
  // How long a lease was granted for; nothing: it has ended.
  std::optional<std::int64_t> granted_ttl_seconds(const std::string& lease);
  // What happens to all keys, from a revision on, until it is quiet for a while.
  void watch(std::int64_t start_revision, const std::function<void(const WatchBatch&)>& on_batch);

 private:
  boost::json::object call(const std::string& path, const boost::json::object& body);

  std::vector<http::Client> connections_;
  std::size_t current_ = 0;  // that answered last
  Duration timeout_;
};

}  // namespace graftd::migrate
