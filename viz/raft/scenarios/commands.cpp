#include "viz/raft/scenarios/commands.hpp"

#include "core/raft/state.hpp"
#include "viz/raft/sim/describe.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <ranges>
#include <span>
#include <utility>

namespace graftd::scenarios {

namespace {

// `stabilize` fails after this many messages, so that an endless exchange cannot hang a test.
constexpr int deliveries_max = 5000;
// Without a durable vote, an endless exchange is no error: a follower that two leaders of one term
// claim asks them in turn for a read index. `stabilize` then returns after this many messages.
constexpr int deliveries_without_vote_max = 500;
constexpr std::size_t servers_max = 9;

// ---- Arguments ----

NodeId find_server(const Session& session, std::string_view name) {
  NodeId id{std::string(name)};
  if (session.cluster.contains(id)) {
    return id;
  }
  std::string names;
  for (const NodeId& other : session.cluster.node_ids()) {
    names += " " + other.text;
  }
  throw CommandError(
      names.empty() ? "there are no servers yet; begin with a command such as: cluster S1 S2 S3"
                    : fmt::format("there is no server \"{}\"; the servers are{}", name, names));
}

NodeId take_server(const Session& session, Arguments& args) {
  return find_server(session, args.take_word());
}

NodeId take_running_server(const Session& session, Arguments& args) {
  NodeId id = take_server(session, args);
  if (!session.cluster.is_running(id)) {
    throw CommandError(fmt::format("{0} is down; first write: start {0}", id.text));
  }
  return id;
}

// Takes a server, or * for all servers.
std::vector<NodeId> take_server_or_all(const Session& session, Arguments& args) {
  return args.take_keyword("*") ? session.cluster.node_ids()
                                : std::vector{take_server(session, args)};
}

// Takes the remaining words as servers. If there are none, returns all servers.
std::vector<NodeId> take_servers(const Session& session, Arguments& args) {
  if (args.empty()) {
    return session.cluster.node_ids();
  }
  std::vector<NodeId> ids;
  while (!args.empty()) {
    ids.push_back(take_server(session, args));
  }
  return ids;
}

// Returns a text such as "m3 (S1>S2), m4 (S1>S3)".
std::string list_messages(const std::list<Packet>& packets) {
  std::vector<std::string> names;
  for (const Packet& packet : packets) {
    names.push_back(
        fmt::format("{} ({}>{})", packet.name(), packet.message.from.text, packet.message.to.text));
  }
  return names.empty() ? "none" : fmt::to_string(fmt::join(names, ", "));
}

// Takes MESSAGES, and returns the numbers of the messages in flight that it selects.
std::set<std::uint64_t> take_message_numbers(const Session& session, Arguments& args) {
  const std::list<Packet>& in_flight = session.cluster.network.in_flight();
  const std::string word = args.take_word();
  const std::size_t arrow = word.find('>');
  if (arrow == std::string::npos) {
    const auto is_named = [&](const Packet& packet) { return packet.name() == word; };
    const auto packet = std::ranges::find_if(in_flight, is_named);
    if (packet == in_flight.end()) {
      throw CommandError(fmt::format(
          "no message \"{}\" is in flight; name a link such as S1>S2, or one of these messages: {}",
          word,
          list_messages(in_flight)));
    }
    return {packet->number};
  }
  const auto find_end = [&](const std::string& name) {
    return name == "*" ? std::nullopt : std::optional(find_server(session, name));
  };
  const std::optional<NodeId> from = find_end(word.substr(0, arrow));
  const std::optional<NodeId> to = find_end(word.substr(arrow + 1));
  const std::uint64_t count = args.empty() ? in_flight.size() : args.take_number();
  std::set<std::uint64_t> numbers;
  for (const Packet& packet : in_flight) {
    if (numbers.size() < count && (!from || from == packet.message.from) &&
        (!to || to == packet.message.to)) {
      numbers.insert(packet.number);
    }
  }
  return numbers;
}

// Takes MESSAGES, removes these messages from the network, and returns them oldest first.
std::list<Packet> take_messages(Session& session, Arguments& args) {
  const std::set<std::uint64_t> numbers = take_message_numbers(session, args);
  return session.cluster.network.extract(
      [&](const Packet& packet) { return numbers.contains(packet.number); });
}

std::list<Packet>& take_held_list(Session& session, Arguments& args) {
  const std::string name = args.take_word();
  const auto list = session.held.find(name);
  if (list == session.held.end()) {
    throw CommandError(fmt::format("there is no list \"{}\"; create it with hold", name));
  }
  return list->second;
}

// Takes the optional "as c1:4" at the end of a write.
std::optional<kv::SessionKey> take_session_key(Arguments& args) {
  if (!args.take_keyword("as")) {
    return std::nullopt;
  }
  const std::string word = args.take_word();
  const std::size_t colon = word.find(':');
  if (colon == std::string::npos || word.find('-') > colon) {
    throw CommandError(
        fmt::format("\"{}\" is not a numbered write in a session; if `open_session S1 c` has "
                    "opened the session "
                    "c-3, write: as c-3:1",
                    word));
  }
  return kv::SessionKey{word.substr(0, colon), parse_number(word.substr(colon + 1))};
}

// ---- Setup ----

// Returns the storage ID that a server has until it is wiped.
StorageId storage_id_for(const NodeId& id) { return {digest_of(id.text).value}; }

// Returns the entry that follows `last`, with its log hash.
Entry entry_after(const Position& last, Term term, const std::string& payload) {
  Entry entry{.index = last.index.next(), .term = term, .log_hash = {}, .payload = payload};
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

void start_new_server(Session& session, const NodeId& id, replica::RecoveredState content) {
  if (!session.cluster.contains(id) && session.cluster.node_ids().size() == servers_max) {
    throw CommandError(fmt::format("a scenario can have at most {} servers", servers_max));
  }
  session.cluster.add(id, storage_id_for(id), std::move(content));
  session.cluster.start(id);
}

void set_members(Session& session, Arguments& args) {
  session.members = {.members = {}, .hash_key = {1, 2}, .version = cluster_version_max};
  do {
    std::string name = args.take_word();
    const bool is_learner = name.ends_with("=learner");
    if (is_learner) {
      name.erase(name.rfind('='));
    }
    const NodeId id = parse_name(name);
    if (session.members.contains(id)) {
      throw CommandError(fmt::format("{} is listed twice; give each member its own name", id.text));
    }
    session.members.members[id] = {.role = is_learner ? MemberRole::learner : MemberRole::voter,
                                   .raft_address = id.text + ":1",
                                   .http_address = id.text + ":2",
                                   .storage_id = storage_id_for(id),
                                   .auto_promote = false,
                                   .quota_bytes = session.quota_bytes};
  } while (!args.empty());
}

void make_cluster(Session& session, Arguments& args) {
  set_members(session, args);
  session.cluster.clear();
  session.held.clear();
  session.disk_backups.clear();
  for (const auto& [id, member] : session.members.members) {
    start_new_server(session, id, make_disk_content(session.members, {1}, {}));
    for (const NodeId& other : session.cluster.node_ids()) {
      session.cluster.handshake(id, other);
    }
  }
}

void make_server(Session& session, Arguments& args) {
  const NodeId id = args.take_name();
  if (session.cluster.contains(id)) {
    throw CommandError(fmt::format("there is a server {} already; use another name", id.text));
  }
  start_new_server(session, id, {});
}

void make_log(Session& session, Arguments& args) {
  if (session.members.members.empty()) {
    throw CommandError("the log needs members; first write a command such as: members S1 S2 S3");
  }
  const NodeId id = args.take_name();
  const Term term{args.take_number()};
  std::vector<Term> terms;
  while (!args.empty()) {
    terms.push_back({args.take_number()});
  }
  start_new_server(session, id, make_disk_content(session.members, term, terms));
}

void set_option(Session& session, Arguments& args) {
  replica::Options& options = session.cluster.options;
  const std::map<std::string, std::uint64_t*> numbers = {
      {"append_bytes_max", &options.append_bytes_max},
      {"append_entries_max", &options.append_entries_max},
      {"apply_slice_work", &options.apply_slice_work},
      {"inflight_messages_max", &options.inflight_messages_max},
      {"promote_lag_max", &options.promote_lag_max},
      {"quota_bytes", &session.quota_bytes},
      {"read_slice_work", &options.read_slice_work},
      {"seed", &options.seed},
      {"sessions_max", &options.sessions_max},
      {"snapshot_bytes_max", &options.snapshot_bytes_max},
      {"snapshot_chunk_bytes_max", &options.snapshot_chunk_bytes_max},
      {"trailing_logs", &options.trailing_logs},
      {"uncommitted_bytes_max", &options.uncommitted_bytes_max}};
  const std::map<std::string, Duration*> durations = {
      {"remove_unreachable_after_ms", &options.remove_unreachable_after},
      {"request_timeout_ms", &session.request_timeout},
      {"session_ttl_ms", &options.session_ttl}};
  const std::string name = args.take_word();
  if (numbers.contains(name)) {
    *numbers.at(name) = args.take_number();
  } else if (durations.contains(name)) {
    *durations.at(name) = args.take_duration();
  } else if (name == "commit_notices") {
    session.cluster.carries_commit_notices = args.take_number() != 0;
  } else {
    throw CommandError(
        fmt::format("there is no option \"{}\"; write one of: commit_notices, {}, {}",
                    name,
                    fmt::join(std::views::keys(numbers), ", "),
                    fmt::join(std::views::keys(durations), ", ")));
  }
}

void omit_rule(Session& session, Arguments& args) {
  const std::span<const RuleDescription> rules = rule_descriptions();
  const std::string name = args.empty() ? "" : args.take_word();
  const auto found = std::ranges::find(rules, name, &RuleDescription::name);
  if (found == rules.end()) {
    throw CommandError(
        fmt::format("there is no rule \"{}\"; write one of: {}",
                    name,
                    fmt::join(rules | std::views::transform(&RuleDescription::name), ", ")));
  }
  if (session.cluster.node_ids().empty()) {
    throw CommandError("there are no servers yet; write this line at the end of the setup");
  }
  if (const std::optional<Rule> missing = session.cluster.missing_rule()) {
    throw CommandError(
        fmt::format("Raft already runs without {}, and only one rule can be missing; begin again "
                    "with a command such as: cluster S1 S2 S3",
                    description_of(*missing).title));
  }
  session.cluster.omit(found->rule);
}

// ---- Time ----

void fire_timer(Session& session, Arguments& args) {
  session.cluster.fire_timer(take_running_server(session, args));
}

void play(Session& session, Arguments& args) { session.cluster.play(args.take_duration()); }

void tick(Session& session, Arguments& args) { session.cluster.tick(take_server(session, args)); }

void sleep(Session& session, Arguments& args) {
  if (args.take_keyword("*")) {
    return session.cluster.pause(args.take_duration());
  }
  const NodeId id = take_server(session, args);
  session.cluster.sleep(id, args.take_duration());
}

void wait(Session& session, Arguments& args) {
  const std::vector<NodeId> ids = take_server_or_all(session, args);
  const Duration duration = args.take_duration();
  for (const NodeId& id : ids) {
    session.cluster.wait(id, duration);
  }
}

void set_clock(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  session.cluster.set_wall_clock(id, args.take_duration());
}

// ---- Network ----

void deliver_all(Session& session, std::list<Packet> packets) {
  for (Packet& packet : packets) {
    session.cluster.deliver(std::move(packet));
  }
}

// Each message stays in the network until its turn, so that an observer can see it there.
void deliver(Session& session, Arguments& args) {
  for (const std::uint64_t number : take_message_numbers(session, args)) {
    session.cluster.deliver(session.cluster.network.extract_one(number));
  }
}

void drop(Session& session, Arguments& args) {
  for (const Packet& packet : take_messages(session, args)) {
    session.cluster.drop(packet);
  }
}

void duplicate(Session& session, Arguments& args) {
  const std::set<std::uint64_t> numbers = take_message_numbers(session, args);
  for (const Packet& packet : std::list(session.cluster.network.in_flight())) {
    if (numbers.contains(packet.number)) {
      session.cluster.duplicate(packet);
    }
  }
}

void hold(Session& session, Arguments& args) {
  std::list<Packet>& held = session.held[args.take_word()];
  for (Packet& packet : take_messages(session, args)) {
    session.cluster.hold(packet);
    held.push_back(std::move(packet));
  }
}

void release(Session& session, Arguments& args) {
  deliver_all(session, std::exchange(take_held_list(session, args), {}));
}

void replay(Session& session, Arguments& args) {
  deliver_all(session, take_held_list(session, args));
}

// Drops the messages from or to a server outside `ids`.
void deliver_until_idle(ScenarioCluster& cluster, const std::vector<NodeId>& ids) {
  const auto is_included = [&](const NodeId& id) { return std::ranges::contains(ids, id); };
  for (int delivered = 0; !cluster.network.in_flight().empty(); ++delivered) {
    if (cluster.missing_rule() == Rule::durable_vote && delivered == deliveries_without_vote_max) {
      return;
    }
    if (delivered == deliveries_max) {
      throw CommandError(
          fmt::format("the cluster has not stabilized after {} messages", deliveries_max));
    }
    Packet packet = cluster.network.extract_oldest();
    if (is_included(packet.message.from) && is_included(packet.message.to)) {
      cluster.deliver(std::move(packet));
    } else {
      cluster.drop(packet);
    }
  }
}

void stabilize(Session& session, Arguments& args) {
  deliver_until_idle(session.cluster, take_servers(session, args));
}

void tick_and_stabilize(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  const std::uint64_t count = args.take_number();
  const std::vector<NodeId> ids = take_servers(session, args);
  for (std::uint64_t i = 0; i < count; ++i) {
    session.cluster.tick(id);
    deliver_until_idle(session.cluster, ids);
  }
}

void cut(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  for (const NodeId& peer : take_servers(session, args)) {
    if (peer != id) {
      session.cluster.network.cut(id, peer);
    }
  }
}

void heal(Session& session, Arguments& args) {
  const std::vector<NodeId> ids = take_server_or_all(session, args);
  for (const NodeId& peer : take_servers(session, args)) {
    for (const NodeId& id : ids) {
      session.cluster.network.heal(id, peer);
    }
  }
}

template <bool IsUp>
void notify_of_link(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  session.cluster.set_link(id, args.take_name(), IsUp);
}

// ---- Client requests ----

// Turns a function that takes the arguments of a request into a command whose first argument is
// the server that receives the request.
template <kv::Request (*TakeRequest)(const Session&, Arguments&)>
void submit(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  session.cluster.submit(id, TakeRequest(session, args), session.request_timeout);
}

kv::Request take_put(const Session&, Arguments& args) {
  const std::string pair = args.take_word();
  const std::size_t equals = pair.find('=');
  if (equals == std::string::npos) {
    args.fail(fmt::format("\"{}\" has no value", pair));
  }
  return kv::PutRequest{{{pair.substr(0, equals), pair.substr(equals + 1)}},
                        take_session_key(args)};
}

kv::Request take_delete(const Session&, Arguments& args) {
  return kv::DeleteRequest{args.take_word(), take_session_key(args)};
}

kv::Request take_delete_prefix(const Session&, Arguments& args) {
  kv::TxnRequest request;
  request.txn.then_ops.emplace_back(kv::DeleteRangeOp{kv::prefix_range(args.take_word())});
  return request;
}

kv::Request take_get(const Session&, Arguments& args) { return kv::GetRequest{args.take_word()}; }

kv::Request take_local_get(const Session&, Arguments& args) {
  return kv::GetRequest{args.take_word(), kv::ReadConsistency::local};
}

kv::Request take_local_list(const Session&, Arguments& args) {
  return kv::RangeRequest{.range = kv::prefix_range(args.take_word()),
                          .consistency = kv::ReadConsistency::local};
}

kv::Request take_open_session(const Session&, Arguments& args) {
  return kv::OpenSessionRequest{args.take_word()};
}

kv::Request take_compact(const Session&, Arguments&) { return kv::CompactRequest{}; }

kv::Request take_transfer(const Session&, Arguments& args) {
  return kv::TransferRequest{args.empty() ? std::nullopt : std::optional(args.take_name())};
}

kv::Request take_join(const Session& session, Arguments& args) {
  const NodeId id = args.take_name();
  const std::string mode =
      args.empty() ? "" : args.take_choice({"learner", "wrong_storage_id", "other_address"});
  std::string host = id.text;
  StorageId storage_id;
  if (mode == "other_address") {
    host = "elsewhere";
  } else if (mode == "wrong_storage_id") {
    storage_id = {999};
  } else {
    storage_id = session.cluster.disk_of(find_server(session, id.text)).storage_id();
  }
  return kv::JoinRequest{
      id, host + ":1", host + ":2", storage_id, mode == "learner", false, session.quota_bytes};
}

kv::Request take_claim(const Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  return kv::JoinRequest{.id = id,
                         .raft_address = id.text + ":1",
                         .storage_id = session.cluster.disk_of(id).storage_id(),
                         .add_only = true,
                         .member_id = args.take_number()};
}

kv::Request take_member_change(const Session&, Arguments& args) {
  using Action = kv::MemberChangeRequest::Action;
  static const std::map<std::string, Action> actions = {{"add", Action::add_voter},
                                                        {"add_learner", Action::add_learner},
                                                        {"update", Action::update},
                                                        {"promote", Action::promote},
                                                        {"remove", Action::remove}};
  const Action action =
      actions.at(args.take_choice({"add", "add_learner", "update", "promote", "remove"}));
  const std::string member = args.take_word();
  const bool is_number = std::isdigit(static_cast<unsigned char>(member.front())) != 0;
  kv::MemberChangeRequest change{
      action, is_number ? parse_number(member) : member_id_of(parse_name(member), {})};
  while (!args.empty()) {
    change.peer_urls.push_back("http://" + args.take_name().text + ":1");
  }
  return change;
}

kv::Request take_promotion(const Session&, Arguments& args) {
  return kv::promotion_of(args.take_name());
}

kv::Request take_removal(const Session&, Arguments& args) {
  return kv::removal_of(args.take_name());
}

// ---- Processes and disks ----

// Turns a method of the cluster into a command whose only argument is a server.
template <void (ScenarioCluster::*Method)(const NodeId&)>
void on_server(Session& session, Arguments& args) {
  (session.cluster.*Method)(take_server(session, args));
}

void start(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  if (session.cluster.is_running(id)) {
    throw CommandError(fmt::format("{0} is running; first write: crash {0}", id.text));
  }
  session.cluster.start(id);
}

void back_up(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  session.disk_backups.insert_or_assign(id, session.cluster.disk_of(id));
}

void restore(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  if (!session.disk_backups.contains(id)) {
    throw CommandError(fmt::format("{0} has no backup; first write: backup {0}", id.text));
  }
  session.cluster.restore_disk(id, session.disk_backups.at(id));
}

template <void (ScenarioCluster::*Hold)(const NodeId&, bool)>
void hold_writes(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  (session.cluster.*Hold)(id, args.take_choice({"held", "free"}) == "held");
}

void set_disk_space(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  const std::string name = args.take_choice({"enough", "low", "none"});
  for (const DiskSpace space : {DiskSpace::enough, DiskSpace::low, DiskSpace::none}) {
    if (name == name_of(space)) {
      session.cluster.set_disk_space(id, space);
    }
  }
}

// ---- Inspection ----

std::string format_status(ScenarioCluster& cluster, const NodeId& id) {
  if (!cluster.is_running(id)) {
    return "down";
  }
  const kv::StatusResponse status = cluster.status_of(id);
  std::string text = fmt::format("{} t{}", name_of(status.role), status.term.value);
  const sim::Disk& disk = cluster.disk_of(id);
  if (disk.snapshot().position.index.value > 0) {
    text += ", snapshot " + sim::describe(disk.snapshot().position);
  }
  text += ", log";
  if (disk.base().index.value > 0) {
    text += fmt::format(" after {}:", disk.base().index.value);
  }
  for (const Entry& entry : disk.entries()) {
    text += fmt::format(" {}", entry.term.value);
  }
  const std::optional<NodeId>& vote = disk.hard_state().vote;
  return fmt::format(
      "{}, commit {}, vote {}", text, status.commit_index.value, vote ? vote->text : "none");
}

void print_status(Session& session, Arguments& args) {
  for (const NodeId& id : take_servers(session, args)) {
    session.cluster.print_line(id.text + ": " + format_status(session.cluster, id));
  }
}

void print_progress(Session& session, Arguments& args) {
  const NodeId id = take_running_server(session, args);
  const raft::State& raft = session.cluster.replica_of(id).raft();
  for (const NodeId& peer : session.cluster.node_ids()) {
    if (const raft::Progress* progress = raft.progress_of(peer)) {
      session.cluster.print_line(fmt::format("{} has {} at match {} next {}",
                                             id.text,
                                             peer.text,
                                             progress->match().value,
                                             progress->next().value));
    }
  }
}

void print_durable(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  session.cluster.print_line(fmt::format("{} persisted its log up to {}",
                                         id.text,
                                         session.cluster.status_of(id).persisted_index.value));
}

void print_quota(Session& session, Arguments& args) {
  const NodeId id = take_server(session, args);
  const kv::StatusResponse status = session.cluster.status_of(id);
  session.cluster.print_line(
      fmt::format("{}: quota {}, live {}, history {}, compacted {}{}",
                  id.text,
                  status.quota.limit_bytes,
                  status.quota.live_bytes,
                  status.quota.history_bytes,
                  status.revisions.compacted.value,
                  status.quota.alarms.has(kv::AlarmType::no_space) ? ", alarm" : ""));
}

void print_in_flight(Session& session, Arguments&) {
  for (const Packet& packet : session.cluster.network.in_flight()) {
    session.cluster.print_line(sim::describe(packet.message));
  }
}

// ---- The table of commands ----

struct Command {
  std::string_view usage;
  void (*execute)(Session&, Arguments&);
  CommandKind kind = CommandKind::other;
  std::string_view help{};  // Only the basic commands have one.

  std::string_view name() const { return usage.substr(0, usage.find(' ')); }
};

constexpr auto basic_commands = std::to_array<Command>({
    {"cluster MEMBER...",
     make_cluster,
     CommandKind::other,
     "Replaces all servers with new followers."},
    {"members MEMBER...",
     set_members,
     CommandKind::other,
     "Sets the members for the logs that the command log makes up."},
    {"log S TERM [TERM...]",
     make_log,
     CommandKind::other,
     "Starts S in the first TERM, with one write in its log for each further TERM."},
    {"server S",
     make_server,
     CommandKind::other,
     "Starts S with an empty disk, so that it can join."},
    {"option NAME NUMBER",
     set_option,
     CommandKind::other,
     "Sets an option, such as seed, for the servers that start afterward."},
    {"without RULE",
     omit_rule,
     CommandKind::other,
     "Takes one rule out of Raft, such as election-restriction."},

    {"timeout S",
     fire_timer,
     CommandKind::control,
     "Makes the election timer of S expire, or makes a leader send heartbeats."},
    {"play MS",
     play,
     CommandKind::control,
     "Lets MS milliseconds pass, in which timers run and messages arrive."},

    {"deliver MESSAGES",
     deliver,
     CommandKind::delivery,
     "Delivers a message such as m12, or those on a link such as S1>S2 or S1>*."},
    {"drop MESSAGES", drop, CommandKind::control, "Discards a message, or those on a link."},
    {"duplicate MESSAGES",
     duplicate,
     CommandKind::control,
     "Copies a message, or those on a link."},
    {"stabilize [S...]",
     stabilize,
     CommandKind::delivery,
     "Delivers all messages, or only those among the listed servers."},
    {"cut S [T...]",
     cut,
     CommandKind::control,
     "Cuts the links from S to each T, or to all other servers."},
    {"heal S [T...]", heal, CommandKind::control, "Repairs those links. S may be *."},
    {"hold NAME MESSAGES",
     hold,
     CommandKind::other,
     "Moves messages out of the network into the list NAME."},
    {"release NAME",
     release,
     CommandKind::other,
     "Delivers the messages of the list NAME, and empties it."},
    {"replay NAME",
     replay,
     CommandKind::other,
     "Delivers copies of the messages of the list NAME."},

    {"put S KEY=VALUE [as SESSION:N]",
     submit<take_put>,
     CommandKind::control,
     "Writes a key at S."},
    {"delete S KEY [as SESSION:N]", submit<take_delete>, CommandKind::other, "Deletes a key at S."},
    {"get S KEY", submit<take_get>, CommandKind::control, "Reads a key at S linearizably."},
    {"local_get S KEY",
     submit<take_local_get>,
     CommandKind::control,
     "Reads what S has applied, which may be stale."},
    {"join S T [MODE]", submit<take_join>, CommandKind::other, "Asks S to add the server T."},
    {"promote S T",
     submit<take_promotion>,
     CommandKind::other,
     "Asks S to make the learner T a voter."},
    {"remove S T", submit<take_removal>, CommandKind::other, "Asks S to remove the member T."},
    {"transfer S [T]",
     submit<take_transfer>,
     CommandKind::other,
     "Asks S to transfer leadership to T, or to any voter."},
    {"open_session S NAME",
     submit<take_open_session>,
     CommandKind::other,
     "Opens a session, in which a retried write is applied only once."},

    {"crash S",
     on_server<&ScenarioCluster::crash>,
     CommandKind::control,
     "Stops S. Its disk survives."},
    {"start S", start, CommandKind::control, "Starts S from its disk."},
});

constexpr auto test_commands = std::to_array<Command>({
    {"tick S", tick},
    {"sleep S MS", sleep},
    {"wait S MS", wait},
    {"clock S MS", set_clock},

    {"tick_and_stabilize S N [T...]", tick_and_stabilize},
    {"down S T", notify_of_link<false>},
    {"up S T", notify_of_link<true>},

    {"local_list S PREFIX", submit<take_local_list>},
    {"delete_prefix S PREFIX", submit<take_delete_prefix>},
    {"compact S", submit<take_compact>},
    {"member S ACTION ID [T...]", submit<take_member_change>},
    {"claim S T ID", submit<take_claim>},

    {"wipe S", on_server<&ScenarioCluster::wipe>},
    {"backup S", back_up},
    {"restore S", restore},
    {"log_writes S STATE", hold_writes<&ScenarioCluster::hold_log_writes>},
    {"finish_log_write S", on_server<&ScenarioCluster::finish_log_write>},
    {"snapshot_writes S STATE", hold_writes<&ScenarioCluster::hold_snapshot_writes>},
    {"finish_snapshot_write S", on_server<&ScenarioCluster::finish_snapshot_write>},
    {"space S AMOUNT", set_disk_space},

    {"status [S...]", print_status, CommandKind::inspection},
    {"progress S", print_progress, CommandKind::inspection},
    {"in_flight", print_in_flight, CommandKind::inspection},
    {"durable S", print_durable, CommandKind::inspection},
    {"quota S", print_quota, CommandKind::inspection},
});

const Command& find_command(std::string_view name) {
  for (const std::span<const Command> table :
       {std::span<const Command>(basic_commands), {test_commands}}) {
    if (const auto found = std::ranges::find(table, name, &Command::name); found != table.end()) {
      return *found;
    }
  }
  throw CommandError(
      fmt::format("there is no command \"{}\"; write one of: {}",
                  name,
                  fmt::join(basic_commands | std::views::transform(&Command::name), ", ")));
}

std::vector<std::string_view> usages_of(std::span<const Command> commands) {
  std::vector<std::string_view> usages;
  for (const Command& command : commands) {
    usages.push_back(command.usage);
  }
  return usages;
}

Observer no_observer;

}  // namespace

Interpreter::Interpreter() : session_(no_observer) {}

std::string Interpreter::execute(std::string_view line) {
  Arguments args(line);
  const bool is_quiet = args.take_keyword("quiet");
  if (args.empty()) {
    return "";
  }
  const Command& command = find_command(args.take_word());
  args.set_usage(command.usage);
  session_.cluster.output.clear();
  command.execute(session_, args);
  args.expect_end();
  return is_quiet ? "" : std::exchange(session_.cluster.output, {});
}

std::string Interpreter::run(std::string_view line) {
  try {
    return execute(line);
  } catch (const std::exception& error) {
    return fmt::format("error: {}: {}\n", line, error.what());
  }
}

CommandKind kind_of_command(std::string_view line) {
  Arguments args(line);
  args.take_keyword("quiet");
  return args.empty() ? CommandKind::inspection : find_command(args.take_word()).kind;
}

std::string_view help_for(std::string_view usage) {
  return find_command(usage.substr(0, usage.find(' '))).help;
}

std::vector<std::string_view> basic_command_usages() { return usages_of(basic_commands); }

std::vector<std::string_view> page_command_usages() {
  std::vector<std::string_view> usages;
  for (const Command& command : basic_commands) {
    if (is_on_page(command.kind)) {
      usages.push_back(command.usage);
    }
  }
  return usages;
}

std::vector<std::string_view> test_command_usages() { return usages_of(test_commands); }

}  // namespace graftd::scenarios
