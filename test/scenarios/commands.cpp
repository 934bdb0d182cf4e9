#include "test/scenarios/commands.hpp"

#include "test/sim/checked/describe.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace graftd::scenarios {

namespace {

constexpr Duration request_timeout = std::chrono::seconds(60);
// `stabilize` fails after this many messages, so that an endless exchange cannot hang the test.
constexpr int deliveries_max = 5000;

std::vector<std::string> tokenize(const std::string& line) {
  std::istringstream in(line);
  std::vector<std::string> tokens;
  for (std::string token; in >> token;) {
    tokens.push_back(token);
  }
  return tokens;
}

std::uint64_t parse_number(const std::string& token) { return std::stoull(token); }

// Returns the initial storage ID of a server: k + 1 for the server nk.
StorageId storage_id_for(const NodeId& id) { return {parse_number(id.text.substr(1)) + 1}; }

// Returns the entry that follows `last`, with its log hash.
Entry entry_after(const Position& last, Term term, std::string payload) {
  Entry entry{
      .index = last.index.next(), .term = term, .log_hash = {}, .payload = std::move(payload)};
  entry.log_hash = next_log_hash(last.log_hash, term, entry.payload);
  return entry;
}

// Returns a put that depends only on the index and term, so that generated logs satisfy Raft's Log
// Matching property.
std::string payload_at(Index index, Term term) {
  const std::string name = std::to_string(index.value) + "." + std::to_string(term.value);
  return kv::encode_command(kv::Put{{{"x", name}}});
}

// Returns a disk in term `term` whose log has the configuration `members` at index 1, followed by
// one put for each of `terms`.
replica::RecoveredState make_disk_content(const Configuration& members,
                                          Term term,
                                          const std::vector<Term>& terms) {
  replica::RecoveredState content;
  content.hard_state.term = term;
  content.entries.push_back(
      entry_after({}, {1}, kv::encode_command(kv::ChangeConfiguration{members})));
  for (const Term entry_term : terms) {
    const Position last = position_of(content.entries.back());
    content.entries.push_back(
        entry_after(last, entry_term, payload_at(last.index.next(), entry_term)));
  }
  return content;
}

DiskSpace parse_disk_space(const std::string& token) {
  for (const DiskSpace space : {DiskSpace::enough, DiskSpace::low, DiskSpace::none}) {
    if (token == name_of(space)) {
      return space;
    }
  }
  throw std::invalid_argument("disk space must be enough, low or none");
}

// Parses the optional "as c1:4" at the end of a write's arguments. Returns nullopt if it is absent.
std::optional<kv::SessionKey> parse_session(const std::vector<std::string>& tokens) {
  if (tokens.size() < 4 || tokens[2] != "as") {
    return std::nullopt;
  }
  const std::size_t colon = tokens[3].find(':');
  return kv::SessionKey{tokens[3].substr(0, colon), parse_number(tokens[3].substr(colon + 1))};
}

// Parses the arguments of `member`.
kv::MemberChangeRequest parse_member_change(const std::vector<std::string>& args) {
  using Action = kv::MemberChangeRequest::Action;
  static const std::map<std::string, Action> actions = {{"add", Action::add_voter},
                                                        {"add_learner", Action::add_learner},
                                                        {"update", Action::update},
                                                        {"promote", Action::promote},
                                                        {"remove", Action::remove}};
  const std::string& member = args.at(2);
  kv::MemberChangeRequest change{
      actions.at(args.at(1)),
      member.starts_with('n') ? member_id_of({member}, {}) : parse_number(member)};
  for (std::size_t i = 3; i < args.size(); ++i) {
    change.peer_urls.push_back("http://" + args[i] + ":1");
  }
  return change;
}

}  // namespace

std::string Interpreter::run(const std::string& line) {
  Tokens tokens = tokenize(line);
  if (tokens.empty()) {
    return "";
  }
  const bool quiet = tokens.front() == "quiet";
  if (quiet) {
    tokens.erase(tokens.begin());
  }
  cluster_.output.clear();
  try {
    execute(tokens);
  } catch (const std::exception& error) {
    return "error: " + line + ": " + error.what() + "\n";
  }
  return quiet ? "" : std::exchange(cluster_.output, {});
}

void Interpreter::execute(const Tokens& tokens) {
  const std::string& command = tokens.at(0);
  const Tokens args(tokens.begin() + 1, tokens.end());
  if (!execute_setup(command, args) && !execute_server(command, args) &&
      !execute_network(command, args) && !execute_client(command, args)) {
    throw std::invalid_argument("unknown command");
  }
}

