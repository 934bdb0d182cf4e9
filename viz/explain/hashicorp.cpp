#include "viz/explain/hashicorp.hpp"

#include "viz/ingest/hashicorp_format.hpp"
#include "viz/scanner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace graftd::viz::foreign {

namespace {

using Message = HashicorpMessage;
using Refusal = story::VoteAnswered::Refusal;
using Role = story::Role;

std::uint64_t number_in(std::string_view text) { return Words(text).number().value_or(0); }

std::string_view first_of(Fields& fields, std::string_view one, std::string_view other) {
  const std::string_view value = fields[one];
  return value.empty() ? fields[other] : value;
}

// "[::]:8201" is what a server listens at, and "x.x.x.x:4647" what people make of an address before
// they show it: all servers may be called so.
bool is_nobody(std::string_view server) {
  const std::size_t port = server.rfind(':');
  return port != std::string_view::npos &&
         server.substr(0, port).find_first_not_of("0.:[]xX*") == std::string_view::npos;
}

Key key_of(Names::Kind kind, std::string_view server, Names& names) {
  return is_nobody(server) ? 0 : names.key(kind, server);
}

// "Node at 10.0.0.1:8300 [Leader]" is the speaker itself.
void learn_own(std::string_view node, Names& names, Told& told) {
  told.own = key_of(Names::Kind::address, between(node, "Node at ", " ["), names);
}

// Consul and Nomad call their servers by name, and raft by id and address.
Key named(std::string_view name, Names& names) {
  const Key key = names.key(Names::Kind::place, name);
  names.call(key, Names::Rank::name, name);
  return key;
}

// Returns the key of `server`, or 0 if it has none, and records that its ID and its address belong
// to one member.
Key register_server(const HashicorpServer& server, Names& names) {
  const Key id = key_of(Names::Kind::id, server.id, names);
  const Key address = key_of(Names::Kind::address, server.address, names);
  names.same(id, address);
  return id == 0 ? address : id;
}

Key server_in(std::string_view text, Names& names) {
  return register_server(parse_hashicorp_server(text), names);
}

void add_voters(std::string_view list, Names& names, Told& told) {
  std::vector<Key> voters;
  for (const HashicorpServer& server : parse_hashicorp_servers(list)) {
    if (const Key key = register_server(server, names); key != 0 && server.voter) {
      voters.push_back(key);
    }
  }
  if (!voters.empty()) {
    told.add(What::voters).text = text_of_keys(voters);
  }
}

void read_initial(Fields& fields, Names& names, Told& told) {
  told.begins = true;
  Fact& fact = told.add(What::began);
  fact.a = 1;
  // A cluster is founded by entry 1, before this line; who is started again may have no later one.
  const std::uint64_t index = number_in(fields["index"]);
  fact.choice = choice_of(index > 1 ? Past::some : index == 1 ? Past::unknown : Past::none);
  add_voters(fields["servers"], names, told);
}

void read_follower(Fields& fields, Names& names, Told& told) {
  learn_own(fields["follower"], names, told);
  told.add(What::role).choice = choice_of(Role::follower);
  if (!fields.has("leader") && !fields.has("leader-address")) {
    return;  // until 2016 it does not say whether there is one
  }
  const std::string_view by_id = first_of(fields, "leader-id", "leader-address");
  const std::string_view leader = by_id.empty() ? fields["leader"] : by_id;
  const Key key = server_in(leader, names);
  if (key != 0 || leader.empty()) {
    told.add(What::follows, key);
  }
}

void add_follows(Key leader, Following how, Told& told) {
  told.add(What::follows, leader).choice = choice_of(how);
}

void read_candidate(Fields& fields, Names& names, Told& told) {
  learn_own(fields["node"], names, told);
  told.add(What::role, 0, number_in(fields["term"])).choice = choice_of(Role::candidate);
}

void read_leader(Fields& fields, Names& names, Told& told) {
  learn_own(fields["leader"], names, told);
  told.add(What::role).choice = choice_of(Role::leader);
}

void read_timeout(Fields& fields, Names& names, Told& told) {
  const std::string_view leader = first_of(fields, "last-leader-id", "last-leader-addr");
  add_follows(0, Following::misses, told);
  told.facts.back().a = server_in(leader.empty() ? fields["last-leader"] : leader, names);
}

// A new leader names all others.
void read_peer(Fields& fields, Names& names, Told& told) {
  told.peers.push_back(server_in(fields["peer"], names));
}

// A candidate's first vote is its own.
void read_vote(Fields& fields, Names& names, Told& told) {
  const Key from = server_in(fields["from"], names);
  if (from == 0) {
    return;
  }
  const std::string_view term = fields["term"];
  told.add(What::got_vote, from, number_in(term));
  if (fields["tally"] == "1" || term.ends_with("Tally: 1")) {
    told.own = from;
  }
}

// "507.8ms"; as JSON it is a number of nanoseconds.
std::int64_t duration_us(std::string_view text) {
  const bool is_number = text.find_first_not_of("0123456789") == std::string_view::npos;
  return is_number ? static_cast<std::int64_t>(number_in(text) / 1000)
                   : read_duration(text).value_or(0);
}

void read_silence(Fields& fields, Names& names, Told& told) {
  Fact& fact = told.add(What::connection, server_in(fields["server-id"], names));
  fact.choice = choice_of(story::Connection::Loss::silence);
  fact.when.from_us = -std::max<std::int64_t>(duration_us(fields["time"]), 0);
  fact.a = 1;  // only a leader says so
  fact.awake = true;
}

void read_failure(Fields& fields, Names& names, Told& told) {
  const auto loss = loss_in(fields["error"]);
  const Key peer = server_in(first_of(fields, "peer", "target"), names);
  if (loss && peer != 0) {
    Fact& fact = told.add(What::connection, peer);
    // A candidate may have been cut off itself, and its old connections were given up meanwhile.
    const bool is_old = fields.has("target") && *loss == story::Connection::Loss::broke_off;
    fact.choice = choice_of(is_old ? story::Connection::Loss::other : *loss);
    fact.b = fields["error"].find("dial ") == std::string_view::npos ? 1 : 0;
    fact.awake = true;
  }
}

void read_pipeline(Fields& fields, Names& names, Told& told) {
  told.add(What::connected, server_in(fields["peer"], names));
}

void read_newer_term(Fields& fields, Names& names, Told& told) {
  told.add(What::higher_term, server_in(fields["peer"], names));
}

void refuse(Key candidate, Refusal refusal, std::uint64_t lacks, Told& told) {
  if (candidate != 0) {
    Fact& fact = told.add(What::vote, candidate);
    fact.choice = choice_of(refusal);
    fact.a = lacks;
  }
}

void read_has_leader(Fields& fields, Names& names, Told& told) {
  refuse(server_in(fields["from"], names), Refusal::leader_alive, 0, told);
  if (const Key leader = server_in(first_of(fields, "leader-id", "leader"), names); leader != 0) {
    add_follows(leader, Following::goes_on, told);
  }
}

// Before 2020: "(own, candidate's".
void read_index_behind(Fields& fields, Names& names, Told& told) {
  Words both(fields["indexes"]);
  std::uint64_t own = number_in(fields["last-index"]);
  std::uint64_t other = number_in(fields["last-candidate-index"]);
  if (const auto first = both.number()) {
    own = *first;
    other = both.take(", ") ? both.number().value_or(own) : own;
  }
  refuse(server_in(fields["candidate"], names),
         Refusal::log_behind,
         own > other ? own - other : 0,
         told);
}

void read_term_behind(Fields& fields, Names& names, Told& told) {
  refuse(server_in(fields["candidate"], names), Refusal::log_behind, 0, told);
}

// `command` is a word or its number; before 2020: "AddStaging (ID, ADDRESS)".
void read_configuration(Fields& fields, Names& names, Told& told) {
  const std::string_view change = fields["change"];
  const std::string_view command = change.empty() ? fields["command"] : change;
  std::string_view server = fields["server-id"];
  if (server.empty()) {
    server = between(change, "(", ",");
  }
  const Key member = server_in(server, names);
  names.same(member, server_in(fields["server-addr"], names));
  add_voters(fields["servers"], names, told);
  constexpr std::string_view add_nonvoter = "1";
  constexpr std::string_view remove_server = "3";
  const bool removes = command.starts_with("RemoveServer") || command == remove_server;
  const bool learns = command.starts_with("AddNonvoter") || command == add_nonvoter;
  if (command.starts_with("Add") || command == "0" || learns) {
    told.add(What::added, member).a = learns ? 1 : 0;
  } else if (removes) {
    told.add(What::removed, member);
  }
}

void read_cut_log(Fields& fields, Names&, Told& told) {
  Fact& fact = told.add(What::thrown_away);
  fact.a = number_in(fields["from"]);
  const std::uint64_t last = number_in(fields["to"]);
  fact.b = last >= fact.a ? last - fact.a + 1 : 0;
}

void read_new_leader(Fields& fields, Names& names, Told& told) {
  add_follows(named(fields["payload"], names), Following::named, told);
}

// "consul-2 (Addr: tcp/10.0.0.2:8300) (DC: dc1)"
void read_server(Fields& fields, Names& names, Told&) {
  const std::string_view server = fields["server"];
  std::string_view address = between(server, " (Addr: ", ")");
  address.remove_prefix(std::min(address.find('/') + 1, address.size()));
  names.same(key_of(Names::Kind::address, address, names),
             named(server.substr(0, server.find(" (")), names));
}

// A hang-up makes them read their settings anew. Before 2020 blanks stand in front.
void read_signal(Fields& fields, Names&, Told& told) {
  const std::string_view signal = fields["signal"];
  if (signal.ends_with("terminated") || signal.ends_with("interrupt") || signal.ends_with("quit")) {
    told.add(What::ended).choice = choice_of(story::Ended::Why::asked);
  }
}

void read_end(Fields&, Names&, Told& told) {
  told.add(What::ended).choice = choice_of(story::Ended::Why::asked);
}

using Read = void (*)(Fields&, Names&, Told&);

// Returns the function that extracts the facts of `message`, or null if the message has none.
Read reader_for(Message message) {
  switch (message) {
    case Message::initial_configuration:
      return read_initial;
    case Message::entering_follower:
      return read_follower;
    case Message::entering_candidate:
      return read_candidate;
    case Message::entering_leader:
      return read_leader;
    case Message::heartbeat_timeout:
      return read_timeout;
    case Message::vote_granted:
      return read_vote;
    case Message::contact_failed:
      return read_silence;
    case Message::quorum_lost:
      return [](Fields&, Names&, Told& told) { told.add(What::no_majority); };
    case Message::heartbeat_failed:
    case Message::append_entries_failed:
    case Message::request_vote_failed:
      return read_failure;
    case Message::pipelining:
      return read_pipeline;
    case Message::replication_started:
      return read_peer;
    case Message::peer_has_newer_term:
      return read_newer_term;
    case Message::vote_rejected_has_leader:
      return read_has_leader;
    case Message::vote_rejected_last_index:
      return read_index_behind;
    case Message::vote_rejected_last_term:
      return read_term_behind;
    case Message::updating_configuration:
      return read_configuration;
    case Message::clearing_log_suffix:
      return read_cut_log;
    case Message::snapshot_installed:
      return [](Fields&, Names&, Told& told) { told.add(What::caught_up); };
    case Message::new_leader_elected:
      return read_new_leader;
    case Message::adding_server:
      return read_server;
    case Message::caught_signal:
      return read_signal;
    case Message::shutting_down:
    case Message::exited:
    case Message::vault_sealed:  // Vault's last line; a sealed server no longer takes part.
      return read_end;
    default:
      return nullptr;
  }
}

std::string_view program_of(std::string_view module) {
  if (module.starts_with("agent.server") || module.starts_with("consul")) {
    return "Consul";
  }
  if (module.starts_with("nomad")) {
    return "Nomad";
  }
  return module == "storage.raft" || module == "core" ? "Vault" : "";
}

// "Failed to contact A in 630ms": what stands between the words becomes fields, in their order.
struct Prose {
  std::string_view begin;
  std::string_view then;  // ends the first field; empty: it goes on to the end
  Message message;
  std::string_view first;
  std::string_view second;
};

constexpr std::array<Prose, 27> sentences = {{
    {"Heartbeat timeout from \"",
     "\" reached, starting election",
     Message::heartbeat_timeout,
     "last-leader",
     {}},
    {"Heartbeat timeout reached", {}, Message::heartbeat_timeout, {}, {}},
    {"Election timeout reached, restarting", {}, Message::election_timeout, {}, {}},
    {"Election won. Tally: ", {}, Message::election_won, "tally", {}},
    {"Vote granted from ", " in term ", Message::vote_granted, "from", "term"},
    {"Vote granted from ", ". Tally: ", Message::vote_granted, "from", "tally"},
    {"Failed to contact quorum", {}, Message::quorum_lost, {}, {}},
    {"Failed to contact ", " in ", Message::contact_failed, "server-id", "time"},
    {"Failed to heartbeat to ", ": ", Message::heartbeat_failed, "peer", "error"},
    {"Failed to AppendEntries to {", "}: ", Message::append_entries_failed, "peer", "error"},
    {"Failed to AppendEntries to ", ": ", Message::append_entries_failed, "peer", "error"},
    {"Failed to make RequestVote RPC to {", "}: ", Message::request_vote_failed, "target", "error"},
    {"Failed to make RequestVote RPC to ", ": ", Message::request_vote_failed, "target", "error"},
    {"Rejecting vote request from ",
     " since we have a leader: ",
     Message::vote_rejected_has_leader,
     "from",
     "leader"},
    {"Rejecting vote request from ",
     " since our last index is greater (",
     Message::vote_rejected_last_index,
     "candidate",
     "indexes"},
    {"Rejecting vote request from ",
     " since our last term is greater (",
     Message::vote_rejected_last_term,
     "candidate",
     "terms"},
    {"Rejecting vote from ",
     " since we have a leader: ",
     Message::vote_rejected_has_leader,
     "from",
     "leader"},
    {"Rejecting vote from ",
     " since our last index is greater (",
     Message::vote_rejected_last_index,
     "candidate",
     "indexes"},
    {"Rejecting vote from ",
     " since our last term is greater (",
     Message::vote_rejected_last_term,
     "candidate",
     "terms"},
    {"peer ", " has newer term", Message::peer_has_newer_term, "peer", {}},
    {"pipelining replication to peer ", {}, Message::pipelining, "peer", {}},
    {"Added peer ", ", starting", Message::replication_started, "peer", {}},
    {"Initial configuration (index=", "): ", Message::initial_configuration, "index", "servers"},
    {"Clearing log suffix from ", " to ", Message::clearing_log_suffix, "from", "to"},
    {"New leader elected: ", {}, Message::new_leader_elected, "payload", {}},
    {"Caught signal:", {}, Message::caught_signal, "signal", {}},
    {"Updating configuration with ", " to ", Message::updating_configuration, "change", "servers"},
}};

// "Node at A [Follower] entering Follower state (Leader: "B")"
bool read_role(Line& line) {
  constexpr std::string_view in_term = " in term ";
  constexpr std::string_view leader = "(Leader: \"";

  struct RoleSentence {
    std::string_view words;
    Message message;
    std::string_view node_field;
  };

  constexpr std::array<RoleSentence, 3> roles = {
      {{"] entering Follower state", Message::entering_follower, "follower"},
       {"] entering Candidate state", Message::entering_candidate, "node"},
       {"] entering Leader state", Message::entering_leader, "leader"}}};
  const std::string_view text = line.message;
  for (const auto& [words, message, node] : roles) {
    const std::size_t at = text.find(words);
    if (at == std::string_view::npos || !text.starts_with("Node at ")) {
      continue;
    }
    line.message = hashicorp_message_text(message);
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

// Before 2020 the library logged sentences, such as `Heartbeat timeout from "A" reached, starting
// election`. Rewrites such a line to the current message and fields.
void convert_legacy_sentence(Line& line) {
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
    line.message = hashicorp_message_text(prose.message);
    line.fields.add(prose.first, rest.substr(0, end));
    line.fields.add(prose.second, rest.substr(std::min(end + prose.then.size(), rest.size())));
    return;
  }
}

}  // namespace

void read_hashicorp(Line& line, Names& names, Told& told) {
  constexpr std::string_view library = "raft: ";  // Nomad in 2019: "nomad: raft: Election won"
  if (line.message.starts_with(library)) {
    line.message.remove_prefix(library.size());
  }
  if (line.fields.size() == 0) {
    convert_legacy_sentence(line);
  }
  if (const Read read = reader_for(parse_hashicorp_message(line.message))) {
    read(line.fields, names, told);
  }
  told.terse = true;
  for (Fact& fact : told.facts) {
    fact.terse = true;
  }
  told.program = program_of(line.module);
}

}  // namespace graftd::viz::foreign
