#pragma once

#include "viz/ingest/hashicorp_format.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace graftd::viz::ingest {

// Returns the string field `name` of `line`, truncated to 256 bytes. Returns "" if the field is
// missing or is not a string.
std::string short_string_field(const boost::json::object& line, std::string_view name);

// Translates the server IDs and addresses in hashicorp/raft log lines into the node names that
// vizor uses. The mappings are learned from the lines themselves. Not thread-safe.
class ServerNames {
 public:
  // Maximum size of each of the two mappings, address to server ID and server ID to node name.
  // Further entries are not learned.
  static constexpr std::size_t addresses_max = 256;

  // Learns from a JSON log line that `node` wrote: the addresses and IDs of the servers that it
  // mentions, and the server ID of `node` itself if the line reveals it. `message` is the line's
  // parsed message.
  void learn(const boost::json::object& line, HashicorpMessage message, const std::string& node);

  // Returns the name of the node with the server ID `id`, or `id` itself if that is not known.
  std::string node_for_id(std::string_view id) const;
  // Returns the name of the node at `address` ("host:port"). Falls back to its server ID and then
  // to `address` itself.
  std::string node_for_address(std::string_view address) const;
  // Returns the name of the node that the "peer" or "target" field of the log line refers to, or ""
  // if the line has neither field. Falls back to the ID or address in the field.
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
