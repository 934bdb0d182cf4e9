#include "viz/explain/hashicorp.hpp"
#include "viz/logformat/scanner.hpp"

#include <algorithm>
#include <array>

namespace graftd::viz::foreign {

namespace {

// "Failed to contact A in 630ms": what stands between the words becomes fields, in their order.
struct Prose {
  std::string_view begin;
  std::string_view then;  // ends the first field; empty: it goes on to the end
  std::string_view message;
  std::string_view first;
  std::string_view second;
};

constexpr std::array<Prose, 27> sentences = {{
    {"Heartbeat timeout from \"",
     "\" reached, starting election",
     "heartbeat timeout reached, starting election",
     "last-leader",
     {}},
    {"Heartbeat timeout reached", {}, "heartbeat timeout reached, starting election", {}, {}},
    {"Election timeout reached, restarting",
     {},
     "Election timeout reached, restarting election",
     {},
     {}},
    {"Election won. Tally: ", {}, "election won", "tally", {}},
    {"Vote granted from ", " in term ", "vote granted", "from", "term"},
    {"Vote granted from ", ". Tally: ", "vote granted", "from", "tally"},
    {"Failed to contact quorum", {}, "failed to contact quorum of nodes, stepping down", {}, {}},
    {"Failed to contact ", " in ", "failed to contact", "server-id", "time"},
    {"Failed to heartbeat to ", ": ", "failed to heartbeat to", "peer", "error"},
    {"Failed to AppendEntries to {", "}: ", "failed to appendEntries to", "peer", "error"},
    {"Failed to AppendEntries to ", ": ", "failed to appendEntries to", "peer", "error"},
    {"Failed to make RequestVote RPC to {",
     "}: ",
     "failed to make requestVote RPC",
     "target",
     "error"},
    {"Failed to make RequestVote RPC to ",
     ": ",
     "failed to make requestVote RPC",
     "target",
     "error"},
    {"Rejecting vote request from ",
     " since we have a leader: ",
     "rejecting vote request since we have a leader",
     "from",
     "leader"},
    {"Rejecting vote request from ",
     " since our last index is greater (",
     "rejecting vote request since our last index is greater",
     "candidate",
     "indexes"},
    {"Rejecting vote request from ",
     " since our last term is greater (",
     "rejecting vote request since our last term is greater",
     "candidate",
     "terms"},
    {"Rejecting vote from ",
     " since we have a leader: ",
     "rejecting vote request since we have a leader",
     "from",
     "leader"},
    {"Rejecting vote from ",
     " since our last index is greater (",
     "rejecting vote request since our last index is greater",
     "candidate",
     "indexes"},
    {"Rejecting vote from ",
     " since our last term is greater (",
     "rejecting vote request since our last term is greater",
     "candidate",
     "terms"},
    {"peer ", " has newer term", "peer has newer term, stopping replication", "peer", {}},
    {"pipelining replication to peer ", {}, "pipelining replication", "peer", {}},
    {"Added peer ", ", starting", "added peer, starting replication", "peer", {}},
    {"Initial configuration (index=", "): ", "initial configuration", "index", "servers"},
    {"Clearing log suffix from ", " to ", "clearing log suffix", "from", "to"},
    {"New leader elected: ", {}, "New leader elected", "payload", {}},
    {"Caught signal:", {}, "Caught signal", "signal", {}},
    {"Updating configuration with ", " to ", "updating configuration", "change", "servers"},
}};

// "Node at A [Follower] entering Follower state (Leader: "B")"
bool read_role(Line& line) {
  constexpr std::string_view in_term = " in term ";
  constexpr std::string_view leader = "(Leader: \"";
  constexpr std::array<std::array<std::string_view, 3>, 3> roles = {
      {{"] entering Follower state", "entering follower state", "follower"},
       {"] entering Candidate state", "entering candidate state", "node"},
       {"] entering Leader state", "entering leader state", "leader"}}};
  const std::string_view text = line.message;
  for (const auto& [words, message, node] : roles) {
    const std::size_t at = text.find(words);
    if (at == std::string_view::npos || !text.starts_with("Node at ")) {
      continue;
    }
    line.message = message;
    line.fields.add(node, text.substr(0, at + 1));
    const std::size_t term = text.find(in_term);
    if (term != std::string_view::npos) {
      line.fields.add("term", text.substr(term + in_term.size()));
    }
    if (text.find(leader) != std::string_view::npos) {
      line.fields.add("leader-address", between(text, leader, "\")"));
    }
    return true;
  }
  return false;
}

}  // namespace

void modernise(Line& line) {
  if (read_role(line)) {
    return;
  }
  for (const Prose& prose : sentences) {
    const std::string_view text = line.message;
    if (!text.starts_with(prose.begin)) {
      continue;
    }
    const std::string_view rest = text.substr(prose.begin.size());
    const std::size_t end = prose.then.empty() ? rest.size() : rest.find(prose.then);
    if (end == std::string_view::npos) {
      continue;
    }
    line.message = prose.message;
    line.fields.add(prose.first, rest.substr(0, end));
    line.fields.add(prose.second, rest.substr(std::min(end + prose.then.size(), rest.size())));
    return;
  }
}

}  // namespace graftd::viz::foreign