bool Interpreter::execute_setup(const std::string& command, const Tokens& args) {
  if (command == "cluster") {
    make_cluster(args);
  } else if (command == "server") {
    cluster_.add({args.at(0)}, storage_id_for({args.at(0)}), replica::RecoveredState());
    cluster_.start({args.at(0)});
  } else if (command == "members") {
    members_ = parse_members(args);
  } else if (command == "log") {
    make_log(args);
  } else if (command == "option") {
    set_option(args.at(0), parse_number(args.at(1)));
  } else if (command == "in_flight") {
    for (const ScenarioCluster::Packet& packet : cluster_.in_flight) {
      cluster_.output += sim::describe(packet.message) + "\n";
    }
  } else if (command == "status") {
    for (const NodeId& id : cluster_.node_ids()) {
      if (args.empty() || args.at(0) == id.text) {
        show_status(id);
      }
    }
  } else {
    return false;
  }
  return true;
}

bool Interpreter::execute_server(const std::string& command, const Tokens& args) {
  if (args.empty()) {
    return false;
  }
  const NodeId id{args.at(0)};
  if (command == "tick") {
    cluster_.tick(id);
  } else if (command == "sleep") {
    for (const NodeId& name : cluster_.node_ids()) {
      if (id.text == "*" || id == name) {
        cluster_.sleep(name, std::chrono::milliseconds(parse_number(args.at(1))));
      }
    }
  } else if (command == "clock") {
    cluster_.set_wall_clock(id, std::chrono::milliseconds(parse_number(args.at(1))));
  } else if (command == "wait") {
    for (const NodeId& name : cluster_.node_ids()) {
      if (id.text == "*" || id == name) {
        cluster_.wait(name, std::chrono::milliseconds(parse_number(args.at(1))));
      }
    }
  } else if (command == "crash") {
    cluster_.crash(id);
  } else if (command == "start") {
    cluster_.start(id);
  } else if (command == "wipe") {
    cluster_.wipe(id);
  } else if (command == "backup") {
    disk_backups_.insert_or_assign(id, cluster_.disk_of(id));
  } else if (command == "restore") {
    cluster_.restore_disk(id, disk_backups_.at(id));
  } else if (command == "log_writes") {
    cluster_.hold_log_writes(id, args.at(1) == "held");
  } else if (command == "space") {
    cluster_.set_disk_space(id, parse_disk_space(args.at(1)));
  } else if (command == "quota") {
    show_quota(id);
  } else if (command == "durable") {
    cluster_.output += id.text + " persisted its log up to " +
                       std::to_string(cluster_.status_of(id).persisted_index.value) + "\n";
  } else if (command == "snapshot_writes") {
    cluster_.hold_snapshot_writes(id, args.at(1) == "held");
  } else if (command == "finish_snapshot_write") {
    cluster_.finish_snapshot_write(id);
  } else if (command == "finish_log_write") {
    cluster_.finish_log_write(id);
  } else if (command == "down" || command == "up") {
    cluster_.set_link(id, {args.at(1)}, command == "up");
  } else {
    return false;
  }
  return true;
}

bool Interpreter::execute_network(const std::string& command, const Tokens& args) {
  if (command == "deliver") {
    deliver_all(extract_packets(args));
  } else if (command == "deliver_newest") {
    std::list<ScenarioCluster::Packet> packets = extract_packets(args);
    std::list<ScenarioCluster::Packet> newest;
    if (!packets.empty()) {
      newest.splice(newest.begin(), packets, std::prev(packets.end()));
    }
    cluster_.in_flight.splice(cluster_.in_flight.begin(), packets);
    deliver_all(std::move(newest));
  } else if (command == "drop") {
    extract_packets(args);
  } else if (command == "hold") {
    std::list<ScenarioCluster::Packet>& held = held_[args.at(0)];
    held.splice(held.end(), extract_packets({args.begin() + 1, args.end()}));
  } else if (command == "release") {
    deliver_all(std::exchange(held_.at(args.at(0)), {}));
  } else if (command == "replay") {
    deliver_all(held_.at(args.at(0)));
  } else if (command == "stabilize") {
    deliver_until_idle(args);
  } else if (command == "tick_and_stabilize") {
    for (std::uint64_t i = 0; i < parse_number(args.at(1)); ++i) {
      cluster_.tick({args.at(0)});
      deliver_until_idle({args.begin() + 2, args.end()});
    }
  } else {
    return false;
  }
  return true;
}

