#include "viz/explain/hashicorp.hpp"

#include "viz/scanner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <unordered_map>
#include <utility>

namespace graftd::viz::foreign {

namespace {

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

// "[{Suffrage:Voter ID:node0 Address:127.0.0.1:12000} {...}]"
std::vector<Key> servers_in(std::string_view list, bool voters_only, Names& names) {
  std::vector<Key> servers;
  for (std::size_t end = list.find('}'); end != std::string_view::npos; end = list.find('}')) {
    const std::string_view one = list.substr(0, end + 1);
    const Key server = server_in(one.substr(std::min(one.find('{'), one.size())), names);
    if (server != 0 && (!voters_only || one.find("onvoter") == std::string_view::npos)) {
      servers.push_back(server);
    }
    list.remove_prefix(end + 1);
  }
  return servers;
}

void add_voters(std::string_view list, Names& names, Told& told) {
  const std::vector<Key> voters = servers_in(list, true, names);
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

const std::unordered_map<std::string_view, Read>& readers() {
  static const std::unordered_map<std::string_view, Read> all = {
      {"initial configuration", read_initial},
      {"entering follower state", read_follower},
      {"entering candidate state", read_candidate},
      {"entering leader state", read_leader},
      {"heartbeat timeout reached, starting election", read_timeout},
      {"vote granted", read_vote},
      {"failed to contact", read_silence},
      {"failed to contact quorum of nodes, stepping down",
       [](Fields&, Names&, Told& told) { told.add(What::no_majority); }},
      {"failed to heartbeat to", read_failure},
      {"failed to appendEntries to", read_failure},
      {"failed to make requestVote RPC", read_failure},
      {"pipelining replication", read_pipeline},
      {"added peer, starting replication", read_peer},
      {"peer has newer term, stopping replication", read_newer_term},
      {"rejecting vote request since we have a leader", read_has_leader},
      {"rejecting vote request since our last index is greater", read_index_behind},
      {"rejecting vote request since our last term is greater", read_term_behind},
      {"updating configuration", read_configuration},
      {"clearing log suffix", read_cut_log},
      {"Installed remote snapshot", [](Fields&, Names&, Told& told) { told.add(What::caught_up); }},
      {"New leader elected", read_new_leader},
      {"Adding LAN server", read_server},
      {"adding server", read_server},
      {"Caught signal", read_signal},
      {"caught signal", read_signal},
      {"shutting down server", read_end},
      {"exited successfully", read_end},
      // The last word of Vault, also when it was asked to end: it takes no part from then on.
      {"vault is sealed", read_end},
  };
  return all;
}

// Whoever passes lines on may have put blanks between name and value.
std::string_view json_text(std::string_view object, std::string_view name) {
  const std::size_t at = object.find(name);
  return at == std::string_view::npos ? "" : between(object.substr(at + name.size()), "\"", "\"");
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

Key server_in(std::string_view text, Names& names) {
  if (text.starts_with('{') || text.find(' ') != std::string_view::npos) {
    std::string_view id = between(text, "ID:", " ");
    std::string_view address = between(text, "Address:", "}");
    if (text.find("\"ID\":") != std::string_view::npos) {
      id = json_text(text, "\"ID\":");
      address = json_text(text, "\"Address\":");
    } else if (id.empty()) {  // "{Voter ID ADDRESS}"
      Words words(text);
      words.until(" ");
      id = words.until(" ");
      address = words.rest().substr(0, words.rest().find('}'));
    }
    const Key server = key_of(Names::Kind::id, id, names);
    const Key at = key_of(Names::Kind::address, address, names);
    names.same(server, at);
    return server == 0 ? at : server;
  }
  const bool is_address = text.find(':') != std::string_view::npos;
  return key_of(is_address ? Names::Kind::address : Names::Kind::id, text, names);
}

void read_hashicorp(Line& line, Names& names, Told& told) {
  constexpr std::string_view library = "raft: ";  // Nomad in 2019: "nomad: raft: Election won"
  if (line.message.starts_with(library)) {
    line.message.remove_prefix(library.size());
  }
  if (line.fields.size() == 0) {
    modernise(line);
  }
  const auto reader = readers().find(line.message);
  if (reader != readers().end()) {
    reader->second(line.fields, names, told);
  }
  told.terse = true;
  for (Fact& fact : told.facts) {
    fact.terse = true;
  }
  told.program = program_of(line.module);
}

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
