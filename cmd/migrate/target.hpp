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

// The store that is written, in etcd's own words: what came from there can be passed on as it is.
// Writes wait for flush(), or until they fill a transaction. Throws std::runtime_error when no node
// takes them.
class Target {
 public:
  explicit Target(cli::ClusterClient& cluster);

  // False: it is larger than what a node takes.
  bool put(const KeyValue& kv);
  void delete_key(const std::string& key);
  void flush();

  // Whether so many more operations, of other keys, make one transaction with what waits.
  bool has_capacity(std::size_t count) const;

  bool is_buffered(const std::string& key) const { return buffered_keys_.contains(key); }

  // The keys from one up to another, as many as fit into an answer; empty: from the first, or to
  // the last.
  std::vector<std::string> list_keys(const std::string& start_key, const std::string& end_key);
  // It may be there already, after an interruption.
  void grant(const std::string& lease, std::int64_t ttl_seconds);

 private:
  void add(const std::string& key, boost::json::object operation, std::size_t bytes);
  http::Response call(const std::string& path, const boost::json::object& body);
  boost::json::object call_checked(const std::string& path, const boost::json::object& body);

  cli::ClusterClient& cluster_;
  std::size_t key_bytes_max_ = 0;
  std::size_t value_bytes_max_ = 0;
  boost::json::array operations_;
  std::set<std::string> buffered_keys_;
  std::size_t buffered_bytes_ = 0;
};

// Right behind this key there is room for no other. Both in base64.
std::string key_after(const std::string& key);

}  // namespace graftd::migrate
