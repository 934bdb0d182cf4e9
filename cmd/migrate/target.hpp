#pragma once

#include "cmd/cli/cluster_client.hpp"
#include "cmd/migrate/etcd_source.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace graftd::migrate {

// Writes to the graftd cluster that a migration fills, through graftd's etcd-compatible JSON
// gateway, so keys and values (base64) and lease IDs (decimal) are passed on as etcd sent them.
// Puts and deletes are buffered and sent as one transaction by flush(), or earlier when the buffer
// is full or a key repeats. Methods throw std::runtime_error if the cluster is unavailable or
// rejects a request. Not thread-safe.
class Target {
 public:
  // Fetches the cluster's request size limit; throws std::runtime_error if no node responds.
  // `cluster` must outlive this object.
  explicit Target(cli::ClusterClient& cluster);

  // Buffers a put of `kv` and returns true. Returns false if the key and value exceed the cluster's
  // size limit; for an oversized value it buffers a delete of the key, so that no stale value
  // remains. May call flush() first, which blocks and can throw std::runtime_error.
  bool put(const KeyValue& kv);
  // Buffers a delete of `key` (base64). If the buffer is full or already has that key, calls
  // flush() first, which blocks and can throw std::runtime_error.
  void delete_key(const std::string& key);
  // Sends the buffered puts and deletes as one transaction and waits for it to commit. Does nothing
  // if the buffer is empty.
  void flush();

  // Returns true if `count` more puts or deletes fit into the buffered transaction, which is
  // limited to 128 operations. Does not consider their size in bytes.
  bool has_capacity(std::size_t count) const;

  // Returns true if a put or delete of `key` (base64) is waiting to be flushed.
  bool is_buffered(const std::string& key) const { return buffered_keys_.contains(key); }

  // Returns the first 1,000 or fewer keys of the cluster in [start_key, end_key), in order. All
  // keys are in base64, and an empty bound leaves that side open. Does not see buffered writes.
  std::vector<std::string> list_keys(const std::string& start_key, const std::string& end_key);
  // Grants a lease with the decimal ID `lease` immediately, without buffering. Succeeds if the
  // lease already exists, as it may after an interrupted migration.
  void grant(const std::string& lease, std::int64_t ttl_seconds);

 private:
  void add(const std::string& key, boost::json::object operation, std::size_t bytes);
  http::Response call(const std::string& path, const boost::json::object& body);
  boost::json::object call_checked(const std::string& path, const boost::json::object& body);

  cli::ClusterClient& cluster_;
  std::size_t request_bytes_max_ = 0;
  boost::json::array operations_;
  std::set<std::string> buffered_keys_;
  std::size_t buffered_bytes_ = 0;
};

// Returns the smallest key that sorts after `key`, which is `key` followed by a zero byte. The
// argument and the result are in base64.
std::string key_after(const std::string& key);

}  // namespace graftd::migrate
