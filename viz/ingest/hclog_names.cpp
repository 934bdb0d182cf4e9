#include "viz/ingest/hclog_names.hpp"

#include "core/json_writer.hpp"
#include "viz/json_value.hpp"

#include <boost/json/array.hpp>

#include <utility>

namespace graftd::viz {
namespace {

namespace json = boost::json;

constexpr std::size_t said_bytes_max = 256;

}  // namespace

std::string said_in(const json::object& line, std::string_view name) {
  return std::string(prefix_of(text_of(line, name), said_bytes_max));
}

void ServerNames::learn(const json::object& line,
                        HashicorpMessage message,
                        const std::string& node) {
  const json::object* config = find_object(line, "config");
  if (message == HashicorpMessage::voting_for_self ||
      message == HashicorpMessage::pre_voting_for_self) {
    learn_self(said_in(line, "id"), node);
  } else if (config != nullptr) {
    learn_self(said_in(*config, "LocalID"), node);
  } else if (const auto own = addresses_.find(said_in(line, "local-address"));
             own != addresses_.end()) {
    learn_self(own->second, node);
  }
  for (const HashicorpServer& server : parse_hashicorp_servers(text_of(line, "servers"))) {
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
  if (!text_of(line, "server-addr").empty()) {
    learn_address(said_in(line, "server-addr"), said_in(line, "server-id"));
  }
}

void ServerNames::learn_self(std::string id, const std::string& node) {
  if (!id.empty() && (ids_.size() < addresses_max || ids_.contains(id))) {
    ids_[std::move(id)] = node;
  }
}

void ServerNames::learn_server(const json::object& server) {
  learn_address(said_in(server, "Address"), said_in(server, "ID"));
}

void ServerNames::learn_entries(const json::object& request) {
  const json::array* entries = list_of(request, "Entries");
  for (const json::value& entry : entries == nullptr ? json::array() : *entries) {
    const json::object* data =
        entry.is_object() ? find_object(entry.get_object(), "Data") : nullptr;
    const json::value* servers = data == nullptr ? nullptr : find(*data, "Servers");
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
  if (address.empty() || id.empty() || id.size() > said_bytes_max ||
      address.size() > said_bytes_max) {
    return;
  }
  if (addresses_.size() < addresses_max || addresses_.contains(address)) {
    addresses_[std::move(address)] = std::move(id);
  }
}

// Of Consul and Nomad the ids are no names: they are only known to be a node's when it said so.
std::string ServerNames::node_of(std::string_view id) const {
  const auto known = ids_.find(std::string(id));
  return known == ids_.end() ? std::string(id) : known->second;
}

std::string ServerNames::name_of(std::string_view address) const {
  const auto known = addresses_.find(std::string(address));
  return known == addresses_.end() ? std::string(address) : node_of(known->second);
}

// An object with id and address, or one of the two.
std::string ServerNames::peer_in(const json::object& line) const {
  for (const std::string_view name : {"peer", "target"}) {
    if (const json::object* server = find_object(line, name)) {
      return node_of(text_of(*server, "ID"));
    }
    if (const std::string_view text = text_of(line, name); !text.empty()) {
      return addresses_.contains(std::string(text)) ? name_of(text) : node_of(text);
    }
  }
  return {};
}

}  // namespace graftd::viz