bool Interpreter::execute_client(const std::string& command, const Tokens& args) {
  if (args.empty()) {
    return false;
  }
  const NodeId id{args.at(0)};
  if (command == "put") {
    const std::string& pair = args.at(1);
    const std::size_t equals = pair.find('=');
    cluster_.submit(
        id,
        kv::PutRequest{{{pair.substr(0, equals), pair.substr(equals + 1)}}, parse_session(args)},
        request_timeout);
  } else if (command == "open_session") {
    cluster_.submit(id, kv::OpenSessionRequest{args.at(1)}, request_timeout);
  } else if (command == "get") {
    cluster_.submit(id, kv::GetRequest{args.at(1)}, request_timeout);
  } else if (command == "delete") {
    cluster_.submit(id, kv::DeleteRequest{args.at(1), parse_session(args)}, request_timeout);
  } else if (command == "delete_prefix") {
    kv::TxnRequest request;
    request.txn.then_ops.emplace_back(kv::DeleteRangeOp{kv::prefix_range(args.at(1))});
    cluster_.submit(id, std::move(request), request_timeout);
  } else if (command == "local_list") {
    cluster_.submit(id,
                    kv::RangeRequest{.range = kv::prefix_range(args.at(1)),
                                     .consistency = kv::ReadConsistency::local},
                    request_timeout);
  } else if (command == "compact") {
    cluster_.submit(id, kv::CompactRequest{}, request_timeout);
  } else if (command == "local_get") {
    cluster_.submit(id, kv::GetRequest{args.at(1), kv::ReadConsistency::local}, request_timeout);
  } else if (command == "join") {
    const std::string& name = args.at(1);
    const std::string mode = args.size() > 2 ? args[2] : "";
    const std::string host = mode == "other_address" ? "elsewhere" : name;
    const StorageId storage_id = mode == "wrong_storage_id" ? StorageId{999}
                                 : mode == "other_address"  ? StorageId{}
                                                            : cluster_.disk_of({name}).storage_id();
    const bool stay_learner = mode == "learner";
    cluster_.submit(
        id,
        kv::JoinRequest{
            {name}, host + ":1", host + ":2", storage_id, stay_learner, false, quota_bytes_},
        request_timeout);
  } else if (command == "member") {
    cluster_.submit(id, parse_member_change(args), request_timeout);
  } else if (command == "claim") {
    cluster_.submit(id,
                    kv::JoinRequest{.id = {args.at(1)},
                                    .raft_address = args.at(1) + ":1",
                                    .storage_id = cluster_.disk_of({args.at(1)}).storage_id(),
                                    .add_only = true,
                                    .member_id = parse_number(args.at(2))},
                    request_timeout);
  } else if (command == "promote") {
    cluster_.submit_and_confirm(id, kv::promotion_of({args.at(1)}), request_timeout);
  } else if (command == "remove") {
    if (args.size() > 2 && args[2] == "no_round_trip") {
      cluster_.submit(id, kv::removal_of({args.at(1)}), request_timeout);
    } else {
      cluster_.submit_and_confirm(id, kv::removal_of({args.at(1)}), request_timeout);
    }
  } else if (command == "transfer") {
    const auto to = args.size() > 1 ? std::optional(NodeId{args[1]}) : std::nullopt;
    cluster_.submit(id, kv::TransferRequest{to}, request_timeout);
  } else {
    return false;
  }
  return true;
}

Configuration Interpreter::parse_members(const Tokens& tokens) const {
  Configuration members{.members = {}, .hash_key = {1, 2}, .version = cluster_version_max};
  for (const std::string& token : tokens) {
    const std::size_t equals = token.find('=');
    const NodeId id{token.substr(0, equals)};
    members.members[id] = {
        .role = equals == std::string::npos ? MemberRole::voter : MemberRole::learner,
        .raft_address = id.text + ":1",
        .http_address = id.text + ":2",
        .storage_id = storage_id_for(id),
        .auto_promote = false,
        .quota_bytes = quota_bytes_};
  }
  return members;
}

void Interpreter::make_cluster(const Tokens& names) {
  members_ = parse_members(names);
  cluster_.clear();
  for (const auto& [id, member] : members_.members) {
    cluster_.add(id, member.storage_id, make_disk_content(members_, {1}, {}));
    cluster_.start(id);
    for (const auto& [other, unused] : members_.members) {
      if (cluster_.contains(other)) {
        cluster_.handshake(id, other);
      }
    }
  }
}

void Interpreter::make_log(const Tokens& tokens) {
  const NodeId id{tokens.at(0)};
  std::vector<Term> terms;
  for (std::size_t i = 2; i < tokens.size(); ++i) {
    terms.push_back({parse_number(tokens[i])});
  }
  cluster_.add(
      id, storage_id_for(id), make_disk_content(members_, {parse_number(tokens.at(1))}, terms));
  cluster_.start(id);
}

