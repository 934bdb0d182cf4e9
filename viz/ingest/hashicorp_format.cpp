#include "viz/ingest/hashicorp_format.hpp"

#include "core/ensure.hpp"
#include "viz/scanner.hpp"

#include <algorithm>
#include <array>

namespace graftd::viz::ingest {
namespace {

struct MessageSpelling {
  HashicorpMessage message;
  std::string_view text;
};

// If a message has several spellings, hashicorp_message_text() returns the first.
constexpr auto message_spellings = std::to_array<MessageSpelling>({
    {HashicorpMessage::initializing_raft, "Initializing raft"},
    {HashicorpMessage::initial_configuration, "initial configuration"},
    {HashicorpMessage::initial_state, "initial state"},
    {HashicorpMessage::started, "started successfully!"},
    {HashicorpMessage::caught_signal, "Caught signal"},
    {HashicorpMessage::caught_signal, "caught signal"},
    {HashicorpMessage::shutting_down, "shutting down server"},
    {HashicorpMessage::exited, "exited successfully"},
    {HashicorpMessage::vault_sealed, "vault is sealed"},
    {HashicorpMessage::vault_initialized, "root token generated"},
    {HashicorpMessage::entering_follower, "entering follower state"},
    {HashicorpMessage::entering_candidate, "entering candidate state"},
    {HashicorpMessage::entering_leader, "entering leader state"},
    {HashicorpMessage::heartbeat_timeout, "heartbeat timeout reached, starting election"},
    {HashicorpMessage::election_timeout, "Election timeout reached, restarting election"},
    {HashicorpMessage::election_timeout, "election timeout reached, restarting election"},
    {HashicorpMessage::pre_voting_for_self, "pre-voting for self"},
    {HashicorpMessage::voting_for_self, "voting for self"},
    {HashicorpMessage::asking_for_vote, "asking for vote"},
    {HashicorpMessage::votes_needed, "calculated votes needed"},
    {HashicorpMessage::votes_needed, "votes"},
    {HashicorpMessage::vote_granted, "vote granted"},
    {HashicorpMessage::duplicate_vote_request, "duplicate requestVote for same term"},
    {HashicorpMessage::vote_rejected_has_leader, "rejecting vote request since we have a leader"},
    {HashicorpMessage::vote_rejected_last_index,
     "rejecting vote request since our last index is greater"},
    {HashicorpMessage::vote_rejected_last_term,
     "rejecting vote request since our last term is greater"},
    {HashicorpMessage::request_vote_failed, "failed to make requestVote RPC"},
    {HashicorpMessage::election_won, "election won"},
    {HashicorpMessage::new_leader_elected, "New leader elected"},
    {HashicorpMessage::peer_has_newer_term, "peer has newer term, stopping replication"},
    {HashicorpMessage::quorum_lost, "failed to contact quorum of nodes, stepping down"},
    {HashicorpMessage::step_down_requested, "stepping down from active operation to standby"},
    {HashicorpMessage::replication_started, "added peer, starting replication"},
    {HashicorpMessage::pipelining, "pipelining replication"},
    {HashicorpMessage::contact_failed, "failed to contact"},
    {HashicorpMessage::heartbeat_failed, "failed to heartbeat to"},
    {HashicorpMessage::append_entries_failed, "failed to appendEntries to"},
    {HashicorpMessage::clearing_log_suffix, "clearing log suffix"},
    {HashicorpMessage::append_entries_received, "Come the AppendEntriesRequest"},
    {HashicorpMessage::append_entries_sent, "pipelineSend AppendEntriesRequest"},
    {HashicorpMessage::heartbeat_sent, "Send heartbeat to peer"},
    {HashicorpMessage::snapshot_started, "starting snapshot up to"},
    {HashicorpMessage::snapshot_complete, "snapshot complete up to"},
    {HashicorpMessage::snapshot_restored, "restored from snapshot"},
    {HashicorpMessage::snapshot_installed, "Installed remote snapshot"},
    {HashicorpMessage::updating_configuration, "updating configuration"},
    {HashicorpMessage::adding_server, "Adding LAN server"},
    {HashicorpMessage::adding_server, "adding server"},
});

// Returns the string that follows `key` in a JSON object. A log shipper may have inserted spaces
// between the key and the value.
std::string_view string_after_key(std::string_view object, std::string_view key) {
  const std::size_t pos = object.find(key);
  return pos == std::string_view::npos ? ""
                                       : text_between(object.substr(pos + key.size()), "\"", "\"");
}

}  // namespace

HashicorpMessage parse_hashicorp_message(std::string_view text) {
  const auto found = std::ranges::find(message_spellings, text, &MessageSpelling::text);
  return found == message_spellings.end() ? HashicorpMessage::unknown : found->message;
}

std::string_view hashicorp_message_text(HashicorpMessage message) {
  const auto found = std::ranges::find(message_spellings, message, &MessageSpelling::message);
  ensure(found != message_spellings.end(), "every known message has a spelling");
  return found->text;
}

HashicorpServer parse_hashicorp_server(std::string_view text) {
  const auto contains = [text](std::string_view part) {
    return text.find(part) != std::string_view::npos;
  };
  HashicorpServer server;
  if (!text.starts_with('{') && !contains(" ")) {
    (contains(":") ? server.address : server.id) = text;
    return server;
  }
  server.voter = !contains("onvoter");
  if (contains("\"ID\":")) {
    server.id = string_after_key(text, "\"ID\":");
    server.address = string_after_key(text, "\"Address\":");
    return server;
  }
  server.id = text_between(text, "ID:", " ");
  server.address = text_between(text, "Address:", "}");
  if (server.id.empty()) {  // "{Voter ID ADDRESS}"
    Scanner scanner(text);
    scanner.consume_until(" ");
    server.id = scanner.consume_until(" ");
    server.address = scanner.remaining().substr(0, scanner.remaining().find('}'));
  }
  return server;
}

std::vector<HashicorpServer> parse_hashicorp_servers(std::string_view list) {
  std::vector<HashicorpServer> servers;
  for (std::size_t end = list.find('}'); end != std::string_view::npos; end = list.find('}')) {
    if (const std::size_t begin = list.substr(0, end).find('{'); begin != std::string_view::npos) {
      servers.push_back(parse_hashicorp_server(list.substr(begin, end + 1 - begin)));
    }
    list.remove_prefix(end + 1);
  }
  return servers;
}

}  // namespace graftd::viz::ingest
