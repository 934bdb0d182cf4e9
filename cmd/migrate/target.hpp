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

namespace graftd {

// The store that is written, in etcd's own words: what came from there can be passed on as it is.
// Writes wait for flush(), or until they fill a transaction. Throws std::runtime_error when no node
// takes them.
class MigrationTarget {
 public:
  explicit MigrationTarget(Caller& caller);

  // False: it is larger than what a node takes.
  bool put(const EtcdPair& pair);
  void erase(const std::string& key);
  void flush();

  // Whether so many more operations, of other keys, make one transaction with what waits.
  bool has_room(std::size_t count) const;

  bool holds(const std::string& key) const { return keys_.contains(key); }

  // The keys from one up to another, as many as fit into an answer; empty: from the first, or to
  // the last.
  std::vector<std::string> keys(const std::string& from, const std::string& to);
  // It may be there already, after an interruption.
  void grant(const std::string& lease, std::int64_t seconds);

 private:
  void add(const std::string& key, boost::json::object operation, std::size_t bytes);
  HttpResponse call(const std::string& path, const boost::json::object& body);
  boost::json::object ask(const std::string& path, const boost::json::object& body);

  Caller& caller_;
  std::size_t key_bytes_max_ = 0;
  std::size_t value_bytes_max_ = 0;
  boost::json::array operations_;
  std::set<std::string> keys_;
  std::size_t bytes_ = 0;
};

// Right behind this key there is room for no other. Both in base64.
std::string key_after(const std::string& key);

}  // namespace graftd
