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

// Infers the Raft state of nodes from the JSON log lines (hclog format) of hashicorp/raft, as
// written by Consul, Nomad, Vault and the original Go demo. Messages change between versions, and
// field types vary even within one, so every result is a guess and is marked with
// StoredEvent::inferred. The parser keeps state across lines; use one instance for all nodes of a
// cluster. Not thread-safe.
class HclogParser {
 public:
  // Maximum number of nodes whose term and indexes are tracked across lines. Lines of further nodes
  // are parsed without that state.
  static constexpr std::size_t nodes_max = 64;

  // Fills in `event` from the JSON log line `line`: level, module, caller, message, type, and any
  // state that the message implies. All hclog fields are optional. The caller must have set the
  // event's node and time; a timestamp in the line overrides the time.
  void parse(const boost::json::object& line, StoredEvent& event);

 private:
  // The state of a node, accumulated from its lines so far.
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
  // Merges `event.change` into the node's accumulated state, and fills in the event's term and
  // indexes from that state.
  void update_node_state(StoredEvent& event);

  ServerNames names_;
  std::map<std::string, NodeState> nodes_;  // By node name.
};

}  // namespace graftd::viz::ingest
