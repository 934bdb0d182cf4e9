#pragma once

#include "viz/ingest/event.hpp"
#include "viz/ingest/hashicorp_format.hpp"
#include "viz/ingest/hclog_names.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace graftd::viz::ingest {

// Reads the state of a node out of the log lines of hashicorp/raft, as the seed, Consul, Nomad and
// Vault write them. Their words change between versions and the types of their fields even within
// one, so everything here is a guess and marked as such.
class HclogParser {
 public:
  // Beyond, nothing is remembered of further ones.
  static constexpr std::size_t nodes_max = 64;

  // An object that has keys of hclog: level, module, caller and text, and what follows for the
  // node. Time and node are set already; the line's own time wins.
  void parse(const boost::json::object& line, StoredEvent& event);

 private:
  // What is known of a node from its lines so far.
  struct NodeState {
    std::uint64_t term = 0;
    std::uint64_t commit_index = 0;
    std::uint64_t applied_index = 0;
    std::uint64_t last_index = 0;
  };

  using Message = HashicorpMessage;

  // Each of these fills in `event.change` for the messages that it knows, and ignores the others.
  void infer(Message message, const boost::json::object& line, StoredEvent& event) const;
  void infer_election(Message message, const boost::json::object& line, StoredEvent& event) const;
  void infer_log(Message message, const boost::json::object& line, StoredEvent& event) const;
  void infer_request(Message message, const boost::json::object& line, StoredEvent& event) const;

  std::optional<PeerReport> infer_peer_report(Message message,
                                              const boost::json::object& line,
                                              const StoredEvent& event) const;
  void update_node_state(StoredEvent& event);

  ServerNames names_;
  std::map<std::string, NodeState> nodes_;  // by node
};

}  // namespace graftd::viz::ingest
