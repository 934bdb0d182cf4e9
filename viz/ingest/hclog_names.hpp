#pragma once

#include "viz/ingest/hashicorp_format.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace graftd::viz::ingest {

// A name or a word, cut after 256 bytes; empty when there is none.
std::string short_string_field(const boost::json::object& line, std::string_view name);

// What servers of hashicorp/raft are called in each other's log lines, by id or address, and as
// which nodes they are known here. Learned from the lines themselves.
class ServerNames {
 public:
  // "host:port" to server id, learned from configurations, and server id to node, learned from what
  // a node says of itself; more are not learned.
  static constexpr std::size_t addresses_max = 256;

  void learn(const boost::json::object& line, HashicorpMessage message, const std::string& node);

  std::string node_for_id(std::string_view id) const;
  std::string node_for_address(std::string_view address) const;
  // Of which other server the line speaks; empty for none.
  std::string find_peer(const boost::json::object& line) const;

 private:
  void learn_self(std::string id, const std::string& node);
  void learn_server(const boost::json::object& server);
  void learn_entries(const boost::json::object& request);
  void learn_address(std::string address, std::string id);

  std::map<std::string, std::string> id_by_address_;
  std::map<std::string, std::string> node_by_id_;
};

}  // namespace graftd::viz::ingest