void Interpreter::set_option(const std::string& name, std::uint64_t value) {
  static const std::map<std::string_view, std::uint64_t replica::Options::*> numeric_options = {
      {"append_bytes_max", &replica::Options::append_bytes_max},
      {"append_entries_max", &replica::Options::append_entries_max},
      {"apply_slice_work", &replica::Options::apply_slice_work},
      {"inflight_messages_max", &replica::Options::inflight_messages_max},
      {"promote_lag_max", &replica::Options::promote_lag_max},
      {"read_slice_work", &replica::Options::read_slice_work},
      {"sessions_max", &replica::Options::sessions_max},
      {"snapshot_bytes_max", &replica::Options::snapshot_bytes_max},
      {"snapshot_chunk_bytes_max", &replica::Options::snapshot_chunk_bytes_max},
      {"trailing_logs", &replica::Options::trailing_logs},
      {"uncommitted_bytes_max", &replica::Options::uncommitted_bytes_max},
  };
  if (const auto option = numeric_options.find(name); option != numeric_options.end()) {
    cluster_.options.*option->second = value;
  } else if (name == "remove_unreachable_after_ms") {
    cluster_.options.remove_unreachable_after = std::chrono::milliseconds(value);
  } else if (name == "quota_bytes") {
    quota_bytes_ = value;
  } else if (name == "commit_notices") {
    cluster_.carries_commit_notices = value != 0;
  } else if (name == "session_ttl_ms") {
    cluster_.options.session_ttl = std::chrono::milliseconds(value);
  } else {
    throw std::invalid_argument("unknown option");
  }
}

std::list<ScenarioCluster::Packet> Interpreter::extract_packets(const Tokens& link_and_count) {
  const std::string& link = link_and_count.at(0);
  const std::string from = link.substr(0, link.find('>'));
  const std::string to = link.substr(link.find('>') + 1);
  std::size_t remaining =
      link_and_count.size() > 1 ? parse_number(link_and_count[1]) : deliveries_max;
  std::list<ScenarioCluster::Packet> extracted;
  for (auto it = cluster_.in_flight.begin(); it != cluster_.in_flight.end() && remaining > 0;) {
    const auto next = std::next(it);
    if ((from == "*" || it->message.from.text == from) &&
        (to == "*" || it->message.to.text == to)) {
      extracted.splice(extracted.end(), cluster_.in_flight, it);
      --remaining;
    }
    it = next;
  }
  return extracted;
}

void Interpreter::deliver_all(std::list<ScenarioCluster::Packet> packets) {
  for (ScenarioCluster::Packet& packet : packets) {
    cluster_.deliver(std::move(packet));
  }
}

void Interpreter::deliver_until_idle(const Tokens& names) {
  const auto is_included = [&](const NodeId& id) {
    return names.empty() || std::ranges::find(names, id.text) != names.end();
  };
  for (int delivered = 0; !cluster_.in_flight.empty(); ++delivered) {
    if (delivered == deliveries_max) {
      throw std::runtime_error("the cluster does not stabilize");
    }
    ScenarioCluster::Packet packet = std::move(cluster_.in_flight.front());
    cluster_.in_flight.pop_front();
    if (is_included(packet.message.from) && is_included(packet.message.to)) {
      cluster_.deliver(std::move(packet));
    }
  }
}

void Interpreter::show_quota(const NodeId& id) {
  const kv::StatusResponse status = cluster_.status_of(id);
  cluster_.output += id.text + ": quota " + std::to_string(status.quota.limit_bytes) + ", live " +
                     std::to_string(status.quota.live_bytes) + ", history " +
                     std::to_string(status.quota.history_bytes) + ", compacted " +
                     std::to_string(status.revisions.compacted.value) +
                     (status.quota.alarms.has(kv::AlarmType::no_space) ? ", alarm\n" : "\n");
}

void Interpreter::show_status(const NodeId& id) {
  std::string& out = cluster_.output;
  out += id.text + ": ";
  if (!cluster_.is_running(id)) {
    out += "down\n";
    return;
  }
  const kv::StatusResponse status = cluster_.status_of(id);
  out += std::string(name_of(status.role)) + " t" + std::to_string(status.term.value);
  const sim::Disk& disk = cluster_.disk_of(id);
  if (disk.snapshot().position.index.value > 0) {
    out += ", snapshot " + sim::describe(disk.snapshot().position);
  }
  out += ", log";
  if (disk.base().index.value > 0) {
    out += " after " + std::to_string(disk.base().index.value) + ":";
  }
  for (const Entry& entry : disk.entries()) {
    out += " " + std::to_string(entry.term.value);
  }
  const raft::HardState& stored = disk.hard_state();
  out += ", commit " + std::to_string(status.commit_index.value) + ", vote " +
         (stored.vote ? stored.vote->text : "none") + "\n";
}

}  // namespace graftd::scenarios
