#include "viz/ingest/hclog_names.hpp"

#include "core/json_writer.hpp"
#include "viz/json_value.hpp"

#include <boost/json/array.hpp>

#include <utility>

namespace graftd::viz::ingest {
namespace {

namespace json = boost::json;

constexpr std::size_t short_string_bytes_max = 256;

}  // namespace

std::string short_string_field(const json::object& line, std::string_view name) {
  return std::string(truncate_utf8(get_string(line, name), short_string_bytes_max));
}

void ServerNames::learn(const json::object& line,
                        HashicorpMessage message,
                        const std::string& node) {
  const json::object* config = find_object(line, "config");
  if (message == HashicorpMessage::voting_for_self ||
      message == HashicorpMessage::pre_voting_for_self) {
    learn_self(short_string_field(line, "id"), node);
  } else if (config != nullptr) {
    learn_self(short_string_field(*config, "LocalID"), node);
  } else if (const auto local = id_by_address_.find(short_string_field(line, "local-address"));
             local != id_by_address_.end()) {
    learn_self(local->second, node);
  }
  for (const HashicorpServer& server : parse_hashicorp_servers(get_string(line, "servers"))) {
    learn_address(std::string(server.address), std::string(server.id));
  }
  if (const json::object* peer = find_object(line, "peer")) {
    learn_server(*peer);
  }
  for (const std::string_view name : {"request", "details"}) {
    if (const json::object* request = find_object(line, name)) {
      learn_entries(*request);
    }
  }
  if (!get_string(line, "server-addr").empty()) {
    learn_address(short_string_field(line, "server-addr"), short_string_field(line, "server-id"));
  }
}

void ServerNames::learn_self(std::string id, const std::string& node) {
  if (!id.empty() && (node_by_id_.size() < addresses_max || node_by_id_.contains(id))) {
    node_by_id_[std::move(id)] = node;
  }
}

void ServerNames::learn_server(const json::object& server) {
  learn_address(short_string_field(server, "Address"), short_string_field(server, "ID"));
}

void ServerNames::learn_entries(const json::object& request) {
  const json::array* entries = find_array(request, "Entries");
  for (const json::value& entry : entries == nullptr ? json::array() : *entries) {
    const json::object* data =
        entry.is_object() ? find_object(entry.get_object(), "Data") : nullptr;
    const json::value* servers = data == nullptr ? nullptr : find_field(*data, "Servers");
    if (servers == nullptr || !servers->is_array()) {
      continue;
    }
    for (const json::value& server : servers->get_array()) {
      if (server.is_object()) {
        learn_server(server.get_object());
      }
    }
  }
}

void ServerNames::learn_address(std::string address, std::string id) {
  if (address.empty() || id.empty() || id.size() > short_string_bytes_max ||
      address.size() > short_string_bytes_max) {
    return;
  }
  if (id_by_address_.size() < addresses_max || id_by_address_.contains(address)) {
    id_by_address_[std::move(address)] = std::move(id);
  }
}

// In Consul and Nomad, server IDs differ from node names, and the mapping is known only once a node
// has logged its own ID.
std::string ServerNames::node_for_id(std::string_view id) const {
  const auto found = node_by_id_.find(std::string(id));
  return found == node_by_id_.end() ? std::string(id) : found->second;
}

std::string ServerNames::node_for_address(std::string_view address) const {
  const auto found = id_by_address_.find(std::string(address));
  return found == id_by_address_.end() ? std::string(address) : node_for_id(found->second);
}

// The field is either an object with an ID and an address, or a string that holds one of the two.
std::string ServerNames::find_peer(const json::object& line) const {
  for (const std::string_view name : {"peer", "target"}) {
    if (const json::object* server = find_object(line, name)) {
      return node_for_id(get_string(*server, "ID"));
    }
    if (const std::string_view text = get_string(line, name); !text.empty()) {
      return id_by_address_.contains(std::string(text)) ? node_for_address(text)
                                                        : node_for_id(text);
    }
  }
  return {};
}

}  // namespace graftd::viz::ingest
