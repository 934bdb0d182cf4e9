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

// The key "\0" in base64. In etcd's API it is the smallest key when it starts a range, and means
// "no upper bound" when it ends one.
inline constexpr const char* zero_byte_base64 = "AA==";

// A key with its value and lease, in the encoding of etcd's JSON gateway. graftd accepts the same
// encoding, so the fields are copied without decoding.
struct KeyValue {
  std::string key;    // Base64.
  std::string value;  // Base64.
  std::string lease;  // The lease ID in decimal; empty if the key has no lease.
};

// One page of the keys of an etcd, in key order, as returned by EtcdSource::read_range().
struct RangePage {
  std::vector<KeyValue> kvs;
  bool more = false;          // More keys follow the last one in `kvs`.
  std::int64_t revision = 0;  // etcd's current revision, even if an older one was read.
};

// A put or delete of one key, received from an etcd watch.
struct WatchEvent {
  std::int64_t revision = 0;  // The etcd revision of the change.
  bool is_delete = false;
  KeyValue kv;  // Only the key is set for a delete.
};

// One response of an etcd watch: zero or more events in revision order.
struct WatchBatch {
  std::int64_t revision = 0;  // etcd's current revision when it sent the response.
  std::vector<WatchEvent> events;
};

// Reads keys, leases and changes from a running etcd through its JSON gateway (`/v3`, etcd 3.4 or
// newer). All calls block. read_range() and granted_ttl_seconds() try the endpoints in turn until
// one responds, and throw std::runtime_error when the timeout expires. Not thread-safe.
class EtcdSource {
 public:
  // The exception thrown when etcd has compacted the requested revision. The caller must copy all
  // keys again.
  struct Compacted {};

  // Creates a reader for the etcd with the client addresses `endpoints`, which must not be empty.
  // Does not connect yet. `timeout` limits how long a request is retried.
  EtcdSource(const std::vector<HostPort>& endpoints, Duration timeout);

  // Returns a page of keys with their values, beginning at `start_key` (base64, inclusive; empty
  // for the first key), as of `revision` (0 for the current one). Throws Compacted if etcd does not
  // have that revision.
  RangePage read_range(const std::string& start_key, std::int64_t revision);
  // Returns the TTL with which the lease with the decimal ID `lease` was granted, not the time
  // remaining. Returns nullopt if the lease has expired or was revoked.
  std::optional<std::int64_t> granted_ttl_seconds(const std::string& lease);
  // Watches all keys from `start_revision` (inclusive) and calls `on_batch` for each response.
  // Returns when `on_batch` returns false, or when the stream has been idle for 3 seconds, is
  // canceled, or fails; call it again to resume. Throws Compacted if `start_revision` has been
  // compacted.
  void watch(std::int64_t start_revision, const std::function<bool(const WatchBatch&)>& on_batch);

 private:
  // This many values of 1.5 MiB, etcd's limit, fit into a response.
  static constexpr std::size_t page_keys_min = 100;

  boost::json::object call(const std::string& path, const boost::json::object& body);

  std::vector<http::Client> connections_;
  std::size_t current_ = 0;  // Index of the connection to try first.
  Duration timeout_;
  std::size_t page_keys_ = page_keys_min;  // Adapts to the size of the keys and values.
};

}  // namespace graftd::migrate
